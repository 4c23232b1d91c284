/** Reads what a watch is told next. Watches of one feed that stand at the same position get the same batch. */
import {
  type EventIndex,
  type EventPlace,
  readCounters,
  type StateReader,
  THRESHOLDS,
} from "@caucus/kv";
import type { RevisionMessage, WatchEvent } from "../api/key-watch.ts";
import { type CachedPart, EventCache, type WantedEvent } from "./event-cache.ts";
import type { Feed } from "./feed.ts";
import { FIRST_STRIDE, type OpenWatch } from "./open-watch.ts";
import { type Batch, beginOf, type EventPosition, eventBytes, isWanted } from "./watch-events.ts";

/** One step looks at so many parts at most. */
const PARTS_MAX = 256;
/** A batch ends with the revision for which it has read so many records, in about a millisecond. */
const READS_MAX = 96;
/** A watch that wants fewer than one in so many revisions looks them up in the index. */
const SPARSE_SHARE = 4;

/** The wanted events before `next`. */
interface Found {
  readonly wanted: readonly WantedEvent[];
  readonly next: EventPlace;
  readonly stride: number;
}

/** It serves until the next compaction, which changes what an event has of its previous record. */
export class BatchReader {
  readonly cache: EventCache;
  readonly compactedRevision: number;
  readonly #state: StateReader;
  readonly #index: () => EventIndex;

  constructor(state: StateReader, compactedRevision: number, index: () => EventIndex) {
    this.cache = new EventCache(state);
    this.compactedRevision = compactedRevision;
    this.#state = state;
    this.#index = index;
  }

  /**
   * Reads from the watch's position on, up to revision `last` at most. Only a large revision takes
   * more than one step. Returns undefined if the position is compacted.
   */
  *read(watch: OpenWatch, last: number): Generator<void, Batch | undefined> {
    const { feed, next: from } = watch;
    if (from.revision < this.compactedRevision) return undefined;
    const name = batchName(feed, from);
    const known = this.cache.batch(name);
    const isNear = feed.covers(from);
    // A recent batch is made anew if it can be longer now, or the watch would never catch up.
    if (known && (known.isCut || !isNear || feed.skip(known.next, last).revision > last))
      return known;
    const batch = yield* this.#make(watch, last);
    if (batch && (batch.isCut || !isNear || feed.watches > 1)) this.cache.keepBatch(name, batch);
    return batch;
  }

  /** Drops the batch that began at `from`, and the revisions in it, as far as the watch has passed them. */
  forget({ feed, next }: OpenWatch, from: EventPosition, batch: Batch): void {
    if (next === batch.next) this.cache.forget(batchName(feed, from));
    for (const { revision } of batch.messages)
      if (revision < next.revision) this.cache.forget(revision);
  }

