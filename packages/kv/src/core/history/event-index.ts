/**
 * K138: finds the events of a range without reading those of other keys again and again. A narrow
 * range jumps to its next change by its own records. For any other, the first reader of a stretch of
 * the history leaves its keys in memory for those that follow (docs/design/watches.md).
 */

import { allowanceOf, END_TEXT, latin1, partitionPoint } from "@caucus/base";
import { eventsKey, parseEventsKey } from "../../model/key-layout.ts";
import type { KeyRange } from "../../model/key-range.ts";
import type { StateReader } from "../../model/state-store.ts";
import { type EventIndexLimits, THRESHOLDS } from "../../model/thresholds.ts";
import { openDeletion } from "../deletions/open-deletion.ts";
import { readCounters } from "../state-meta.ts";
import { comparePlaces, EventSegment } from "./event-segment.ts";
import { type EventPlace, eventRows, eventsIn, type RevisionEvents } from "./history.ts";
import { nextChange } from "./next-change.ts";

export interface FoundEvents {
  /** In order. Their parts have all events of the range before `next`, and others too. */
  readonly places: readonly EventPlace[];
  readonly next: EventPlace;
}

/** One call looks into so many segments at most. */
const LOOKS_MAX = 256;

export class EventIndex {
  readonly #state: StateReader;
  readonly #limits: EventIndexLimits;
  /** In the order of the history, and none overlaps another. */
  readonly #segments: EventSegment[] = [];
  /** The same, oldest first. */
  readonly #made: EventSegment[] = [];
  #bytes = 0;

  /** `state` may change in any way that continues its history. */
  constructor(state: StateReader, limits: EventIndexLimits = THRESHOLDS.eventIndex) {
    this.#state = state;
    this.#limits = limits;
  }

  /**
   * Takes a step of a few ms from `from`, which must not be compacted, towards the end of revision
   * `last`. Finds at most `limit` parts. An open deletion up to `last` must have passed the range.
   */
  find(range: KeyRange, from: EventPlace, last: number, limit: number): FoundEvents {
    const end = { revision: last + 1, part: 0 };
    const texts = { from: latin1(range.from), to: range.to ? latin1(range.to) : END_TEXT };
    const places: EventPlace[] = [];
    // No segment may span the parts that an open deletion has yet to write.
    const gap = openDeletion(this.#state);
    let next = from;
    for (let looks = 0; looks < LOOKS_MAX && comparePlaces(next, end) < 0; looks++) {
      if (next.revision === gap?.revision && next.part >= gap.part) {
        next = { revision: gap.revision + 1, part: 0 };
        continue;
      }
      let segment = this.#segments[this.#placeOf(next)];
      if (segment === undefined || comparePlaces(next, segment.from) < 0) {
        if (looks > 0) break;
        const revision = this.#jump(range, from, last);
        if (revision !== undefined) return firstPartOf(revision, last);
        const until = segment?.from ?? end;
        const isCut = gap && comparePlaces(from, gap) < 0 && comparePlaces(gap, until) < 0;
        segment = this.#make(
          from,
          isCut ? { revision: gap.revision, part: gap.part } : until,
          last,
        );
      }
      for (const place of segment.placesOf(texts)) {
        if (comparePlaces(place, from) < 0 || place.revision > last) continue;
        if (places.length === limit) return { places, next: place };
        places.push(place);
      }
      next = segment.to;
    }
    return { places, next: comparePlaces(next, end) < 0 ? next : end };
  }

  /** The next revision of a narrow range, unless it is so near that a segment serves more for less. */
  #jump(range: KeyRange, { part, revision }: EventPlace, last: number): number | undefined {
    const state = this.#state;
    if (part > 0 && state.get(eventsKey(revision, part)) !== undefined) return undefined;
    const first = part > 0 ? revision + 1 : revision;
    if (first <= readCounters(state).history.compactedRevision) return undefined;
    const next = nextChange(state, range, first, this.#limits.narrowRows);
    const far = Math.min(last + 1, first + this.#limits.segmentEvents / 2);
    return next !== undefined && next >= far ? next : undefined;
  }

  #make(from: EventPlace, until: EventPlace, last: number): EventSegment {
    const parts: RevisionEvents[] = [];
    let to = until.revision > last ? { revision: last + 1, part: 0 } : until;
    let events = 0;
    for (const row of eventRows(this.#state, from, last)) {
      const place = parseEventsKey(row.key);
      if (comparePlaces(place, to) >= 0) break;
      if (events >= this.#limits.segmentEvents) {
        to = place;
        break;
      }
      const part = eventsIn(row);
      parts.push(part);
      events += part.events.length;
    }
    const segment = new EventSegment(from, to, parts);
    this.#segments.splice(this.#placeOf(from), 0, segment);
    this.#made.push(segment);
    this.#bytes += segment.bytes;
    this.shrink(readCounters(this.#state).history.compactedRevision);
    return segment;
  }

  /** Drops what is compacted, and the oldest segments beyond its limit. It reads nothing, so a timer may call it. */
  shrink(compactedRevision = 0): void {
    const { bytesMax = allowanceOf("eventIndex") } = this.#limits;
    for (let oldest = this.#made[0]; oldest !== undefined; oldest = this.#made[0]) {
      if (this.#bytes <= bytesMax && oldest.to.revision >= compactedRevision) return;
      this.#made.shift();
      this.#segments.splice(this.#placeOf(oldest.from), 1);
      this.#bytes -= oldest.bytes;
    }
  }

  /** The place of the first segment that ends after `place`. */
  #placeOf(place: EventPlace): number {
    return partitionPoint(this.#segments, ({ to }) => comparePlaces(to, place) <= 0);
  }
}

function firstPartOf(revision: number, upTo: number): FoundEvents {
  if (revision > upTo) return { places: [], next: { revision: upTo + 1, part: 0 } };
  return { places: [{ revision, part: 0 }], next: { revision, part: 1 } };
}
