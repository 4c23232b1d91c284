import { compareBytes, keyAfter, prefixEnd } from "./byte-order.ts";

/** All keys in [from, to). An undefined `to` means the end of the key space. */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

/** One key or a range. */
export type KeySelection = { readonly key: Uint8Array } | KeyRange;

export function rangeOf(keys: KeySelection): KeyRange {
  return "key" in keys ? { from: keys.key, to: keyAfter(keys.key) } : keys;
}

const SHOWN_BYTES_MAX = 100;

/** The simplest way to name some keys. */
export function simplify(keys: KeySelection): KeySelection | { readonly prefix: Uint8Array } {
  if ("key" in keys) return keys;
  const { from, to } = keys;
  const endsAt = (end: Uint8Array | undefined): boolean =>
    to === undefined || end === undefined ? to === end : compareBytes(to, end) === 0;
  if (endsAt(keyAfter(from))) return { key: from };
  return endsAt(prefixEnd(from)) ? { prefix: from } : keys;
}

/** Names keys in a message, such as `the keys that begin with "a/"`. */
export function describeKeys(selection: KeySelection): string {
  const keys = simplify(selection);
  if ("key" in keys) return `the key ${quoteKey(keys.key)}`;
  if ("prefix" in keys) {
    const { prefix } = keys;
    return prefix.length === 0 ? "all keys" : `the keys that begin with ${quoteKey(prefix)}`;
  }
  const end = keys.to === undefined ? "on" : `up to ${quoteKey(keys.to)}`;
  return `the keys from ${quoteKey(keys.from)} ${end}`;
}

/** Escapes all but printable ASCII. Sessions store the text, so it must never change (K4). */
export function quoteKey(key: Uint8Array): string {
  const shown = Array.from(key.subarray(0, SHOWN_BYTES_MAX), (byte) =>
    byte >= 0x20 && byte < 0x7f
      ? String.fromCharCode(byte)
      : `\\x${byte.toString(16).padStart(2, "0")}`,
  );
  return `"${shown.join("")}${key.length > SHOWN_BYTES_MAX ? "..." : ""}"`;
}
