/**
 * Divides the files that a process may have open, including connections. Storage comes first:
 * RocksDB keeps all table files open, and a node stops if it can't open another one.
 */

import { ExitError } from "@caucus/cli-base";
import type { TableFilesLimit } from "@caucus/node";

/** Tells the user how to raise the limit. */
export const RAISE_LIMIT =
  "raise the limit with ulimit -n, or LimitNOFILE= of systemd, and start the node again";

/** Describes the limit to the user. */
export function filesLimit(filesMax: number): string {
  return `the limit on open files, ${filesMax} (ulimit -n, LimitNOFILE= of systemd)`;
}

/** The lowest limit with which a node can start. */
const FILES_MIN = 128;

/**
 * Files that a member needs besides table files and clients: about 45 when idle, more under load.
 */
export const MEMBER_FILES = 80;

/** The maximum size of a share in {@link connectionShares}. More is never needed. */
const SHARE_MAX = 1_024;

export interface ConnectionShares {
  readonly clients: number;
  /**
   * The limit on connections of unknown protocol and, separately, on gRPC connections of
   * non-members.
   */
  readonly others: number;
}

let known: { readonly max: number | undefined } | undefined;

/**
 * The soft limit of this process, which Node.js raises to the hard limit. Undefined: no limit, or
 * unknown. Read only once, before anything listens, because the report of Node.js looks up the host
 * names of all open sockets.
 */
export function openFilesMax(): number | undefined {
  known ??= { max: readLimit() };
  return known.max;
}

function readLimit(): number | undefined {
  const report = process.report.getReport() as {
    readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } };
  };
  const soft = report.userLimits?.open_files?.soft;
  return typeof soft === "number" ? soft : undefined;
}

/** Throws ExitError if the limit is too low for a node to start. */
export function requireOpenFiles(): void {
  const filesMax = openFilesMax() ?? FILES_MIN;
  if (filesMax >= FILES_MIN) return;
  const message = `this process can have ${filesMax} open files, but a node needs at least ${FILES_MIN}`;
  throw new ExitError("failure", `${message}: ${RAISE_LIMIT}`);
}

/** The maximum number of table files, by `max_open_files` and the limit of the process. */
export function tableFilesLimit(
  wanted: number = Number.POSITIVE_INFINITY,
  filesMax: number = Number.POSITIVE_INFINITY,
): TableFilesLimit {
  const max = filesMax - MEMBER_FILES;
  return wanted <= max ? { max: wanted, by: "max_open_files" } : { max, by: filesLimit(filesMax) };
}

/**
 * N69: how many connections fit while everything else uses `used` of `filesMax` open files. Each of
 * the two kinds of `others` gets one share. A third share stays free for files that storage and
 * members open before the next call.
 */
export function connectionShares(filesMax: number, used: number): ConnectionShares {
  const share = Math.min(Math.floor(filesMax / 8), SHARE_MAX);
  return { clients: Math.max(1, filesMax - used - 3 * share), others: share };
}
