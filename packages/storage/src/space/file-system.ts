import { statfs } from "node:fs/promises";
import { BUFFER_BYTES_MAX } from "../database/engine.ts";
import { blockBytes } from "./block-size.ts";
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
  const bufferBytes = Math.min(Math.floor(reserveBytes / 4), BUFFER_BYTES_MAX);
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
