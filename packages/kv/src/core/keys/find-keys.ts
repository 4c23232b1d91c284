/** Finds keys in their order, now or at an earlier revision. */

import {
  dataBounds,
  dataKey,
  parseVersionKey,
  userKey,
  versionBounds,
  versionKey,
} from "../../model/key-layout.ts";
import {
  compareBytes,
  type KeyRange,
  type KeySelection,
  keyAfter,
  rangeOf,
} from "../../model/key-range.ts";
import type { StoredRecord } from "../../model/record.ts";
import type { StateReader, StateRecord } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { writtenBy } from "../history/history.ts";
import { RowCursor } from "./row-cursor.ts";

/** A key, and the record that it has or had; undefined if it did not exist. */
export interface FoundKey {
  readonly key: Uint8Array;
  readonly stored: StoredRecord | undefined;
}

/**
 * Without a revision, finds the keys that exist. With one, also finds others, without a record,
 * because looking at them takes time too. Check `revisionProblem` first.
 */
export function* findKeys(
  reader: StateReader,
  { from, to }: KeyRange,
  revision?: number,
): Generator<FoundKey, undefined> {
  const data = new RowCursor(reader, dataBounds(from, to).to);
  const versions = new RowCursor(reader, versionBounds(from, to).to);
  let next = from;
  for (;;) {
    const found =
      revision === undefined ? findCurrent(data, next) : findAt(data, versions, next, revision);
    if (found === undefined) return undefined;
    yield found;
    next = keyAfter(found.key);
  }
}

/** Finds the selected keys like {@link findKeys}. */
export function selectKeys(
  reader: StateReader,
  keys: KeySelection,
  revision?: number,
): Iterable<FoundKey> {
  if (!("key" in keys) || revision !== undefined) {
    return findKeys(reader, rangeOf(keys), revision);
  }
  const bytes = reader.get(dataKey(keys.key));
  return bytes === undefined ? [] : [{ key: keys.key, stored: decodeStoredRecord(bytes) }];
}

/** Finds the current records of the range, as they are stored. */
export function* findRows(
  reader: StateReader,
  { from, to }: KeyRange,
): Generator<StateRecord, undefined> {
  const bounds = dataBounds(from, to);
  const cursor = new RowCursor(reader, bounds.to);
  let row = cursor.seek(bounds.from);
  while (row !== undefined) {
    yield row;
    row = cursor.seek(keyAfter(row.key));
  }
  return undefined;
}

function findCurrent(data: RowCursor, from: Uint8Array): FoundKey | undefined {
  const row = data.seek(dataKey(from));
  if (row === undefined) return undefined;
  return { key: userKey(row.key), stored: decodeStoredRecord(row.value) };
}

/**
 * Finds the first key from `from` on that exists now, or that has a history. Those are stored in two
 * tables, both in the order of the keys.
 */
function findAt(
  data: RowCursor,
  versions: RowCursor,
  from: Uint8Array,
  revision: number,
): FoundKey | undefined {
  const current = findCurrent(data, from);
  const row = versions.seek(versionKey(from, 0));
  const past = row === undefined ? undefined : parseVersionKey(row.key).key;
  const order =
    current === undefined || past === undefined
      ? Number(current === undefined) - Number(past === undefined)
      : compareBytes(current.key, past);
  if (current?.stored !== undefined && order <= 0 && current.stored.modRevision <= revision) {
    return current;
  }
  if (past === undefined || order < 0) {
    return current === undefined ? undefined : { key: current.key, stored: undefined };
  }
  const ended = versions.seek(versionKey(past, revision + 1));
  const isSameKey = ended !== undefined && compareBytes(parseVersionKey(ended.key).key, past) === 0;
  return { key: past, stored: isSameKey ? writtenBy(ended.value, revision) : undefined };
}
