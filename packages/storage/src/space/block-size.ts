/**
 * A file system counts its blocks in units of `frsize`. `bsize` is only the best size for a
 * transfer, and 256 times as large on virtiofs. Older versions of Node.js report only `bsize`.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { putNewest } from "@caucus/base";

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
