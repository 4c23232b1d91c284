import { randomBytes } from "node:crypto";
import { rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { dataDirectory } from "../data-directory.ts";
import { diskRefusal, storageFailure } from "../storage-failure.ts";

const PROBE_BYTES: number = 4 * 1024 * 1024;

/** Writes a file and removes it again, to throw in words what LMDB would not say. */
export function probeRoom(directory: string, bytes: number): void {
  const path = join(directory, "probe");
  try {
    writeFileSync(path, randomBytes(bytes));
  } catch (error) {
    if (diskRefusal(error) !== "full") throw error;
    throw storageFailure(`no space left on device, or quota exceeded, in ${directory}`, error);
  } finally {
    rmSync(path, { force: true });
  }
}

/**
 * Throws if a write to the database in `directory` has failed because the disk is full. The probe alone
 * may miss that: the main thread gives up the reserve at about the same time, which leaves an empty file.
 */
export function throwIfFull(directory: string, probeBytes: number = PROBE_BYTES): void {
  probeRoom(directory, probeBytes);
  const { reserve } = dataDirectory(dirname(directory));
  if (statSync(reserve, { throwIfNoEntry: false })?.size !== 0) return;
  throw storageFailure(`no space left on device in ${directory}, until the reserve was given up`);
}
