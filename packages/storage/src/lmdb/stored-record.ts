/** How both columns share LMDB's one tree (see docs/wire/storage.md). */
import { crc32 } from "@caucus/base";
import type { ColumnName } from "../database/engine.ts";
import { STORED_KEY_BYTES_MAX, type StoredRange } from "./environment.ts";

export const COLUMN_PREFIX_BYTES = 1;
const CHECKSUM_BYTES = 4;

export function storedKey(column: ColumnName, key: Uint8Array): Uint8Array {
  const stored = Buffer.allocUnsafe(COLUMN_PREFIX_BYTES + key.length);
  stored[0] = column === "log" ? 0x6c : 0x73;
  stored.set(key, COLUMN_PREFIX_BYTES);
  return stored;
}

/**
 * Returns [from, to) in LMDB's terms. A bound may be longer than any key. It then lies right after
 * the key that it begins with.
 */
export function storedRange(
  column: ColumnName,
  from: Uint8Array,
  to: Uint8Array,
  limit: number,
): StoredRange {
  const bytesMax = STORED_KEY_BYTES_MAX - COLUMN_PREFIX_BYTES;
  const exclusiveStart = from.length > bytesMax;
  const inclusiveEnd = to.length > bytesMax;
  const start = storedKey(column, exclusiveStart ? from.subarray(0, bytesMax) : from);
  const end = storedKey(column, inclusiveEnd ? to.subarray(0, bytesMax) : to);
  return { start, end, exclusiveStart, inclusiveEnd, limit };
}

/** Appends a checksum of key and value, because LMDB has none of its own. */
export function storedValue(key: Uint8Array, value: Uint8Array): Uint8Array {
  const stored = Buffer.allocUnsafe(value.length + CHECKSUM_BYTES);
  stored.set(value);
  stored.writeUInt32LE(checksumOf(key, value), value.length);
  return stored;
}

/** Returns the value as a view, or undefined if the record is damaged. */
export function checkedValue(key: Uint8Array, stored: Uint8Array): Uint8Array | undefined {
  const length = stored.length - CHECKSUM_BYTES;
  if (length < 0) return undefined;
  const value = new Uint8Array(stored.buffer, stored.byteOffset, length);
  let checksum = 0;
  for (let at = stored.length - 1; at >= length; at--) {
    checksum = checksum * 256 + (stored[at] as number);
  }
  return checksum === checksumOf(key, value) ? value : undefined;
}

function checksumOf(key: Uint8Array, value: Uint8Array): number {
  return crc32(value, crc32(key));
}
