/** What the readers of all formats yield, and the rules that hold for every key. */

import { hash } from "node:crypto";
import { parseU64 } from "@caucus/base";
import { ExitError, jsonOf } from "@caucus/cli-base";
import { VALUE_BYTES_MAX } from "@caucus/client";

const KEY_BYTES_MAX = 3_900;

/** About 150 MB. Later keys are still compared with these, and the cluster refuses what exists. */
const REMEMBERED_KEYS_MAX = 2_000_000;
const DIGEST_LENGTH = 32;

export interface ImportedKey {
  /** The line or, in the formats of etcd and Consul, the entry. Counted from 1. */
  readonly number: number;
  readonly key: Buffer;
  readonly value: Buffer;
  /** Consul's flags in decimal, unless they are 0. */
  readonly flags?: string | undefined;
}

/** What `number` counts. */
export type Unit = "line" | "entry";

export interface KeyRules {
  readonly unit: Unit;
  readonly prefix: string;
  readonly mayRepeat: boolean;
}

/** Puts the prefix before each key, and refuses what the cluster would refuse. */
export async function* checkedKeys(
  keys: AsyncIterable<ImportedKey> | Iterable<ImportedKey>,
  { mayRepeat, prefix, unit }: KeyRules,
): AsyncGenerator<ImportedKey> {
  const start = Buffer.from(prefix);
  const seen = new Map<string, number>();
  for await (const { flags, key: own, number, value } of keys) {
    const key = start.length === 0 ? own : Buffer.concat([start, own]);
    const problem = sizeProblem(key, value);
    if (problem !== undefined) throw invalid(number, problem, unit);
    if (!mayRepeat) {
      const name =
        own.length < DIGEST_LENGTH ? own.toString("latin1") : hash("sha256", own, "binary");
      const before = seen.get(name);
      if (before !== undefined) {
        const both = `${unit === "line" ? "lines" : "entries"} ${before} and ${number}`;
        throw new ExitError(
          "usage",
          `${both} have the same key ${shownKey(own.toString())}; remove one of them`,
        );
      }
      if (seen.size < REMEMBERED_KEYS_MAX) seen.set(name, number);
    }
    yield { number, key, value, flags };
  }
}

function sizeProblem(key: Buffer, value: Buffer): string | undefined {
  const counted = key.reduce((sum, byte) => sum + (byte === 0 ? 2 : 1), 0);
  if (counted === 0 || counted > KEY_BYTES_MAX) {
    const zeros = counted === key.length ? "" : " (each zero byte counts twice)";
    return `key must have 1 to ${KEY_BYTES_MAX} bytes, not ${counted}${zeros}`;
  }
  if (value.length <= VALUE_BYTES_MAX) return undefined;
  return `value must have 0 to ${VALUE_BYTES_MAX} bytes, not ${value.length}`;
}

/** Undefined for text that the bytes would not give back: bad base64, or half a surrogate pair. */
export function exactBytes(text: string, encoding: "utf-8" | "base64"): Buffer | undefined {
  const bytes = Buffer.from(text, encoding);
  return bytes.toString(encoding) === text ? bytes : undefined;
}

export function shownKey(key: string): string {
  return JSON.stringify(key.length > 100 ? `${key.slice(0, 100)}…` : key);
}

/** Messages never show a value, which may be a password. */
export function invalid(number: number, problem: string, unit: Unit = "line"): ExitError {
  return new ExitError("usage", `${unit} ${number}: ${problem}`);
}

/** Like `jsonOf`, but numbers named `flags` become texts, because a double has only 53 of their 64 bits. */
export function jsonWithFlags(text: string): unknown {
  return jsonOf(text.replace(/([{,]\s*"[Ff]lags"\s*:\s*)(\d+)(?=\s*[,}])/g, '$1"$2"'));
}

/** Undefined for anything but the decimal text of an unsigned number of 64 bits. */
export function flagsOf(given: unknown): bigint | undefined {
  return typeof given === "string" && !/^0./.test(given) ? parseU64(given) : undefined;
}

/** The `flags` of an `ImportedKey`. Throws ExitError `usage`. */
export function importedFlags(given: unknown, number: number, unit: Unit): string | undefined {
  const flags = flagsOf(Number.isSafeInteger(given) ? String(given) : (given ?? "0"));
  if (flags !== undefined) return flags === 0n ? undefined : String(flags);
  const problem = "flags must be an integer from 0 to 2^64 - 1, written with digits only";
  throw invalid(number, problem, unit);
}
