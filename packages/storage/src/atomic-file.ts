import { rm, stat, writeFile } from "node:fs/promises";
import { saveWhole } from "@caucus/base/private-files";

/** Replaces a file atomically: after a crash, it has either the old content or the new. */
export async function replaceFile(
  path: string,
  content: Iterable<string> | Uint8Array,
): Promise<void> {
  // With a fixed name, crashes leave at most one such file.
  const part = `${path}.new`;
  await rm(part, { force: true });
  await saveWhole(path, (file) => writeFile(file, content), part);
}

/**
 * Writes a new file chunk by chunk. After a crash, the file is either complete or missing. An
 * existing file stays unchanged. Not safe if several processes write to the same path.
 */
export async function keepFile(path: string, chunks: Iterable<string>): Promise<void> {
  if (!(await isThere(path))) await replaceFile(path, chunks);
}

function isThere(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}
