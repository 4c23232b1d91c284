/**
 * The engines report a denied file only as text, or take it for a missing or damaged one. Their
 * advice would then be to discard the data, so a failure is first put down to rights, if it can be.
 */
import { accessSync, constants, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { denialIn, withDenial } from "@caucus/base/denied-access";
import { ExitError } from "../command/exit-codes.ts";

const { R_OK, W_OK, X_OK } = constants;

/** The error for the first file of a data directory that this process can't use, if there is one. */
export function deniedDirectory(root: string, thrown?: unknown): ExitError | undefined {
  const denial = firstDenial(root) ?? denialIn(thrown);
  if (denial === undefined) return undefined;
  const message = `the data directory ${root} can't be used (${denial.code})`;
  return new ExitError("storage", withDenial(message, denial));
}

function firstDenial(root: string): NodeJS.ErrnoException | undefined {
  const database = join(root, "db");
  try {
    const own = ["identity", "fence", "reserve", "reserve-inodes"].map((name) => join(root, name));
    for (const path of [root, ...own, database]) requireAccess(path);
    for (const name of readdirSync(database)) requireAccess(join(database, name));
    return undefined;
  } catch (thrown) {
    return denialIn(thrown);
  }
}

function requireAccess(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found !== undefined) accessSync(path, R_OK | W_OK | (found.isDirectory() ? X_OK : 0));
}
