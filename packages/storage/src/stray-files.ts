import { readdir } from "node:fs/promises";
import { basename, relative, resolve, sep } from "node:path";
import { CaucusError } from "@caucus/base";
import { dataDirectory } from "./data-directory.ts";

/** What a new file system has in its root, apart from hidden files such as `.snapshot`. */
const OF_FILE_SYSTEMS = ["lost+found", "System Volume Information", "$RECYCLE.BIN"];
const NAMED_MAX = 5;

/**
 * S33: checks a directory before a node first uses it, because foreign files usually mean a wrong
 * path. `expected` are paths that may lie in it, such as the node's log file; names that begin like
 * one of them, as those of rotated files do, pass too.
 * @throws CaucusError `conflict`, which names the files
 */
export async function refuseStrayFiles(
  path: string,
  expected: readonly string[] = [],
): Promise<void> {
  const { root, ...own } = dataDirectory(resolve(path));
  // If the directory can't be read, opening it says why.
  const names = await readdir(root).catch((): string[] => []);
  if (names.includes(basename(own.identity)) || names.includes(basename(own.fence))) return;
  // A first start that was interrupted leaves some of these.
  const ours = Object.values(own).flatMap((file) => [basename(file), `${basename(file)}.new`]);
  const beginnings = expected.map((file) => relative(root, file).split(sep)[0] || ".");
  const stray = names
    .filter((name) => !ours.includes(name) && !OF_FILE_SYSTEMS.includes(name))
    .filter((name) => ![".", ...beginnings].some((beginning) => name.startsWith(beginning)))
    .sort();
  if (stray.length === 0) return;
  const named = stray.slice(0, NAMED_MAX).map((name) => JSON.stringify(name));
  const more = stray.length > NAMED_MAX ? ` and ${stray.length - NAMED_MAX} more` : "";
  throw new CaucusError(
    "conflict",
    `the new data directory ${root} must be empty, but contains ${named.join(", ")}${more}: move that away, or choose another directory`,
  );
}
