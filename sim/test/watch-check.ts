import assert from "node:assert/strict";
import { assertNever } from "@caucus/base";
import type { WatchEventBody } from "@caucus/cli/testing";
import type { WrittenHistory } from "./written-history.ts";

/** Parameters of `/api/watch`. */
export interface WatchFilter {
  readonly prefix?: string;
  readonly only?: "puts" | "deletes";
  readonly prev_kv?: "true";
}

/** What a watch was told. The `revision` of `compacted` is the oldest one that is kept. */
export type Told =
  | { readonly kind: "events"; readonly revision: number; readonly events: WatchEventBody[] }
  | { readonly kind: "mark" | "compacted"; readonly revision: number };

/**
 * N75, N76, N77: compares what one watch is told with what was written. It must get exactly the events
 * that pass its filter, and may leave out revisions only if it is told that they are compacted.
 */
export class WatchCheck {
  /** What has been checked. `skipped` counts revisions, the others messages or events. */
  readonly counts = { events: 0, several: 0, previous: 0, marks: 0, compacted: 0, skipped: 0 };
  readonly #history: WrittenHistory;
  readonly #filter: WatchFilter;
  #next: number;

  /** `from` is the first revision to expect. */
  constructor(history: WrittenHistory, filter: WatchFilter, from: number) {
    this.#history = history;
    this.#filter = filter;
    this.#next = from;
  }

  /** The history must know the revision of `told`. */
  take(told: Told): void {
    const { kind, revision } = told;
    const what = `${kind} ${revision} for ${JSON.stringify(this.#filter)} at ${this.#next}`;
    switch (kind) {
      case "events":
        assert.ok(revision >= this.#next, `${what}: repeated, out of order, or after its mark`);
        this.#passTo(revision, `${what}: events are missing`);
        this.#compare(revision, told.events);
        this.#next++;
        break;
      case "mark":
        this.#passTo(revision + 1, `${what}: too early`);
        this.counts.marks++;
        break;
      case "compacted":
        assert.ok(this.#history.compactions.has(revision), `${what}: nobody has compacted there`);
        assert.ok(revision > this.#next, `${what}: its events are still kept`);
        this.counts.compacted++;
        this.counts.skipped += revision - this.#next;
        this.#next = revision;
        break;
      default:
        assertNever(kind);
    }
  }

  /** Passes over revisions that must have nothing for this watch. */
  #passTo(revision: number, complaint: string): void {
    for (; this.#next < revision; this.#next++) {
      assert.equal(this.#wanted(this.#next).length, 0, complaint);
    }
  }

  #compare(revision: number, events: readonly WatchEventBody[]): void {
    // What the oldest revision has replaced is no longer kept.
    const canLackPrevious = this.#history.compactions.has(revision);
    const wanted = this.#wanted(revision).map((event, place) => {
      if (this.#filter.prev_kv === undefined) return { ...event, previous: null };
      const isGone = canLackPrevious && event.previous !== null && events[place]?.previous === null;
      return isGone ? { ...event, previous: null, previous_compacted: true } : event;
    });
    assert.deepEqual({ revision, events }, { revision, events: wanted });
    assert.notEqual(events.length, 0, `revision ${revision} came without events`);
    this.counts.events += events.length;
    this.counts.previous += events.filter(({ previous }) => previous !== null).length;
    if (events.length > 1) this.counts.several++;
  }

  #wanted(revision: number): readonly WatchEventBody[] {
    const { only, prefix = "" } = this.#filter;
    return this.#history
      .eventsOf(revision)
      .filter(({ key, type }) => key.startsWith(prefix) && [undefined, `${type}s`].includes(only));
  }
}
