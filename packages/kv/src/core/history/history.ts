/**
 * Reads the past. A record that was replaced or deleted stays under its key and the revision that
 * ended it. So the record of a key at revision R is the current one if it was written by then, and
 * otherwise the first one that ended after R, unless that one was written after R too.
 */

import { DecodeError } from "@caucus/base";
import {
  dataKey,
  eventsKey,
  parseEventsKey,
  versionKey,
  versionsEnd,
} from "../../model/key-layout.ts";
import type { EventsPart, KeyEvent, KeyRecord, StoredRecord } from "../../model/record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { PointReader, StateReader, StateRecord } from "../../model/state-store.ts";
import { decodeEvents, decodeStoredRecord } from "../../wire/record-codec.ts";
import { readerAt } from "../deletions/open-deletion.ts";
import { completeRecord } from "../keys/key-records.ts";
import { RowCursor } from "../keys/row-cursor.ts";
import { readEach } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";

/** Why a revision can't be read. */
export type RevisionProblem =
  /** `oldest` is the oldest revision that can be read. */
  | { readonly kind: "compacted"; readonly oldest: number }
  /** `current` is the latest revision that this state has. */
  | { readonly kind: "future"; readonly current: number };

/**
 * Returns the oldest revision that can be read. Without a history, below state level 3, that is the
 * latest one.
 */
export function oldestRevision({ history, level, revision }: StateCounters): number {
  return level < STATE_LEVEL.history ? revision : Math.max(1, history.compactedRevision);
}

/** K38: returns why the state at `revision` can't be read, or undefined if it can. */
export function revisionProblem(
  reader: PointReader,
  revision: number,
): RevisionProblem | undefined {
  const counters = readCounters(reader);
  if (revision > counters.revision) return { kind: "future", current: counters.revision };
  const oldest = oldestRevision(counters);
  return revision < oldest ? { kind: "compacted", oldest } : undefined;
}

/** Returns the record that a key had at `revision`. Check {@link revisionProblem} first. */
export function getRecordAt(
  state: StateReader,
  key: Uint8Array,
  revision: number,
): KeyRecord | undefined {
  const stored = getStoredAt(state, key, revision);
  return stored === undefined ? undefined : completeRecord(state, key, stored);
}

/** Like {@link getRecordAt}, but does not read a large value. */
export function getStoredAt(
  state: StateReader,
  key: Uint8Array,
  revision: number,
): StoredRecord | undefined {
  const reader = readerAt(state, revision);
  const bytes = reader.get(dataKey(key));
  const current = bytes === undefined ? undefined : decodeStoredRecord(bytes);
  if (current !== undefined && current.modRevision <= revision) return current;
  return endedAfter(reader, key, revision);
}

/** Returns the record that a key had at `revision`, if that has since been replaced or deleted. */
export function endedAfter(
  reader: StateReader,
  key: Uint8Array,
  revision: number,
): StoredRecord | undefined {
  const from = versionKey(key, revision + 1);
  const [row] = reader.scan({ from, to: versionsEnd(key), limit: 1 });
  return row === undefined ? undefined : writtenBy(row.value, revision);
}

/** Decodes a replaced record. Returns undefined if it was written after `revision`. */
export function writtenBy(bytes: Uint8Array, revision: number): StoredRecord | undefined {
  const stored = decodeStoredRecord(bytes);
  return stored.modRevision <= revision ? stored : undefined;
}

/** Names a part of the events of a revision. */
export interface EventPlace {
  readonly revision: number;
  readonly part: number;
}

/** Some events of one revision, in their order. */
export interface RevisionEvents extends EventsPart, EventPlace {}

/**
 * Returns the events from a revision and part on, in order: at most `limit` parts. Most revisions
 * have one part. Check {@link revisionProblem} first: some events of compacted revisions may be gone.
 */
export function readEvents(
  reader: StateReader,
  from: { readonly revision: number; readonly part: number },
  limit: number,
): readonly RevisionEvents[] {
  const parts: RevisionEvents[] = [];
  for (const part of eventsFrom(reader, from, limit)) if (parts.push(part) >= limit) break;
  return parts;
}

