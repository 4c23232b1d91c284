import { execFile } from "node:child_process";
import { statfs } from "node:fs/promises";
import { promisify } from "node:util";
import { MEMORY, putNewest } from "@caucus/base";
import { type DiskRoom, defaultReserveBytes } from "./disk-state.ts";

export const UNLIMITED: DiskRoom = { bytes: Infinity, inodes: Infinity };

export interface SpacePlan {
  readonly reserveBytes: number;
  /** Small enough for the engine to flush and compact within the reserve. */
  readonly bufferBytes: number;
  /** Whether to allocate the reserve at once, even if there is plenty of room. */
  readonly isUrgent: boolean;
}

/** `chosenBytes` is the reserve that the operator has asked for; 0 for the default. */
export async function planSpace(path: string, chosenBytes = 0): Promise<SpacePlan> {
  const reserveBytes =
    chosenBytes || defaultReserveBytes((await measureFileSystem(path)).sizeBytes);
  const bufferBytes = Math.min(Math.floor(reserveBytes / 4), MEMORY.memtables);
  return { reserveBytes, bufferBytes, isUrgent: chosenBytes > 0 };
}

/** Size and free room of the file system that holds `path`. What it does not tell is Infinity. */
export async function measureFileSystem(
  path: string,
): Promise<{ readonly sizeBytes: number; readonly free: DiskRoom }> {
  const found = await statfs(path);
  const { bavail, blocks, ffree, files } = found;
  if (blocks === 0) return { sizeBytes: Infinity, free: UNLIMITED };
  const unit = await blockBytes(path, found);
  const free = { bytes: bavail * unit, inodes: files === 0 ? Infinity : ffree };
  return { sizeBytes: blocks * unit, free };
}

// A file system counts its blocks in units of `frsize`. `bsize` is only the best size for a
// transfer, and 256 times as large on virtiofs. Older versions of Node.js report only `bsize`.

/** A `bsize` up to this is taken for the unit, so that ordinary disks cost no process. */
const USUAL_BYTES = 4_096;
const ASKING_MS_MAX = 5_000;
const KNOWN_MAX = 64;

const known = new Map<string, Promise<number>>();

/** The unit of `blocks` and `bavail`, in bytes. */
export async function blockBytes(
  path: string,
  { bsize, frsize }: { readonly bsize: number; readonly frsize?: number },
): Promise<number> {
  if (frsize) return frsize;
  if (bsize <= USUAL_BYTES || process.platform !== "linux") return bsize;
  const key = `${bsize} ${path}`;
  const bytes = known.get(key) ?? askStat(path, bsize);
  putNewest(known, key, bytes, KNOWN_MAX);
  return await bytes;
}

/** Both coreutils and BusyBox have this program. Without it, a guess could call a disk full. */
function askStat(path: string, bsize: number): Promise<number> {
  return promisify(execFile)("stat", ["-f", "-c", "%S", "--", path], { timeout: ASKING_MS_MAX })
    .then(({ stdout }) => Number(stdout) || bsize)
    .catch(() => bsize);
}
