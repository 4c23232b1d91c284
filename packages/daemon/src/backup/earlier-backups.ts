/** After the loss of all disks, or in another working directory, only backups show that a cluster has existed. */
import { createReadStream } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { readManifest } from "@caucus/node";
import { abandonedFile } from "./schedule-rules.ts";

/** N263: the objection to a new cluster, if the directory has a backup. */
export async function objectionOfBackups(directory: string): Promise<string | undefined> {
  // The first backup reports a directory that can't be read.
  const names = await readdir(directory).catch(() => []);
  const name = abandonedFile(names, "", []) ?? (await namedByHand(directory, names));
  return (
    name &&
    `its --backup-dir has backups of an earlier cluster, such as ${join(directory, name)}. If that cluster's data still exists, name it with --data-dir; if it was lost, run caucus restore with an empty directory; and to begin anew, move the backups away`
  );
}

async function namedByHand(
  directory: string,
  names: readonly string[],
): Promise<string | undefined> {
  for (const name of names.filter((each) => each.endsWith(".backup"))) {
    const manifest = readManifest(createReadStream(join(directory, name)));
    if (await manifest.catch(() => undefined)) return name;
  }
  return undefined;
}
