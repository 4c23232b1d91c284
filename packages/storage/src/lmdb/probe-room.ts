import { randomBytes } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { diskRefusal, storageFailure } from "../storage-failure.ts";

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
