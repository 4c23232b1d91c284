import { statfs } from "node:fs/promises";
import { MEMORY } from "@caucus/base";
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
  // Blocks count in `frsize`. `bsize` is the best size for a transfer, and 256 times as large on virtiofs.
  const { bavail, blocks, ffree, files, frsize } = await statfs(path);
  if (blocks === 0) return { sizeBytes: Infinity, free: UNLIMITED };
  const free = { bytes: bavail * frsize, inodes: files === 0 ? Infinity : ffree };
  return { sizeBytes: blocks * frsize, free };
}
