import { constants } from "node:os";
import { CaucusError } from "@caucus/base";

/** The engines report system errors only as text. These patterns recover the error codes. */
const SAID: readonly (readonly [RegExp, string])[] = [
  [/No space left on device|Quota exceeded|not enough space on the disk/i, "ENOSPC"],
  [/Read-only file system/i, "EROFS"],
  [/Too many open files/i, "EMFILE"],
];

/**
 * Creates a `poisoned` error. If an operator can solve the problem, the cause has
 * the system error's code.
 */
export function storageFailure(message: string, cause?: unknown): CaucusError {
  const [, code] = SAID.find(([words]) => words.test(message)) ?? [];
  const said = code === undefined ? cause : Object.assign(new Error(message, { cause }), { code });
  return new CaucusError("poisoned", message, { cause: said });
}

/** The text of an error, from which `storageFailure` can tell its cause in another thread. */
export function failureText(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const { errno, message } = thrown as NodeJS.ErrnoException;
  // Node.js calls the error of a quota "unknown".
  return errno === -constants.errno.EDQUOT ? `disk quota exceeded (${message})` : message;
}

/** Why a disk has refused a write, if that is the cause of an error. Both can pass without harm. */
export function diskRefusal(thrown: unknown): "full" | "read-only" | undefined {
  if (!(thrown instanceof Error)) return undefined;
  const { code, errno } = thrown as NodeJS.ErrnoException;
  // Node.js has no name for the error of a quota.
  if (code === "ENOSPC" || code === "EDQUOT" || errno === -constants.errno.EDQUOT) return "full";
  return code === "EROFS" ? "read-only" : diskRefusal(thrown.cause);
}
