/** Measures the disk of a data directory, whether a node is using it or not. */
import { randomBytes, randomUUID } from "node:crypto";
import { open, unlink } from "node:fs/promises";
import { join } from "node:path";
import { dataDirectory } from "../data-directory.ts";
import { type DiskRoom, type DiskState, defaultReserveBytes, nextDiskState } from "./disk-state.ts";
import { measureFileSystem } from "./file-system.ts";
import { RESERVE_INODES, Reserve } from "./reserve.ts";

const SYNCS_MAX = 20;
const PROBE_MS_MAX = 1_000;

/** As a node with the default reserve would judge it, but without the room inside an LMDB file. */
export async function examineSpace(
  root: string,
): Promise<{ readonly state: DiskState; readonly free: DiskRoom }> {
  const { free, sizeBytes } = await measureFileSystem(root);
  const held = await new Reserve(dataDirectory(root)).held();
  const room = { bytes: free.bytes + held.bytes, inodes: free.inodes + held.inodes };
  const reserve = { bytes: defaultReserveBytes(sizeBytes), inodes: RESERVE_INODES };
  return { state: nextDiskState("ok", room, reserve, sizeBytes), free };
}

/** The mean time in ms to append a page to a file and sync it. Leaves no file behind. */
export async function timeFsync(root: string): Promise<number> {
  const path = join(root, `.probe-${randomUUID()}`);
  const file = await open(path, "wx", 0o600);
  try {
    await unlink(path);
    const beganMs = performance.now();
    let syncs = 0;
    do {
      await file.write(randomBytes(4_096));
      await file.datasync();
    } while (++syncs < SYNCS_MAX && performance.now() - beganMs < PROBE_MS_MAX);
    return (performance.now() - beganMs) / syncs;
  } finally {
    await file.close();
  }
}
