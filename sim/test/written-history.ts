import assert from "node:assert/strict";
import type { WatchEventBody } from "@caucus/cli/testing";

/** An operation of `/api/txn`. */
export type Change =
  | { readonly op: "put"; readonly key: string; readonly value: string }
  | { readonly op: "delete"; readonly key: string }
  | { readonly op: "delete"; readonly prefix: string };

type WrittenRecord = WatchEventBody["record"];

/**
 * The events that each revision must have. They follow from what clients have written and from the
 * revisions in their answers, so no watch is compared with another one. There must be no other writes.
 */
export class WrittenHistory {
  /** The revisions at which the history was compacted, or is about to be. */
  readonly compactions: Set<number> = new Set();
  readonly #events = new Map<number, readonly WatchEventBody[]>();
  readonly #records = new Map<string, WrittenRecord>();
  /** Writes that were answered before an earlier one. */
  readonly #early = new Map<number, readonly Change[]>();
  #known: number;

  /** `revision` is that of the store before the first write. */
  constructor(revision: number) {
    this.#known = revision;
  }

  /** All events up to this revision are known. */
  get known(): number {
    return this.#known;
  }

  /** The latest revision that was acknowledged. */
  get latest(): number {
    return Math.max(this.#known, ...this.#early.keys());
  }

  eventsOf(revision: number): readonly WatchEventBody[] {
    return this.#events.get(revision) ?? assert.fail(`nobody has written revision ${revision}`);
  }

  acknowledge(revision: number, changes: readonly Change[]): void {
    assert.ok(revision > this.#known && !this.#early.has(revision), `two writes at ${revision}`);
    this.#early.set(revision, changes);
    for (;;) {
      const next = this.#early.get(this.#known + 1);
      if (next === undefined) return;
      this.#early.delete(++this.#known);
      const events = next.flatMap((change) => this.#apply(change));
      this.#events.set(this.#known, events);
    }
  }

  #apply(change: Change): readonly WatchEventBody[] {
    if (change.op === "put") return [this.#put(change.key, change.value)];
    const keys =
      "key" in change
        ? [change.key].filter((key) => this.#records.has(key))
        : [...this.#records.keys()].filter((key) => key.startsWith(change.prefix));
    return keys.sort((a, b) => (a < b ? -1 : 1)).map((key) => this.#replace(key, null));
  }

  #put(key: string, value: string): WatchEventBody {
    const previous = this.#records.get(key);
    return this.#replace(key, {
      value,
      encoding: "utf-8",
      create_revision: previous?.create_revision ?? this.#known,
      mod_revision: this.#known,
      version: (previous?.version ?? 0) + 1,
      lease: "0",
    });
  }

  #replace(key: string, record: WrittenRecord): WatchEventBody {
    const previous = this.#records.get(key) ?? null;
    if (record === null) this.#records.delete(key);
    else this.#records.set(key, record);
    const type = record === null ? "delete" : "put";
    return { type, key, key_encoding: "utf-8", record, previous };
  }
}
