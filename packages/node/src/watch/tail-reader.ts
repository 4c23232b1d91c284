/**
 * Follows the latest revisions once for all watches. It tells them nothing: it notes in each feed
 * where its events are, and wakes the feeds that have some. The others cost nothing.
 */

import {
  commonPart,
  type EventPlace,
  eventsFrom,
  type KeyRange,
  type OpenDeletion,
  type RevisionEvents,
  readCounters,
  STATE_LEVEL,
  type StateCounters,
  type StateReader,
  THRESHOLDS,
} from "@caucus/kv";
import { Feed, nameOf } from "./feed.ts";
import { RangeIndex } from "./range-index.ts";
import { isWanted, type WatchQuery } from "./watch-events.ts";

export interface TailReaderParts {
  readonly state: StateReader;
  /** Called with each part that a feed wants. */
  readonly found: (part: RevisionEvents) => void;
  /** Called just before the watches of these feeds may read further. */
  readonly wake: (feeds: ReadonlySet<Feed>) => void;
}

/** N355: a deletion in slices. Its parts are read as they are written, beside those of later revisions. */
interface Followed {
  readonly revision: number;
  part: number;
  /** The keys whose events may not have been noted yet. */
  rest: KeyRange;
  readonly touched: Set<Feed>;
}

export class TailReader {
  readonly #parts: TailReaderParts;
  readonly #feeds = new Map<string, Feed>();
  readonly #index = new RangeIndex<Feed>();
  /** The feeds to wake at the end of the revision that is being read. */
  readonly #touched = new Set<Feed>();
  #next: EventPlace = { revision: 1, part: 0 };
  #deletion: Followed | undefined;

  constructor(parts: TailReaderParts) {
    this.#parts = parts;
  }

  /** The events up to this revision have been noted, except for those of {@link barrierOf}. */
  get passed(): number {
    return this.#next.revision - 1;
  }

  /** The revision of a deletion that may have further events for the query. */
  barrierOf({ deletes, range }: WatchQuery): number | undefined {
    const deletion = this.#deletion;
    return deletes && deletion && commonPart(deletion.rest, range) ? deletion.revision : undefined;
  }

  /** Whether it has read all that the state has of the revisions up to this one. */
  hasRead(revision: number): boolean {
    const followed = this.#deletion?.revision;
    const isOver = followed !== readCounters(this.#parts.state).deletion?.revision;
    return this.passed >= revision && !(isOver && followed !== undefined && followed <= revision);
  }

  /** The feeds whose range has the key. */
  feedsOf(key: Uint8Array): readonly Feed[] {
    return this.#index.find(key);
  }

  /** Counts one more watch of the query. */
  join(query: WatchQuery): Feed {
    if (this.#feeds.size === 0) this.#skipAll(readCounters(this.#parts.state));
    const name = nameOf(query);
    let feed = this.#feeds.get(name);
    if (feed === undefined) {
      const { part, revision } = this.#next;
      feed = new Feed(name, query, part === 0 ? revision : revision + 1);
      if (part > 0) this.#touched.add(feed);
      this.#feeds.set(name, feed);
      this.#index.add(query.range, feed);
    }
    feed.count(1);
    return feed;
  }

  leave(feed: Feed): void {
    feed.count(-1);
    if (feed.watches > 0) return;
    this.#feeds.delete(feed.name);
    this.#index.remove(feed.query.range, feed);
    this.#touched.delete(feed);
  }

  /** Reads a little. Returns whether there may be more. */
  step(): boolean {
    const counters = readCounters(this.#parts.state);
    const first = this.#deletion?.revision ?? this.#next.revision;
    // The history has only just begun, or a snapshot has replaced it.
    if (this.passed === 0 || first < counters.history.compactedRevision) {
      this.#skipAll(counters);
      return false;
    }
    const isDeleting = this.#deletion !== undefined && this.#follow(this.#deletion, counters);
    return this.#readOn(counters) || isDeleting;
  }

  /** Each watch then finds out by itself what it has missed, and whether that is still kept. */
  #skipAll({ deletion, level, revision }: StateCounters): void {
    if (level < STATE_LEVEL.history) return;
    for (const feed of this.#feeds.values()) {
      this.#touched.add(feed);
      feed.forgetBefore(revision + 1);
    }
    this.#passTo(revision);
    this.#deletion = deletion && followed(deletion, deletion.part, deletion.rest.from);
  }

  #readOn({ deletion, revision: latest }: StateCounters): boolean {
    if (this.#next.revision > latest) return false;
    let events = 0;
    for (const part of eventsFrom(this.#parts.state, this.#next)) {
      if (part.revision > this.#next.revision) this.#passTo(part.revision - 1);
      if (part.revision === deletion?.revision) {
        if (this.#deletion !== undefined) return true;
        this.#passTo(part.revision);
        this.#deletion = followed(deletion, 0, deletion.from);
        return true;
      }
      this.#note(part, this.#touched);
      this.#next = { revision: part.revision, part: part.part + 1 };
      events += part.events.length;
      if (events >= THRESHOLDS.watch.stepEventsMax) return true;
    }
    this.#passTo(latest);
    return false;
  }

  /** Returns whether the state has further parts of the deletion. */
  #follow(deletion: Followed, counters: StateCounters): boolean {
    const open = counters.deletion?.revision === deletion.revision ? counters.deletion : undefined;
    if (open?.part === deletion.part) return false;
    let events = 0;
    for (const part of eventsFrom(this.#parts.state, deletion)) {
      if (part.revision > deletion.revision) break;
      this.#note(part, deletion.touched);
      deletion.part = part.part + 1;
      events += part.events.length;
      if (deletion.part === open?.part) break;
      if (events >= THRESHOLDS.watch.stepEventsMax) return true;
    }
    this.#wakeAll(deletion.touched);
    if (open === undefined) this.#deletion = undefined;
    else deletion.rest = open.rest;
    return false;
  }

  #note(part: RevisionEvents, touched: Set<Feed>): void {
    const feeds = new Set<Feed>();
    for (const event of part.events) {
      for (const feed of this.feedsOf(event.key))
        if (!feeds.has(feed) && isWanted(feed.query, event)) feeds.add(feed);
    }
    if (feeds.size === 0) return;
    this.#parts.found(part);
    const place = { revision: part.revision, part: part.part };
    for (const feed of feeds) {
      feed.note(place);
      touched.add(feed);
    }
  }

  #passTo(revision: number): void {
    this.#wakeAll(this.#touched);
    this.#next = { revision: revision + 1, part: 0 };
  }

  #wakeAll(feeds: Set<Feed>): void {
    if (feeds.size === 0) return;
    this.#parts.wake(feeds);
    feeds.clear();
  }
}

function followed({ rest, revision }: OpenDeletion, part: number, from: Uint8Array): Followed {
  return { revision, part, rest: { from, to: rest.to }, touched: new Set() };
}
