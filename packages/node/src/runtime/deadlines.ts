import { SLEEP_MS_MAX } from "./alarm.ts";

/** Expires at a set time unless it is dropped first. */
export interface Deadline {
  readonly bucket: number;
  readonly expire: () => void;
}

/** Width of a bucket, in ms. */
const RESOLUTION_MS = 20;

/**
 * All deadlines of one node, driven by its alarm instead of a timer per request. They are kept in
 * buckets of {@link RESOLUTION_MS}, so adding, dropping and advancing cost O(1) each. A deadline
 * never expires early, and is late by at most one bucket.
 */
export class Deadlines {
  readonly #buckets: Map<number, Set<Deadline>> = new Map();
  readonly #advanceBy: (dueMs: number) => void;
  #next: number;

  /** `advanceBy` is told when `advance` must be called. Each call of that tells it anew. */
  constructor(nowMs: number, advanceBy: (dueMs: number) => void = () => {}) {
    this.#advanceBy = advanceBy;
    this.#next = Math.floor(nowMs / RESOLUTION_MS);
  }

  get size(): number {
    let size = 0;
    for (const bucket of this.#buckets.values()) size += bucket.size;
    return size;
  }

  /** Calls `expire` once `deadlineMs` (monotonic) has passed, from inside `advance`. */
  add(deadlineMs: number, expire: () => void): Deadline {
    const bucket = Math.max(Math.ceil(deadlineMs / RESOLUTION_MS), this.#next);
    const deadline: Deadline = { bucket, expire };
    const set = this.#buckets.get(bucket);
    if (set === undefined) {
      this.#buckets.set(bucket, new Set([deadline]));
      this.#askFor(bucket);
    } else set.add(deadline);
    return deadline;
  }

  /** Does nothing if the deadline has already expired. */
  drop(deadline: Deadline): void {
    const set = this.#buckets.get(deadline.bucket);
    if (set === undefined) return;
    set.delete(deadline);
    if (set.size === 0) this.#buckets.delete(deadline.bucket);
  }

  advance(nowMs: number): void {
    const last = Math.floor(nowMs / RESOLUTION_MS);
    while (this.#next <= last) {
      // Increment first: deadlines added by a callback go to a later bucket, so this can't loop
      // forever.
      const number = this.#next++;
      const bucket = this.#buckets.get(number);
      if (bucket === undefined) continue;
      for (const deadline of bucket) deadline.expire();
      this.#buckets.delete(number);
    }
    // The alarm rings again before any later bucket is due.
    for (let number = this.#next; number <= this.#next + SLEEP_MS_MAX / RESOLUTION_MS; number++) {
      if (this.#buckets.has(number)) this.#askFor(number);
    }
  }

  /** Expires all deadlines immediately, because the node is stopping. */
  expireAll(): void {
    const buckets = [...this.#buckets.values()];
    this.#buckets.clear();
    for (const bucket of buckets) for (const deadline of bucket) deadline.expire();
  }

  /** Timers count whole milliseconds, and one that came too early would need another one. */
  #askFor(bucket: number): void {
    this.#advanceBy(bucket * RESOLUTION_MS + 1);
  }
}

/** A longer election timeout says nothing about the network: it keeps a node from campaigning. */
const STRETCHED_MS_MAX = 5_000;

/**
 * A time limit for a few round trips between members. `limitMs` suits a fast network; on a slow
 * one, the operator has raised the election timeout, and the limit follows it.
 */
export function stretchedMs(limitMs: number, electionTimeoutMs: number): number {
  return Math.max(limitMs, Math.min(electionTimeoutMs, STRETCHED_MS_MAX));
}
