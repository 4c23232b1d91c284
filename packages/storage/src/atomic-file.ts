import { open, rename, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "@caucus/base/internal/files";

/** Replaces a file atomically: after a crash, it has either the old content or the new. */
export async function replaceFile(
  path: string,
  content: Iterable<string> | Uint8Array,
): Promise<void> {
  const temporary = `${path}.new`;
  const file = await open(temporary, "w", 0o600);
  try {
    await writeFile(file, content);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(temporary, path);
  await syncDirectory(dirname(path));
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
