import { mkdir, stat } from "node:fs/promises";
import { dirname } from "node:path";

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
