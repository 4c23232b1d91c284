import { statfsSync } from "node:fs";
import { dirname } from "node:path";
import { CaucusError } from "@caucus/base";
import { ExitError, isDiskFull } from "../command/exit-codes.ts";

/** A database needs some dozens of files to open and compact. */
const FEW_INODES = 64;

/** Continues the message about a full disk if inodes are what it lacks, which `df` does not show. */
export function inodesText(path: string): string {
  try {
    const { ffree, files } = statfsSync(path);
    return files > 0 && ffree < FEW_INODES ? ` (only ${ffree} inodes are free; see df -i)` : "";
  } catch {
    return dirname(path) === path ? "" : inodesText(dirname(path));
  }
}

/** Adds {@link inodesText} to the error of a full disk, and returns any other as it is. */
export function withInodes(path: string, thrown: unknown): unknown {
  const inodes = isDiskFull(thrown) ? inodesText(path) : "";
  return inodes === ""
    ? thrown
    : new ExitError("diskFull", CaucusError.from(thrown).message + inodes, thrown);
}
