import { mkdir, open, rename, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";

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

/** Makes created, renamed and removed entries of a directory durable. */
export async function syncDirectory(path: string): Promise<void> {
  // Windows refuses to sync a directory. NTFS records these changes in its journal.
  if (process.platform === "win32") return;
  const directory = await open(path, "r");
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** Only the owner may read a member's data. */
const MODE = 0o700;

/**
 * Creates a directory and any missing parents. Does not use the `recursive` option of `mkdir`,
 * which never returns if a file system such as /proc reports "not found" for a new name.
 */
export async function makeDirectory(path: string): Promise<void> {
  // Asked first, because another process may create the parent just after the attempt has failed.
  const hadParent = await isDirectory(dirname(path));
  try {
    await mkdir(path, MODE);
  } catch (thrown) {
    if (await isDirectory(path)) return;
    const isParentMissing = (thrown as NodeJS.ErrnoException).code === "ENOENT";
    if (!isParentMissing || hadParent) throw thrown;
    await makeDirectory(dirname(path));
    await makeDirectory(path);
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return await stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}
