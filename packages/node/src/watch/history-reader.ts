/** Reads the history for one watch that is behind, from its own position on. */
import {
  type EventIndex,
  type FoundEvents,
  type RevisionEvents,
  readCounters,
  readEvents,
  recordsOf,
  type StateReader,
  THRESHOLDS,
} from "@caucus/kv";
import type { WatchEvent } from "../api/key-watch.ts";
import { beginOf, type EventPosition, type OpenWatch } from "./open-watch.ts";
import { eventBytes, isWanted, MESSAGE_BYTES_MAX, watchEventOf } from "./watch-events.ts";

/**
 * Number of parts of revisions that are read at once. Each has up to a thousand events. A turn begins
 * with few, because one large message fills the sink, and the rest would be read again.
 */
const PARTS_MIN = 2;
const PARTS_MAX = 32;

/** A step ends with the part that brings it to this many events. */
const STEP_EVENTS_MAX = 250;

/** After this many steps, it is the next watch's turn. */
const STEPS_MAX = 8;

/** A watch that wants fewer than one in so many parts looks them up in the index. */
export const SPARSE_SHARE = 4;

/**
 * Why the reader has stopped. `reached`: the watch has been told everything up to the given
 * revision. `interrupted`: others are waiting too. `full`: the sink wants no more for now.
 * `loading`: a reader thread is at work for it.
 */
export type ReadOutcome =
  | { readonly kind: "reached" | "interrupted" | "full" | "loading" }
  | { readonly kind: "compacted"; readonly oldest: number };

export class HistoryReader {
  readonly #state: StateReader;
  readonly #nowMs: () => number;
  readonly #watch: OpenWatch;
  /** Events of one revision that have not been told yet, and the position of the first one. */
  #events: WatchEvent[] = [];
  #bytes = 0;
  #begin: EventPosition;
  readonly #index: () => EventIndex;
  /** The parts that were read in sequence, and how many of them had events for the watch. */
  #plainParts = 0;
  #wantedParts = 0;
  /** Whether the index has taken over, for the rest of this turn. */
  #isSparse = false;

  constructor(state: StateReader, watch: OpenWatch, nowMs: () => number, index: () => EventIndex) {
    this.#index = index;
    this.#state = state;
    this.#watch = watch;
    this.#nowMs = nowMs;
    this.#begin = watch.next;
  }

  /**
   * Tells the watch its events up to the revision that `upTo` returns, in small steps. Stops only
   * between two messages, so nobody holds events for a watch whose turn is over.
   */
  *read(upTo: () => number): Generator<void, ReadOutcome> {
    const watch = this.#watch;
    for (let steps = 1; ; steps++) {
      let outcome = this.#compacted();
      if (outcome !== undefined) return outcome;
      const end = upTo();
      if (watch.next.revision > end) return { kind: "reached" };
      const limit = Math.min(PARTS_MIN ** steps, PARTS_MAX);
      const { next, parts } = this.#find(end, limit);
      let events = 0;
      for (const part of parts) {
        if (events >= STEP_EVENTS_MAX) {
          yield;
          events = 0;
          outcome = this.#compacted();
          if (outcome !== undefined) return outcome;
        }
        if (!this.#readPart(part)) return { kind: "full" };
        events += part.events.length;
      }
      if (next.revision > this.#begin.revision && !this.#finishRevision()) return { kind: "full" };
      watch.next = { revision: next.revision, part: next.part, place: 0 };
      if (next.revision > end) return { kind: "reached" };
      if (steps >= STEPS_MAX && this.#events.length === 0) return { kind: "interrupted" };
      yield;
    }
  }

  /** A watch that wants much of the history, or is nearly through, is fastest reading all of it. */
  #find(end: number, limit: number): FoundEvents {
    const { next, query } = this.#watch;
    const isFar = end - next.revision > THRESHOLDS.nearRevisionsMax || next.part > 1;
    if (isFar && this.#wantedParts * SPARSE_SHARE < this.#plainParts) {
      this.#isSparse = true;
      return this.#index().find(query.range, next, end, limit);
    }
    const parts = readEvents(this.#state, next, limit).filter(({ revision }) => revision <= end);
    const full = parts[limit - 1];
    this.#plainParts += parts.length;
    return {
      parts,
      next: full ? { revision: full.revision, part: full.part + 1 } : beginOf(end + 1),
    };
  }

  /** The state may change between any two steps. */
  #compacted(): ReadOutcome | undefined {
    const oldest = readCounters(this.#state).history.compactedRevision;
    return this.#watch.next.revision < oldest ? { kind: "compacted", oldest } : undefined;
  }

  /** Returns whether the watch can take more. */
  #readPart(part: RevisionEvents): boolean {
    const { query, next } = this.#watch;
    const { events, revision } = part;
    if (this.#begin.revision < revision && !this.#finishRevision()) return false;
    const isSamePart = next.revision === revision && next.part === part.part;
    let place = isSamePart ? next.place : 0;
    const wanted = events.slice(place).filter((event) => isWanted(query, event));
    if (wanted.length > 0 && !this.#isSparse) this.#wantedParts++;
    for (const records of recordsOf(this.#state, wanted, revision, query.previous)) {
      place = events.indexOf(records.event, place);
      const complete = watchEventOf(records, query.previous);
      const bytes = eventBytes(complete);
      const position = { revision, part: part.part, place };
      if (this.#events.length > 0 && this.#bytes + bytes > MESSAGE_BYTES_MAX) {
        if (!this.#tell(false, position)) return false;
      }
      if (this.#events.length === 0) this.#begin = position;
      this.#events.push(complete);
      this.#bytes += bytes;
    }
    this.#watch.next = { revision, part: part.part + 1, place: 0 };
    return true;
  }

  #finishRevision(): boolean {
    return this.#events.length === 0 || this.#tell(true, beginOf(this.#begin.revision + 1));
  }

  /** `after`: where the watch goes on once it has taken the message. */
  #tell(isLast: boolean, after: EventPosition): boolean {
    const events = this.#events;
    const { revision } = this.#begin;
    const message = { kind: "events", revision, events, isLast } as const;
    const state = this.#watch.tell(message, this.#nowMs());
    this.#watch.replayedBytes = this.#isSparse ? 0 : this.#watch.replayedBytes + this.#bytes;
    this.#events = [];
    this.#bytes = 0;
    if (state === "ready") return true;
    this.#watch.next = state === "full" ? after : this.#begin;
    return false;
  }
}
