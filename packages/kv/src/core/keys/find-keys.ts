/** Finds keys in their order, now or at an earlier revision. */

import {
  dataBounds,
  dataKey,
  parseVersionKey,
  userKey,
  versionBounds,
  versionKey,
  versionsEnd,
} from "../../model/key-layout.ts";
import { compareBytes, type KeyRange, type KeySelection, keyAfter, rangeOf } from "../../model/key-range.ts";
import type { StoredRecord } from "../../model/record.ts";
import type { StateRange, StateReader, StateRecord, Tally } from "../../model/state-store.ts";
import { THRESHOLDS } from "../../model/thresholds.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { readerAt } from "../deletions/open-deletion.ts";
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
  state: StateReader,
  { from, to }: KeyRange,
  revision?: number,
  wanted?: number,
): Generator<FoundKey, undefined> {
  const reader = readerAt(state, revision);
  const bounds = dataBounds(from, to);
  const data = new RowCursor(reader, bounds.to, wanted);
  let row = data.seek(bounds.from);
  if (revision !== undefined) {
    // Keys that exist and keys with a history are in two tables, both in the order of the keys.
    const history = versionBounds(from, to);
    const versions = new RowCursor(reader, history.to);
    for (let past = versions.seek(history.from); past !== undefined; ) {
      const { key } = parseVersionKey(past.key);
      for (; row !== undefined && compareBytes(userKey(row.key), key) < 0; row = data.next()) {
        yield foundIn(row, revision);
      }
      const current = row && compareBytes(userKey(row.key), key) === 0 ? row : undefined;
      const found = current && foundIn(current, revision);
      yield found?.stored === undefined ? findPast(versions, key, revision) : found;
      if (current !== undefined) row = data.next();
      past = versions.seek(versionsEnd(key));
    }
  }
  for (; row !== undefined; row = data.next()) yield foundIn(row, revision);
  return undefined;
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
  wanted?: number,
): Generator<StateRecord, undefined> {
  const bounds = dataBounds(from, to);
  const cursor = new RowCursor(reader, bounds.to, wanted);
  for (let row = cursor.seek(bounds.from); row !== undefined; row = cursor.next()) yield row;
  return undefined;
}

/** Counts the current keys of the range in parts, and decodes no record. */
export function* countRows(reader: StateReader, range: KeyRange): Generator<number, undefined> {
  const limit = THRESHOLDS.txnCountedKeys;
  const { from: start, to } = dataBounds(range.from, range.to);
  for (let from = start; compareBytes(from, to) < 0; ) {
    const { count, last } = tally(reader, { from, to, limit });
    yield count;
    if (last === undefined || count < limit) break;
    from = keyAfter(last);
  }
  return undefined;
}

/** Records that were written below state level 3 have up to 1 MiB, so scans read few at once. */
const SCAN_ROWS = 64;

/** Counts the first rows of the range, without their records if the engine can. */
export function tally(state: StateReader, range: StateRange): Tally {
  const quick = state.tally?.(range);
  if (quick !== undefined) return quick;
  let count = 0;
  let last: Uint8Array | undefined;
  for (let isAtEnd = false; !isAtEnd && count < range.limit;) {
    const limit = Math.min(SCAN_ROWS, range.limit - count);
    const rows = state.scan({ from: last ? keyAfter(last) : range.from, to: range.to, limit });
    count += rows.length;
    last = rows.at(-1)?.key ?? last;
    isAtEnd = rows.length < limit;
  }
  return { count, last };
}

/** The key of a current row, with its record if that was written by `revision`. */
function foundIn({ key, value }: StateRecord, revision = Number.POSITIVE_INFINITY): FoundKey {
  return { key: userKey(key), stored: writtenBy(value, revision) };
}

/** Finds the record that a key had at `revision` among those that have been replaced or deleted. */
function findPast(versions: RowCursor, key: Uint8Array, revision: number): FoundKey {
  const ended = versions.seek(versionKey(key, revision + 1));
  const isSameKey = ended !== undefined && compareBytes(parseVersionKey(ended.key).key, key) === 0;
  return { key, stored: isSameKey ? writtenBy(ended.value, revision) : undefined };
}
