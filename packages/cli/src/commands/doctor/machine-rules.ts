/** What counts as too little or too slow, for a running node and for a data directory alike. */
import { RAISE_LIMIT } from "@caucus/daemon/machine";
import { durationText, ok, problem, type Verdict, warning } from "./finding.ts";

/** An SSD needs a few ms, and a spinning disk about ten. */
const SLOW_FSYNC_SECONDS = 0.025;

/** Enough for the default number of clients, the database and the other members. */
const FILES_WANTED = 8_192;

/** A disk is low with fewer inodes than this. They are the scarcer thing if each has so many bytes. */
const FEW_INODES = 256;
const BYTES_PER_INODE = 256 * 1_024;

export const FASTER_DISK =
  "writes wait for this: give the node a local SSD that no busy program shares";

export function judgeFsync(meanSeconds: number): Verdict {
  const text = `an fsync takes ${durationText(meanSeconds)} on average`;
  return meanSeconds < SLOW_FSYNC_SECONDS ? ok(text) : warning(text, FASTER_DISK);
}

export function judgeOpenFiles(needed: number, max: number): Verdict {
  const text = `needs ${needed} open files, and may have ${max}`;
  if (needed > 0.9 * max) return problem(text, RAISE_LIMIT);
  return max < FILES_WANTED
    ? warning(`${text}; ${FILES_WANTED} or more are advised`, RAISE_LIMIT)
    : ok(text);
}

/**
 * `state` is one of `caucus_disk_state`. Some file systems have no number of inodes.
 * `ofHistory` is the advice to give first, if the history is most of the data.
 */
export function judgeSpace(
  state: string,
  freeBytes: number,
  freeInodes: number = Infinity,
  ofHistory?: string,
): Verdict {
  const inodes = Number.isFinite(freeInodes) ? ` and ${freeInodes} inodes` : "";
  const free = `${Math.floor(freeBytes / 2 ** 20)} MiB${inodes} are free`;
  if (state === "ok") return ok(free);
  if (freeInodes < FEW_INODES && freeBytes > freeInodes * BYTES_PER_INODE) {
    const text = `the disk is ${state === "low" ? "running " : ""}out of inodes: ${free}`;
    return (state === "low" ? warning : problem)(
      text,
      "delete files on that file system; df -i counts them",
    );
  }
  const usual = 'free or add disk space, or delete keys and run "caucus kv compact"';
  const advice = ofHistory === undefined ? usual : `${ofHistory}; otherwise ${usual}`;
  return state === "low"
    ? warning(`the disk is getting full: ${free}`, advice)
    : problem(`the disk is full: ${free}`, advice);
}
