import { CaucusError, encodeUtf8 } from "@caucus/base";
import { checkType } from "./given-values.ts";
import { isWellFormed } from "./text-order.ts";

/**
 * Set by a node that leaves on purpose. Nodes that know this key treat its owner as dead at once.
 * To all other nodes, it is an ordinary key.
 */
export const LEFT_KEY = "__caucus_left";

/** Headers of four blocks of 16 KiB, and the end marker of the delta. */
const DELTA_OVERHEAD_BYTES = 4 * 3 + 1;
/** Tag, two lengths, version and status. */
const KEY_VALUE_OVERHEAD_BYTES = 1 + 2 + 2 + 8 + 1;
/** Tag and two versions. */
const NODE_OVERHEAD_BYTES = 1 + 8 + 8;

/**
 * Whether the first character of `key` takes more than one byte. Such a key stops every node of the
 * Rust library that receives it.
 */
export function isNonAsciiKey(key: string): boolean {
  return key.length > 0 && key.charCodeAt(0) >= 0x80;
}

/**
 * Returns how many bytes are left for key and value in a datagram, for a node whose encoded id
 * takes `idBytes`.
 */
export function keyValueBytesMax(idBytes: number, datagramBytes: number): number {
  const overhead = DELTA_OVERHEAD_BYTES + NODE_OVERHEAD_BYTES + KEY_VALUE_OVERHEAD_BYTES;
  return datagramBytes - overhead - idBytes;
}

/** Throws CaucusError `invalid_argument` for key-values that no peer could accept. */
export function checkKeyValue(
  key: string,
  value: string,
  limits: { readonly bytesMax: number; readonly allowNonAsciiKeys: boolean },
): void {
  checkType("a key", key, "string");
  checkType("a value", value, "string");
  if (!isWellFormed(key) || !isWellFormed(value)) {
    const which = isWellFormed(key) ? `value of key ${JSON.stringify(key)}` : "key";
    throw new CaucusError(
      "invalid_argument",
      `the ${which} has a lone surrogate, which UTF-8 can't encode`,
    );
  }
  if (isNonAsciiKey(key) && !limits.allowNonAsciiKeys) {
    throw new CaucusError(
      "invalid_argument",
      `the first character of key ${JSON.stringify(key)} must be ASCII, because any other crashes ` +
        "nodes that use the Rust library; if there are none, set allowNonAsciiKeys",
    );
  }
  if (!isWithin(key, value, limits.bytesMax)) {
    throw new CaucusError(
      "invalid_argument",
      `key and value must have at most ${limits.bytesMax} bytes in total to fit into one datagram, ` +
        `not ${bytesOf(key, value)}`,
    );
  }
}

/** Whether key and value together have at most `bytesMax` bytes. */
export function isWithin(key: string, value: string, bytesMax: number): boolean {
  // Encode only if the size could exceed the limit. UTF-8 has at most three bytes per UTF-16 unit.
  return 3 * (key.length + value.length) <= bytesMax || bytesOf(key, value) <= bytesMax;
}

function bytesOf(key: string, value: string): number {
  return encodeUtf8(key).length + encodeUtf8(value).length;
}
