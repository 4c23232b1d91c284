/** When a disk counts as low, full or exhausted. All limits are multiples of the reserve. */

export const DISK_STATES = ["ok", "low", "full", "exhausted"] as const;

/**
 * `low` is only a warning. A node whose disk is `full` works from its reserve. Once the disk is
 * `exhausted`, the node needs the rest of it to make room.
 */
export type DiskState = (typeof DISK_STATES)[number];

/** An amount of the two things that a file system can run out of. */
export interface DiskRoom {
  readonly bytes: number;
  readonly inodes: number;
}

const MIB = 1024 * 1024;

const LOW_RESERVES = 3;
const FULL_RESERVES = 1.5;
const EXHAUSTED_RESERVES = 0.75;
/**
 * A node that follows again catches up at full speed. Its write buffers, a flush and a compaction can
 * then take 1.4 reserves at once.
 */
const EXHAUSTED_UNTIL_RESERVES = 1.75;
/** A full disk stays full up to here, because each flush and compaction moves the room. */
export const RECOVERED_RESERVES = 2.25;
/** For the same reason, a warning ends only with so many times the room at which it began. */
const LOW_UNTIL = 1.2;

/** A large disk is low earlier: when less than a fifth of it is left, and less than this. */
const LOW_BYTES_MAX = 5 * 1024 * MIB;

/** An eighth of the file system, from 16 to 256 MiB, but never more than a quarter. */
export function defaultReserveBytes(sizeBytes: number): number {
  const bytes = Math.min(Math.max(sizeBytes / 8, 16 * MIB), 256 * MIB, sizeBytes / 4);
  return Math.ceil(bytes / MIB) * MIB;
}

export function isShortOfRoom(state: DiskState): boolean {
  return state === "full" || state === "exhausted";
}

/** `room` includes what the reserve holds, so giving the reserve up does not change the state. */
export function nextDiskState(
  before: DiskState,
  room: DiskRoom,
  reserve: DiskRoom,
  sizeBytes: number,
): DiskState {
  const reserves = Math.min(room.bytes / reserve.bytes, room.inodes / reserve.inodes);
  if (reserves < (before === "exhausted" ? EXHAUSTED_UNTIL_RESERVES : EXHAUSTED_RESERVES))
    return "exhausted";
  if (reserves < (isShortOfRoom(before) ? RECOVERED_RESERVES : FULL_RESERVES)) return "full";
  const lowBytes = Math.min(sizeBytes / 5, LOW_BYTES_MAX);
  const plenty = Math.min(reserves / LOW_RESERVES, room.bytes / lowBytes);
  return plenty < (before === "ok" ? 1 : LOW_UNTIL) ? "low" : "ok";
}
