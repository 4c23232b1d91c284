/** Checks keys, values, addresses and labels in requests, beyond what schemas can express. */
import { CaucusError, parseAddress } from "@caucus/base";
import {
  compareBytes,
  KEY_BYTES_MAX,
  type KeyRange,
  keyAfter,
  LOCK_NAME_BYTES_MAX,
  OLD_KEY_BYTES_MAX,
  parseLeaseId,
  prefixEnd,
  VALUE_BYTES_MAX,
} from "@caucus/node";
import type { FastifyRequest } from "fastify";

/**
 * An unpaired UTF-16 surrogate. UTF-8 cannot encode it, and replacing it would make different keys
 * equal.
 */
const LONE_SURROGATE = /\p{Surrogate}/u;

/**
 * Encodes a key to be written as UTF-8. Refuses an empty key, one over the limit, and text that
 * UTF-8 cannot encode.
 */
export function keyBytes(
  key: unknown,
  field = "key",
  bytesMax: number = KEY_BYTES_MAX,
): Uint8Array {
  const bytes = textBytes(key, field, bytesMax);
  if (bytes.length === 0) {
    throw invalid(`${field} must have 1 to ${bytesMax} bytes, not 0`);
  }
  return bytes;
}

/**
 * Like {@link keyBytes}, for reading and deleting: clusters of earlier versions may hold slightly
 * longer keys.
 */
export function oldKeyBytes(key: unknown, field = "key"): Uint8Array {
  return keyBytes(key, field, OLD_KEY_BYTES_MAX);
}

/** Like {@link keyBytes}, for the name of a lock or an election. */
export function lockBytes(name: unknown, field = "name"): Uint8Array {
  if (name === "." || name === "..")
    throw invalid(`${field} can't be ${quote(name)}: no path has it`);
  return keyBytes(name, field, LOCK_NAME_BYTES_MAX);
}

/** The keys that start with `prefix`, without those up to `after`. */
export function rangeOf(prefix: unknown, after: unknown): KeyRange {
  const start = textBytes(prefix, "prefix", OLD_KEY_BYTES_MAX);
  const to = prefixEnd(start);
  if (after === undefined) return { from: start, to };
  const last = textBytes(after, "after", OLD_KEY_BYTES_MAX);
  return { from: compareBytes(last, start) < 0 ? start : keyAfter(last), to };
}

/** Where a page begins: behind the last key of the one before, if there was one. */
export function firstAfter(
  after: string | undefined,
  encoding: "utf-8" | "base64" = "utf-8",
): Uint8Array {
  if (after === undefined) return new Uint8Array(0);
  return keyAfter(encodedValueBytes({ value: after, encoding }, "after", OLD_KEY_BYTES_MAX));
}

/** Parses the revision in a query. */
export function revisionOf(text: string | undefined, field = "revision"): number | undefined {
  return text === undefined ? undefined : positiveInteger(field, text);
}

/** Parses every integer in a path, a query or a header. */
export function integerOf(
  field: string,
  text: string | number,
  [min, max]: readonly [number, number],
): number {
  const number = /^\d{1,16}$/.test(`${text}`) ? Number(text) : Number.NaN;
  if (number >= min && number <= max) return number;
  const most = max >= 2 ** 53 - 2 ? `2^53 - ${2 ** 53 - max}` : max;
  throw invalid(`${field} must be an integer from ${min} to ${most}, not ${quote(text)}`);
}

export function positiveInteger(field: string, text: string): number {
  return integerOf(field, text, [1, Number.MAX_SAFE_INTEGER]);
}

/** Parses the id of a lease. */
export function leaseId(text: string, field: string): bigint {
  const lease = parseLeaseId(text);
  if (lease !== undefined) return lease;
  throw invalid(`${field} must be a whole number from 1 to 2^64 - 1, not ${quote(text)}`);
}

/** Encodes a value as UTF-8. It may be empty. */
export function valueBytes(value: unknown, field = "value"): Uint8Array {
  return textBytes(value, field, VALUE_BYTES_MAX);
}

/** Valid base64, provided that the length is a multiple of four. */
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** Decodes and checks bytes in the form that {@link textOrBase64} returns. */
export function encodedValueBytes(
  { value, encoding }: { readonly value: string; readonly encoding: "utf-8" | "base64" },
  field = "value",
  bytesMax: number = VALUE_BYTES_MAX,
): Uint8Array {
  if (encoding === "utf-8") return textBytes(value, field, bytesMax);
  const length = Buffer.byteLength(value, "base64");
  // Check the length first: the regular expression would overflow the stack on several megabytes.
  if (length > bytesMax) {
    throw invalid(`${field} must have at most ${bytesMax} bytes, not ${length}`);
  }
  if (value.length % 4 === 0 && BASE64.test(value)) return Buffer.from(value, "base64");
  throw invalid(`${field} must be base64 with padding`);
}

export function textBytes(text: unknown, field: string, bytesMax: number): Uint8Array {
  if (text === undefined) throw invalid(`${field} is missing`);
  if (typeof text !== "string") throw invalid(`${field} must be a string, not ${nameType(text)}`);
  const bytes = text.length > bytesMax ? undefined : Buffer.from(text);
  if (bytes === undefined || bytes.length > bytesMax) {
    throw invalid(`${field} must have at most ${bytesMax} bytes, not ${Buffer.byteLength(text)}`);
  }
  if (bytes.length > text.length && LONE_SURROGATE.test(text)) {
    throw invalid(`${field} must be valid Unicode, but has half of a surrogate pair`);
  }
  return bytes;
}

/** Checks the `host:port` of a node. */
export function checkAddress(address: unknown, field: string): string {
  if (typeof address === "string" && parseAddress(address) !== undefined) return address;
  if (address === undefined) throw invalid(`${field} is missing`);
  throw invalid(`${field} must be host:port with a port from 1 to 65535, not ${quote(address)}`);
}

/** Checks the label of a node, which `--id` sets. */
export function checkLabel(label: unknown, field: string): number {
  if (typeof label !== "number" || !Number.isSafeInteger(label) || label < 1) {
    if (label === undefined) throw invalid(`${field} is missing`);
    throw invalid(`${field} must be an integer from 1 to 2^53 - 1, not ${quote(label)}`);
  }
  return label;
}

export function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}

const QUOTED_MAX = 60;

/** Shortens bad input for an error message. Never used for the values of keys. */
export function quote(input: unknown): string {
  if (input === undefined) return "missing";
  const text = JSON.stringify(input);
  return text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text;
}

/** Names a type in plain words: `a number`, `null`, `an array`. */
export function nameType(input: unknown): string {
  if (input === undefined) return "missing";
  if (input === null) return "null";
  if (Array.isArray(input)) return "an array";
  return typeof input === "object" ? "an object" : `a ${typeof input}`;
}

/**
 * Refuses a query that is not percent-encoded UTF-8. The query parser would accept it, and leave it
 * undecoded or replace characters.
 */
export async function refuseBadEncoding({ url }: Pick<FastifyRequest, "url">): Promise<void> {
  const query = url.split("?").slice(1).join("?");
  for (const part of query.split("&")) {
    try {
      decodeURIComponent(part);
    } catch {
      throw invalid(`the query must be percent-encoded UTF-8, which ${quote(part)} is not`);
    }
  }
}
