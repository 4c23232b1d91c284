/**
 * K126: counts the keys of a range without visiting them again. A count remembers how many keys it has
 * met in each segment, and the next one brings those numbers up to date from the events in between. So
 * neither a start nor a write does anything for it (docs/design/state.md).
 */

import type { Steps } from "@caucus/base";
import { dataBounds, eventsKey, parseEventsKey, userKey } from "../../model/key-layout.ts";
import { compareBytes, isInside, type KeyRange, keyAfter } from "../../model/key-range.ts";
import {
  heldBytes,
  type StateRange,
  type StateReader,
  type Tally,
} from "../../model/state-store.ts";
import { visitGrowth } from "../../wire/record-codec.ts";
import { isWithinReach, openDeletion } from "../deletions/open-deletion.ts";
import { type EventPlace, eventRows, revisionProblem } from "../history/history.ts";
import { KeySegments } from "./key-segments.ts";
import { currentRevision, listRecords } from "./query.ts";

/** Records that were written below state level 3 have up to 1 MiB, so scans read few at once. */
const SCAN_ROWS = 64;
/** Reading so many bytes of events costs about as much as counting a key. */
const STEP_BYTES_PER_KEY = 400;

/** The keys from `from` up to the next of these were counted as they were at `revision`. */
interface CountedPart {
  readonly from: Uint8Array;
  readonly revision: number;
}

export class KeyCounts {
  readonly #state: StateReader;
  readonly #stepKeys: number;
  #segments = new KeySegments();
  /** The segments include all events before this place. */
  #followed: EventPlace = { revision: 0, part: 0 };
  /** The revision of the last deletion that a count has found open. */
  #deletion = 0;

  /**
   * `state` may change in any way that continues its history. `stepKeys` is the size of a new segment,
   * and about the number of keys or events that a step looks at.
   */
  constructor(state: StateReader, stepKeys = 512) {
    this.#state = state;
    this.#stepKeys = stepKeys;
  }

