/** Checks single fields of commands. Each function returns the problem, or undefined if there is none. */

import { KEY_BYTES_MAX, OLD_KEY_BYTES_MAX, type Put, VALUE_BYTES_MAX } from "../model/command.ts";
import { LEASE_ID_MAX } from "../model/lease-command.ts";
import { KNOWN_STATE_LEVEL, STATE_LEVEL } from "../model/state-level.ts";

export function keyProblem(field: string, key: Uint8Array): string | undefined {
  if (!ArrayBuffer.isView(key)) return notBytes(field, key);
  if (key.length > 0 && key.length <= OLD_KEY_BYTES_MAX) return undefined;
  return `${field} must have 1 to ${OLD_KEY_BYTES_MAX} bytes, not ${key.length}`;
}

/** Checks a key that the command may write at this state level. */
export function newKeyProblem(
  field: string,
  key: Uint8Array,
  level: number = KNOWN_STATE_LEVEL,
): string | undefined {
  if (level < STATE_LEVEL.history || !ArrayBuffer.isView(key)) return keyProblem(field, key);
  let bytes = key.length;
  // Most keys are so short that zeros don't matter.
  if (2 * bytes > KEY_BYTES_MAX) for (const byte of key) if (byte === 0) bytes++;
  if (key.length > 0 && bytes <= KEY_BYTES_MAX) return undefined;
  const zeros = bytes === key.length ? "" : " (each zero byte counts twice)";
  return `${field} must have 1 to ${KEY_BYTES_MAX} bytes, not ${bytes}${zeros}`;
}

export function putProblem({ key, value }: Omit<Put, "kind">, level: number): string | undefined {
  return newKeyProblem("key", key, level) ?? valueProblem("value", value);
}

export function boundProblem(field: string, bound: Uint8Array | undefined): string | undefined {
  if (bound !== undefined && !ArrayBuffer.isView(bound)) return notBytes(field, bound);
  if (bound === undefined || bound.length <= OLD_KEY_BYTES_MAX) return undefined;
  return `${field} must have at most ${OLD_KEY_BYTES_MAX} bytes, not ${bound.length}`;
}

export function valueProblem(field: string, value: Uint8Array): string | undefined {
  if (!ArrayBuffer.isView(value)) return notBytes(field, value);
  if (value.length <= VALUE_BYTES_MAX) return undefined;
  return `${field} must have at most ${VALUE_BYTES_MAX} bytes, not ${value.length}`;
}

export function numberProblem(field: string, value: number, min: number): string | undefined {
  if (Number.isSafeInteger(value) && value >= min) return undefined;
  return `${field} must be an integer from ${min} to 2^53 - 1, not ${value}`;
}

export function leaseIdProblem(lease: bigint, min: bigint): string | undefined {
  if (lease >= min && lease <= LEASE_ID_MAX) return undefined;
  return `lease must be an integer from ${min} to 2^64 - 1, not ${lease}`;
}

export function firstOf(problems: readonly (string | undefined)[]): string | undefined {
  return problems.find((problem) => problem !== undefined);
}

/**
 * Returns the number of bytes that TextEncoder would produce. A lone surrogate becomes
 * U+FFFD, which has three bytes.
 */
export function utf8Bytes(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) as number;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return bytes;
}

export function u64Problem(field: string, number: bigint): string | undefined {
  if (number === BigInt.asUintN(64, number)) return undefined;
  return `${field} must be an integer from 0 to 2^64 - 1, not ${number}`;
}

/** A caller in JavaScript can pass a string, which would be stored as zeros. */
function notBytes(field: string, given: unknown): string {
  return `${field} must be a Uint8Array, not of the type ${typeof given}; Buffer.from(text) makes one`;
}
