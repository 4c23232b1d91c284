/** Files and directories that only their owner can read, and that outlast a loss of power. */
import { fchmodSync, fstatSync, readlinkSync, type Stats, statSync } from "node:fs";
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
 * A file that only a group can use counts as private: somebody has chosen that, and a program may
 * depend on it. Windows has access lists instead of modes.
 */
function hasPrivateMode({ mode }: Stats): boolean {
  return process.platform === "win32" || (mode & 0o006) === 0;
}

/** Takes other users' rights from the mode of an open file, if it gives them any and that can be done. */
export function makePrivate(descriptor: number): void {
  if (hasPrivateMode(fstatSync(descriptor))) return;
  try {
    fchmodSync(descriptor, FILE_MODE);
  } catch {
    // Callers ask `isPrivate`, since a file system without modes may also accept the call and change nothing.
  }
}

/** Whether it is certain that other users can't reach an open file, by its mode or by a folder above it. */
export function isPrivate(descriptor: number): boolean {
  const file = fstatSync(descriptor);
  if (hasPrivateMode(file) || file.nlink === 0) return true;
  // Nothing tells where the file's other names are.
  if (file.nlink > 1) return false;
  const path = pathOf(descriptor, file);
  if (path === undefined) return false;
  for (let folder = dirname(path); ; folder = dirname(folder)) {
    // A folder of another file system may be a mount that only this process sees.
    const found = visibleStats(folder);
    if (found?.dev === file.dev && (found.mode & 0o001) === 0) return true;
    if (folder === dirname(folder)) return false;
  }
}

/** Undefined without /proc, or if the path leads elsewhere, as it may under another root. */
function pathOf(descriptor: number, file: Stats): string | undefined {
  let path: string | undefined;
  try {
    path = readlinkSync(`/proc/self/fd/${descriptor}`);
    const { dev, ino } = statSync(path);
    return dev === file.dev && ino === file.ino ? path : undefined;
  } catch (thrown) {
    // The shell that opened the file may belong to another user, whose folder is closed to this one too.
    return (thrown as NodeJS.ErrnoException).code === "EACCES" ? path : undefined;
  }
}

function visibleStats(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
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