/**
 * Like {@link readEvents}, for a caller that takes about `wanted` parts. One can have 1,000 events, so it is
 * decoded only when it is taken. Within a revision, the parts are large, and few are read ahead.
 */
export function* eventsFrom(
  reader: StateReader,
  from: EventPlace,
  wanted?: number,
): Generator<RevisionEvents> {
  const last = readCounters(reader).revision;
  const count = last + 1 - from.revision;
  const isNear = from.part === 0 && count <= Math.min(wanted ?? count, POINT_READS_MAX);
  const small = isNear ? readSmallRevisions(reader, from.revision, count) : undefined;
  if (small !== undefined) yield* small;
  else
    for (const row of eventRows(reader, from, last, from.part > 0 ? 2 : wanted))
      yield eventsIn(row);
}

/** The parts at these places, which are read together, and decoded when they are taken. */
export function* readParts(
  reader: StateReader,
  places: readonly EventPlace[],
): Generator<RevisionEvents, undefined> {
  const keys = places.map(({ part, revision }) => eventsKey(revision, part));
  for (const [at, value] of readEach(reader, keys, (key) => key).entries()) {
    if (value === undefined)
      throw new DecodeError(`the events of revision ${places[at]?.revision} are missing`);
    yield eventsIn({ key: keys[at] as Uint8Array, value });
  }
  return undefined;
}

/** The latest revisions are mostly still in memory, whereas a scan must also search the database. */
const POINT_READS_MAX = 8;
/** A part is followed by another only after 1,000 events or 64 KiB, so a smaller one is a whole revision. */
const WHOLE_REVISION_BYTES = 1_000;

/** Undefined if one of them is missing, or may have further parts. */
function readSmallRevisions(
  reader: StateReader,
  first: number,
  count: number,
): RevisionEvents[] | undefined {
  const found: RevisionEvents[] = [];
  while (found.length < count) {
    const key = eventsKey(first + found.length, 0);
    const value = reader.get(key);
    if (value === undefined || value.length >= WHOLE_REVISION_BYTES) return undefined;
    const part = eventsIn({ key, value });
    // K190: a deletion in slices begins with an empty part.
    if (part.events.length === 0) return undefined;
    found.push(part);
  }
  return found;
}

export function eventsIn({ key, value }: StateRecord): RevisionEvents {
  const { part, revision } = parseEventsKey(key);
  const { elapsedMs, events } = decodeEvents(value);
  return { revision, part, elapsedMs, events };
}

/** The rows of the events from a place up to revision `last`, for {@link eventsIn}. */
export function* eventRows(
  reader: StateReader,
  { part, revision }: EventPlace,
  last: number,
  wanted?: number,
): Generator<StateRecord, undefined> {
  const cursor = new RowCursor(reader, eventsKey(last + 1, 0), wanted);
  for (let row = cursor.seek(eventsKey(revision, part)); row; row = cursor.next()) yield row;
  return undefined;
}

/**
 * Returns the record that an event wrote, or undefined for a deletion. Check {@link revisionProblem}
 * first.
 */
export function recordOf(
  reader: StateReader,
  { key, kind }: KeyEvent,
  revision: number,
): KeyRecord | undefined {
  return kind === "put" ? getRecordAt(reader, key, revision) : undefined;
}

/**
 * Returns the record that an event replaced or deleted. Undefined if there was none, or if it is
 * older than the oldest revision that can be read.
 */
export function recordBefore(
  reader: PointReader,
  { key, previousRevision }: KeyEvent,
  revision: number,
): KeyRecord | undefined {
  if (previousRevision === 0) return undefined;
  if (revision <= readCounters(reader).history.compactedRevision) return undefined;
  const bytes = reader.get(versionKey(key, revision));
  return bytes === undefined ? undefined : completeRecord(reader, key, decodeStoredRecord(bytes));
}
