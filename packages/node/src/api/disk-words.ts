import type { DiskReading } from "@caucus/storage";

const MAKE_ROOM =
  'delete keys and then compact the history ("caucus kv compact"), or free or add disk space';

export const PUTS_REFUSED: string = `writes that add data are refused, because the voters with room on their disks are no majority: ${MAKE_ROOM}`;

/**
 * The history counts as most of the data from this share of the database's files. No counter has the
 * size of the keys, and the files also hold the Raft log and the engine's overhead.
 */
const HISTORY_SHARE = 1 / 4;
const MIB: number = 2 ** 20;

export interface HistorySizes {
  readonly historyBytes: number;
  readonly databaseBytes: number;
  /** The latest revision. */
  readonly revision: number;
}

/** N342: how to make room if the history is most of the data; otherwise undefined. */
export function historyAdvice({
  databaseBytes,
  historyBytes,
  revision,
}: HistorySizes): string | undefined {
  if (!(historyBytes >= Math.max(MIB, HISTORY_SHARE * databaseBytes))) return undefined;
  return `the history takes ${Math.floor(historyBytes / MIB)} MiB: "caucus kv compact ${revision}" frees all of it, and "caucus kv retention" can limit it`;
}

/** Puts that advice into the message of a refusal, before any advice to delete keys. */
export function withHistoryAdvice(message: string, sizes: HistorySizes): string {
  const advice = historyAdvice(sizes);
  if (advice === undefined) return message;
  return message.endsWith(`: ${MAKE_ROOM}`)
    ? `${message.slice(0, -`: ${MAKE_ROOM}`.length)}; ${advice}; otherwise ${MAKE_ROOM}`
    : `${message}; ${advice}`;
}

export const PAUSED: string =
  "this node has stopped following the leader, because its disk is full; it catches up once there is room";

/** A sentence about this node's disk; undefined if there is enough room. */
export function diskWarning({ free, lacks, state }: DiskReading): string | undefined {
  if (state === "ok") return undefined;
  const mebibytes = `${Math.floor(free.bytes / 2 ** 20)} MiB`;
  const left = {
    space: `${mebibytes} free`,
    inodes: `${free.inodes} inodes free`,
    quota: "a quota is reached",
  }[lacks];
  const how = state === "low" ? "is getting full" : "is full, and the node works from its reserve";
  return `the disk of this node ${how} (${left}): ${lacks === "inodes" ? "delete files on its file system" : MAKE_ROOM}`;
}

/** What a leader says about the disk of another member. */
export const MEMBER_DISKS = {
  low: "is getting full",
  full: "is full: the node works from its reserve, and leads only if no other can",
  exhausted: "is full, and its reserve is running out: the node follows only if it must",
} as const;
