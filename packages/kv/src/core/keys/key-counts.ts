/**
 * K126: counts what the caller does not know of a range. It remembers nothing, so any thread can do it
 * (docs/design/pages.md#counts).
 */

import { partitionPoint, type Steps } from "@caucus/base";
import { dataBounds, eventsKey, parseEventsKey, userKey } from "../../model/key-layout.ts";
import { compareBytes, isInside, type KeyRange, keyAfter } from "../../model/key-range.ts";
import { heldBytes, type StateReader } from "../../model/state-store.ts";
import { visitGrowth } from "../../wire/record-codec.ts";
import { isWithinReach, openDeletion } from "../deletions/open-deletion.ts";
import { type EventPlace, eventRows } from "../history/history.ts";
import { tally } from "./find-keys.ts";
import { currentRevision, listRecords } from "./query.ts";

/** Reading so many bytes of events costs about as much as counting a key. */
const STEP_BYTES_PER_KEY = 400;

export interface CountQuery {
  readonly range: KeyRange;
  readonly revision: number;
  /** The parts of the range that must be scanned, in order. */
  readonly gaps: readonly KeyRange[];
  /** The number of the other keys at `knownRevision`, which is not before `revision`. */
  readonly known: number;
  readonly knownRevision: number;
  /** How many more keys the range had then than at `revision`. Undefined if the events must tell. */
  readonly growth: number | undefined;
  /** The size of a segment, and about the number of keys or events that a step looks at. */
  readonly stepKeys: number;
}

export interface CountedRange extends KeyRange {
  readonly count: number;
  readonly revision: number;
}

export interface Counted {
  readonly count: number;
  /** What the scans have found, in order. */
  readonly segments: readonly CountedRange[];
}

/** The state may change between the steps. Check `revisionProblem` before each one. */
export function* countKeys(state: StateReader, query: CountQuery): Steps<Counted> {
  const { gaps, growth, knownRevision, range, stepKeys: limit } = query;
  const segments: CountedRange[] = [];
  let count = query.known;
  if (meetsDeletion(state, range)) return { count: yield* countListed(state, query), segments };
  for (const gap of gaps) {
    for (let from: Uint8Array | undefined = gap.from; from && isBefore(from, gap.to);) {
      if (segments.length > 0) yield 1;
      if (meetsDeletion(state, range)) return { count: yield* countListed(state, query), segments };
      const bounds = dataBounds(from, gap.to);
      const found = tally(state, { from: bounds.from, to: bounds.to, limit });
      const to = found.count === limit ? keyAfter(userKey(found.last as Uint8Array)) : gap.to;
      segments.push({ from, to, count: found.count, revision: currentRevision(state) });
      count += found.count;
      from = to;
    }
  }
  const since = growth === undefined ? query.revision : knownRevision;
  // Reading the events of a revision costs a third of listing a key as it was.
  const revisions = (segments.at(-1)?.revision ?? knownRevision) - since;
  if (revisions > 3 * count + limit) return { count: yield* countListed(state, query), segments };
  count -= (growth ?? 0) + (yield* growthSince(state, since, query, segments));
  return { count, segments };
}

/** The events of an open deletion are incomplete, so they can't correct a count. */
function meetsDeletion(state: StateReader, range: KeyRange): boolean {
  const deletion = openDeletion(state);
  return deletion !== undefined && isWithinReach(deletion, range);
}

/** How many more keys the known parts and the segments had when they were counted than at `since`. */
function* growthSince(
  state: StateReader,
  since: number,
  { gaps, knownRevision, range, stepKeys }: CountQuery,
  segments: readonly CountedRange[],
): Steps<number> {
  let place = { revision: since + 1, part: 0 };
  let growth = 0;
  function* readUntil(last: number, counts: (key: Uint8Array) => boolean): Steps<void> {
    while (place.revision <= last) {
      yield 1;
      place = readGrowth(state, place, last, stepKeys, (key, by) => {
        if (counts(key)) growth += by;
      });
    }
  }
  const isInGap = (key: Uint8Array): boolean => {
    const gap = gaps[partitionPoint(gaps, ({ to }) => !isBefore(key, to))];
    return gap !== undefined && isInside(gap, key);
  };
  yield* readUntil(knownRevision, (key) => isInside(range, key));
  // The events up to the revision of a segment concern that segment, and all later ones.
  for (const { from, revision } of segments)
    yield* readUntil(revision, (key) => !isBefore(key, from) && isInGap(key));
  return growth;
}

/** Tells of the creations and deletions of one step, up to revision `last`. Returns where to go on. */
function readGrowth(
  state: StateReader,
  from: EventPlace,
  last: number,
  stepKeys: number,
  changed: (key: Uint8Array, by: number) => void,
): EventPlace {
  let bytesLeft = stepKeys * STEP_BYTES_PER_KEY;
  const end = Math.min(last + 1, from.revision + 2 * stepKeys);
  const window = { from: eventsKey(from.revision, from.part), to: eventsKey(end, 0) };
  const values = state.scanValues?.(window, bytesLeft) ?? [];
  for (const value of values) visitGrowth(value, changed);
  if (values.length > 0) return { revision: end, part: 0 };
  for (const { key, value } of eventRows(state, from, last)) {
    if (bytesLeft <= 0) return parseEventsKey(key);
    visitGrowth(value, changed);
    bytesLeft -= heldBytes(key, value);
  }
  return { revision: last + 1, part: 0 };
}

function* countListed(state: StateReader, query: CountQuery): Steps<number> {
  const { range, revision, stepKeys: limit } = query;
  let count = 0;
  for (let from: Uint8Array | undefined = range.from; from !== undefined;) {
    yield 1;
    const page = listRecords(state, { from, to: range.to, limit, revision, keysOnly: true });
    count += page.entries.length;
    from = page.next;
  }
  return count;
}

/** Undefined is the end of the key space. */
function isBefore(key: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || compareBytes(key, end) < 0;
}