  *#make(watch: OpenWatch, last: number): Generator<void, Batch | undefined> {
    const { feed, next: from } = watch;
    const draft = new Draft(this.cache, feed, from);
    for (let [position, stride] = [from, watch.stride]; ; ) {
      const found = this.#find(feed, position, last, stride);
      const events = this.cache.complete(found.wanted, feed.query);
      stride = found.stride;
      for (const wanted of found.wanted) {
        const next = draft.add(wanted, events);
        if (next !== undefined) return draft.batch(next, true, stride);
      }
      position = { revision: found.next.revision, part: found.next.part, place: 0 };
      const next = draft.reach(position);
      if (next !== undefined) return draft.batch(next, next.revision <= last, stride);
      yield;
      if (from.revision < readCounters(this.#state).history.compactedRevision) return undefined;
    }
  }

  #find(feed: Feed, from: EventPosition, last: number, stride: number): Found {
    const { nearRevisionsMax, watch } = THRESHOLDS;
    const isFar = last - from.revision > nearRevisionsMax || from.part > 1;
    const listed = feed.covers(from)
      ? feed.find(from, last, PARTS_MAX)
      : isFar && stride === 0
        ? this.#index().find(feed.query.range, from, last, PARTS_MAX)
        : undefined;
    const limit = listed !== undefined || !isFar ? PARTS_MAX : stride;
    const parts = listed
      ? this.cache.partsAt(listed.places)
      : this.cache.partsFrom(from, limit + 1);
    const wanted: WantedEvent[] = [];
    let next = listed?.next ?? beginOf(last + 1);
    let [seenParts, seenEvents, wantedParts] = [0, 0, 0];
    for (const part of parts) {
      if (part.revision > last) break;
      if (seenParts >= limit || seenEvents >= watch.stepEventsMax) {
        next = part;
        break;
      }
      const { length } = wanted;
      const first = part.revision === from.revision && part.part === from.part ? from.place : 0;
      for (const [place, event] of part.events.entries())
        if (place >= first && isWanted(feed.query, event)) wanted.push({ part, place });
      if (wanted.length > length) wantedParts++;
      seenParts++;
      seenEvents += part.events.length;
    }
    const isSparse =
      wantedParts * SPARSE_SHARE < Math.max(seenParts, next.revision - from.revision);
    const longer = Math.min(Math.max(FIRST_STRIDE, 8 * stride), PARTS_MAX);
    return { wanted, next, stride: isSparse ? 0 : longer };
  }
}

function batchName(feed: Feed, { part, place, revision }: EventPosition): string {
  return `${revision} ${part} ${place} ${feed.name}`;
}

/** A batch that is being made. Its methods return where the batch ends, or undefined if it goes on. */
class Draft {
  readonly #cache: EventCache;
  readonly #feed: Feed;
  readonly #readsMax: number;
  readonly #isWithinRevision: boolean;
  readonly #messages: RevisionMessage[] = [];
  #bytes = 0;
  /** The events of the revision that is not complete yet, and the part of the first. */
  #open: { readonly first: CachedPart; readonly events: WatchEvent[]; bytes: number } | undefined;

  constructor(cache: EventCache, feed: Feed, from: EventPosition) {
    this.#cache = cache;
    this.#feed = feed;
    this.#readsMax = cache.reads + READS_MAX;
    this.#isWithinRevision = from.part > 0 || from.place > 0;
  }

  /** Takes the event from `events`, unless the batch ends before its revision. */
  add({ part, place }: WantedEvent, events: Iterator<WatchEvent>): EventPosition | undefined {
    const { revision } = part;
    const { batchBytesMax, messageBytesMax } = THRESHOLDS.watch;
    if (this.#closeBefore(revision)) {
      const isFull = this.#bytes >= batchBytesMax || this.#cache.reads >= this.#readsMax;
      if (isFull || this.#isWithinRevision) return beginOf(revision);
    }
    const event = events.next().value as WatchEvent;
    const bytes = eventBytes(event);
    this.#open ??= { first: part, events: [], bytes: 0 };
    const open = this.#open;
    if (open.events.length > 0 && open.bytes + bytes > messageBytesMax) {
      if (this.#messages.length > 0) return beginOf(revision);
      this.#messages.push({ kind: "events", revision, events: open.events, isLast: false });
      this.#bytes = open.bytes;
      return { revision, part: part.part, place };
    }
    open.events.push(event);
    open.bytes += bytes;
    return undefined;
  }

  /** Call this when all events before `position` have been added. */
  reach(position: EventPosition): EventPosition | undefined {
    this.#closeBefore(position.revision);
    if (this.#open === undefined) return position;
    return this.#messages.length > 0 ? beginOf(position.revision) : undefined;
  }

  batch(next: EventPosition, isCut: boolean, stride: number): Batch {
    return { messages: this.#messages, bytes: this.#bytes, next, isCut, stride };
  }

  #closeBefore(revision: number): boolean {
    const open = this.#open;
    if (open === undefined || open.first.revision === revision) return false;
    this.#messages.push(this.#cache.message(open.first, open.events, this.#feed.query));
    this.#bytes += open.bytes;
    this.#open = undefined;
    return true;
  }
}
