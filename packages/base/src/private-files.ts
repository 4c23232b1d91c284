/** Files and directories that only their owner can read, and that outlast a loss of power. */
import { fchmodSync, fstatSync } from "node:fs";
import { type FileHandle, mkdir, open, realpath, rename, rm } from "node:fs/promises";
import { dirname, resolve } from "node:path";

const [FILE_MODE, DIRECTORY_MODE] = [0o600, 0o700];

/** `fill` writes a new file at `part`. That becomes `path` once it is on the disk, or is removed. */
export async function saveWhole<Result>(
  path: string,
  fill: (file: FileHandle, part: string) => Promise<Result>,
  // Two runs may overlap, as those of cron do.
  part = `${path}.${crypto.randomUUID().slice(0, 8)}.part`,
): Promise<Result> {
  const file = await open(part, "wx", FILE_MODE);
  try {
    const result = await fill(file, part);
    await file.sync();
    await file.close();
    await rename(part, path);
    await syncDirectory(dirname(path));
    return result;
  } finally {
    await file.close();
    await rm(part, { force: true });
  }
}

export function saveText(path: string, text: string): Promise<void> {
  return saveWhole(path, (file) => file.writeFile(text));
}

/**
 * Closes an open file to other users, and returns false if they keep their access. A file that only
 * a group can use stays as it is: somebody has chosen that, and a program may depend on it.
 */
export function makePrivate(descriptor: number): boolean {
  const isPrivate = (): boolean => (fstatSync(descriptor).mode & 0o006) === 0;
  // Windows has access lists instead of modes.
  if (process.platform === "win32" || isPrivate()) return true;
  try {
    fchmodSync(descriptor, FILE_MODE);
  } catch {
    return false;
  }
  // A file system without modes may accept the call, and change nothing.
  return isPrivate();
}

/** The file is read-only, or its file system can't sync, or the way to it is hidden or gone. */
const CANNOT_SYNC = /^(EINVAL|EROFS|ENOTSUP|EBADF|EPERM|EACCES|ENOENT)$/;

/**
 * Puts a file that another program has created on the disk, with its name, as far as the system
 * allows. `sync` syncs its content. Rejects if the disk fails or is full.
 */
export async function makeDurable(path: string, sync: () => Promise<void>): Promise<void> {
  for (const step of [sync, async () => syncDirectory(dirname(await realpath(path)))]) {
    await step().catch((thrown: NodeJS.ErrnoException) => {
      if (!CANNOT_SYNC.test(thrown.code ?? "")) throw thrown;
    });
  }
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

/** Creates a directory and any missing parents. */
export async function makeDirectory(given: string): Promise<void> {
  // With a relative path, `mkdir` never returns if the working directory has been removed.
  const path = resolve(given);
  const first = await mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
  for (let made = path; first !== undefined && made.startsWith(first); made = dirname(made))
    await syncDirectory(dirname(made));
}
