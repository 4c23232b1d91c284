/** Checks single fields of commands. Each function returns the problem, or undefined if there is none. */
import { KEY_BYTES_MAX, OLD_KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../model/command.ts";

export function keyProblem(field: string, key: Uint8Array): string | undefined {
  if (key.length > 0 && key.length <= OLD_KEY_BYTES_MAX) return undefined;
  return `${field} must have 1 to ${OLD_KEY_BYTES_MAX} bytes, not ${key.length}`;
}

/** Checks a key that the command may write. */
export function newKeyProblem(field: string, key: Uint8Array): string | undefined {
  let bytes = key.length;
  // Most keys are so short that zeros don't matter.
  if (2 * bytes > KEY_BYTES_MAX) for (const byte of key) if (byte === 0) bytes++;
  if (key.length > 0 && bytes <= KEY_BYTES_MAX) return undefined;
  const zeros = bytes === key.length ? "" : " (each zero byte counts twice)";
  return `${field} must have 1 to ${KEY_BYTES_MAX} bytes, not ${bytes}${zeros}`;
}

export function boundProblem(field: string, bound: Uint8Array | undefined): string | undefined {
  if (bound === undefined || bound.length <= OLD_KEY_BYTES_MAX) return undefined;
  return `${field} must have at most ${OLD_KEY_BYTES_MAX} bytes, not ${bound.length}`;
}

export function valueProblem(field: string, value: Uint8Array): string | undefined {
  if (value.length <= VALUE_BYTES_MAX) return undefined;
  return `${field} must have at most ${VALUE_BYTES_MAX} bytes, not ${value.length}`;
}

export function numberProblem(field: string, value: number, min: number): string | undefined {
  if (Number.isSafeInteger(value) && value >= min) return undefined;
  return `${field} must be an integer from ${min} to 2^53 - 1, not ${value}`;
}
