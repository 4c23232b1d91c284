import { CaucusError } from "@caucus/base";

/** The engines report system errors only as text. These patterns recover the error codes. */
const SAID: readonly (readonly [RegExp, string])[] = [
  [/No space left on device|Quota exceeded|not enough space on the disk/i, "ENOSPC"],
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
