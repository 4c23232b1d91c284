/**
 * Reads current records. A small value is part of its record, so one point read is enough. A large
 * one is stored apart, under the revision that wrote it: overwriting or deleting the key then moves
 * only the small part into the history (docs/design/state.md).
 */
import { DecodeError, latin1 } from "@caucus/base";
import { dataKey, largeValueKey } from "../../model/key-layout.ts";
import {
  type KeyEntry,
  type KeyRecord,
  type RecordHead,
  type StoredRecord,
  withValue,
} from "../../model/record.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";

/**
 * From state level 3 on, values larger than this are stored apart. The number is part of the
 * format: changing it needs a new state level.
 */
export const SMALL_VALUE_BYTES = 1_024;

const NOTHING: Uint8Array = new Uint8Array(0);

/**
 * Returns the record of a key. Like all readers of this package, throws DecodeError if the state is
 * damaged.
 */
export function getRecord(reader: PointReader, key: Uint8Array): KeyRecord | undefined {
  const bytes = reader.get(dataKey(key));
  return bytes === undefined ? undefined : completeRecord(reader, key, decodeStoredRecord(bytes));
}

/** Like {@link getRecord}, but a value of more than `bytesMax` is not read. */
export function getSmallRecord(
  reader: PointReader,
  key: Uint8Array,
  bytesMax: number,
): KeyRecord | "large" | undefined {
  const bytes = reader.get(dataKey(key));
  if (bytes === undefined) return undefined;
  const stored = decodeStoredRecord(bytes);
  return stored.valueBytes > bytesMax ? "large" : completeRecord(reader, key, stored);
}

/** The size of a key's value, which is not read if it is large; 0 if the key does not exist. */
export function valueBytesOf(reader: PointReader, key: Uint8Array): number {
  const bytes = reader.get(dataKey(key));
  return bytes === undefined ? 0 : decodeStoredRecord(bytes).valueBytes;
}

/** Adds the value to a record, if it is stored apart. */
export function completeRecord(
  reader: PointReader,
  key: Uint8Array,
  stored: StoredRecord,
): KeyRecord {
  const value = stored.value ?? reader.get(valueKeyOf(key, stored));
  if (value?.length === stored.valueBytes) return withValue(stored, value);
  const { modRevision } = stored;
  throw new DecodeError(`the value of a key at revision ${modRevision} is missing or damaged`);
}

export function withoutValue(head: RecordHead): KeyRecord {
  return withValue(head, NOTHING);
}

function valueKeyOf(key: Uint8Array, { modRevision, valueRevision }: StoredRecord): Uint8Array {
  return largeValueKey(valueRevision ?? modRevision, key);
}

/** A key and its record as it is stored. */
export interface StoredEntry {
  readonly key: Uint8Array;
  readonly stored: StoredRecord;
}

/** Like {@link completeRecord} for each, but all values that are stored apart are one read. */
export function completeRecords(reader: StateReader, found: readonly StoredEntry[]): KeyEntry[] {
  const keys = found
    .filter(({ stored }) => stored.value === undefined)
    .map(({ key, stored }) => valueKeyOf(key, stored));
  const values = reader.getMany?.(keys, keys.map(latin1));
  let at = 0;
  const source: PointReader = values === undefined ? reader : { get: () => values[at++] };
  return found.map(({ key, stored }) => ({ key, record: completeRecord(source, key, stored) }));
}