  /** The state may change between the steps. Check `revisionProblem` before each one. */
  *count(range: KeyRange, revision: number): Steps<number> {
    const parts: CountedPart[] = [];
    let count = 0;
    for (let from: Uint8Array | undefined = range.from; from !== undefined; ) {
      const now = currentRevision(this.#state);
      const deletion = openDeletion(this.#state);
      // Its events are incomplete, so they can't correct a count.
      if (deletion && isWithinReach(deletion, range)) return yield* this.#list(range, revision);
      if (parts.at(-1)?.revision !== now) parts.push({ from, revision: now });
      const step = this.#countFrom(from, range.to, this.#follow(now, deletion?.revision));
      count += step.count;
      from = step.next;
      if (from !== undefined) yield 1;
    }
    // Reading the events of a revision costs a third of listing a key as it was.
    const revisions = (parts.at(-1) as CountedPart).revision - revision;
    if (revisions > 3 * count + this.#stepKeys) return yield* this.#list(range, revision);
    return count - (yield* this.#growthSince(revision, parts, range.to));
  }

  /** Adds up known segments, and then scans once. */
  #countFrom(
    start: Uint8Array,
    end: Uint8Array | undefined,
    areSegmentsCurrent: boolean,
  ): { readonly count: number; readonly next: Uint8Array | undefined } {
    let count = 0;
    let from: Uint8Array | undefined = start;
    while (from !== undefined && isBefore(from, end)) {
      const segment = this.#segments.around(from);
      const endsInside = !isBefore(end, segment.to);
      const isWhole = endsInside && compareBytes(segment.from, from) === 0;
      if (isWhole && areSegmentsCurrent && segment.count !== undefined) {
        count += segment.count;
        from = segment.to;
        continue;
      }
      const limit = this.#stepKeys;
      const to = endsInside ? segment.to : end;
      const bounds = dataBounds(from, to);
      const found = tally(this.#state, { from: bounds.from, to: bounds.to, limit });
      const isFull = found.count === limit;
      const next = isFull ? keyAfter(userKey(found.last as Uint8Array)) : to;
      // The ends of a range become borders too, because most ranges are counted again.
      if (areSegmentsCurrent) this.#segments.set({ from, to: next }, found.count);
      return { count: count + found.count, next: isBefore(next, end) ? next : undefined };
    }
    return { count, next: undefined };
  }

  /** Takes the segments one step towards the latest revision, and says whether they have reached it. */
  #follow(now: number, deletion: number = this.#deletion): boolean {
    const behind = now + 1 - this.#followed.revision;
    if (behind === 0) return true;
    // The segments would miss the later slices of an open deletion, so none of its range may remain.
    const isLost =
      deletion !== this.#deletion ||
      revisionProblem(this.#state, this.#followed.revision - 1) !== undefined;
    this.#deletion = deletion;
    // From far behind, scanning anew is faster than reading all events.
    if (isLost || (behind > this.#stepKeys && 2 * behind > this.#segments.counted)) {
      this.#segments = new KeySegments();
      this.#followed = { revision: now + 1, part: 0 };
      return true;
    }
    // If a read throws, the segments have only some of these events, and must not be used again.
    const segments = this.#segments;
    this.#segments = new KeySegments();
    this.#followed = this.#readGrowth(this.#followed, now, (key, by) => segments.change(key, by));
    this.#segments = segments;
    return this.#followed.revision > now;
  }

  /** How many more keys the parts had when they were counted than at `since`. */
  *#growthSince(since: number, parts: readonly CountedPart[], to: KeyRange["to"]): Steps<number> {
    let place = { revision: since + 1, part: 0 };
    let growth = 0;
    // The events up to the revision of a part concern that part, and all later ones.
    for (const { from, revision: last } of parts) {
      const range = { from, to };
      while (place.revision <= last) {
        yield 1;
        place = this.#readGrowth(place, last, (key, by) => {
          if (isInside(range, key)) growth += by;
        });
      }
    }
    return growth;
  }

  /** Tells of the creations and deletions of one step, up to revision `last`. Returns where to go on. */
  #readGrowth(
    from: EventPlace,
    last: number,
    changed: (key: Uint8Array, by: number) => void,
  ): EventPlace {
    let bytesLeft = this.#stepKeys * STEP_BYTES_PER_KEY;
    const end = Math.min(last + 1, from.revision + 2 * this.#stepKeys);
    const window = { from: eventsKey(from.revision, from.part), to: eventsKey(end, 0) };
    const values = this.#state.scanValues?.(window, bytesLeft) ?? [];
    for (const value of values) visitGrowth(value, changed);
    if (values.length > 0) return { revision: end, part: 0 };
    for (const { key, value } of eventRows(this.#state, from, last)) {
      if (bytesLeft <= 0) return parseEventsKey(key);
      visitGrowth(value, changed);
      bytesLeft -= heldBytes(key, value);
    }
    return { revision: last + 1, part: 0 };
  }

  *#list({ from: start, to }: KeyRange, revision: number): Steps<number> {
    const limit = this.#stepKeys;
    let count = 0;
    for (let from: Uint8Array | undefined = start; from !== undefined; ) {
      yield 1;
      const page = listRecords(this.#state, { from, to, limit, revision, keysOnly: true });
      count += page.entries.length;
      from = page.next;
    }
    return count;
  }
}

/** Undefined is the end of the key space. */
function isBefore(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a !== undefined && (b === undefined || compareBytes(a, b) < 0);
}

function tally(state: StateReader, range: StateRange): Tally {
  const quick = state.tally?.(range);
  if (quick !== undefined) return quick;
  let count = 0;
  let last: Uint8Array | undefined;
  for (let isAtEnd = false; !isAtEnd && count < range.limit; ) {
    const limit = Math.min(SCAN_ROWS, range.limit - count);
    const rows = state.scan({ from: last ? keyAfter(last) : range.from, to: range.to, limit });
    count += rows.length;
    last = rows.at(-1)?.key ?? last;
    isAtEnd = rows.length < limit;
  }
  return { count, last };
}
