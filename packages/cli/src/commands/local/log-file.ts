import { constants, openSync } from "node:fs";
import { ExitError, systemCode } from "../../framework/command/exit-codes.ts";
import type { LocalNode } from "./cluster-directory.ts";

const { O_APPEND, O_CREAT, O_TRUNC, O_WRONLY } = constants;
/** 0 on Windows, which has no such flag. */
const O_NOFOLLOW = (constants.O_NOFOLLOW as number | undefined) ?? 0;

/**
 * Opens the log of a node. Throws ExitError `failure` if the log is a symbolic link: otherwise, any
 * user who can write to the log directory could link the log to another file and have that file
 * overwritten or emptied.
 */
export function openLog({ logPath, shownLog }: LocalNode, how: "append" | "empty"): number {
  const flags = how === "append" ? O_APPEND | O_CREAT : O_TRUNC;
  try {
    return openSync(logPath, O_WRONLY | O_NOFOLLOW | flags);
  } catch (thrown) {
    if (systemCode(thrown) !== "ELOOP") throw thrown;
    const message = `${shownLog} must not be a symbolic link; remove it, or choose another directory with --log-dir`;
    throw new ExitError("failure", message, thrown);
  }
}
