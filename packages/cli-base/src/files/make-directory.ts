import { mkdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { systemCode } from "../command/exit-codes.ts";

/**
 * Creates a directory and any missing parents. Does not use the option `recursive` of `mkdirSync`,
 * which loops forever on file systems such as /proc that report "not found" when a directory is
 * created.
 */
export function makeDirectory(path: string): void {
  // Asked first, because another process may create the parent just after the attempt has failed.
  const hadParent = isDirectory(dirname(path));
  try {
    mkdirSync(path);
  } catch (thrown) {
    if (isDirectory(path)) return;
    if (systemCode(thrown) !== "ENOENT" || hadParent) throw thrown;
    makeDirectory(dirname(path));
    makeDirectory(path);
  }
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}
