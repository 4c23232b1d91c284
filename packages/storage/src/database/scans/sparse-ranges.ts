/**
 * S19: ranges of the state in which few keys lie among many deleted ones. A scan would pass each
 * deleted key: in the overlay until the database has the write, and then among the tombstones of
 * RocksDB. So the keys that are left are remembered, and read one by one. Forgetting a range costs only
 * time. Keys are text, as in the overlay.
 */
import { allowanceOf, lowerBound } from "@caucus/base";

export interface SparseRange {
  readonly from: string;
  readonly to: string;
  /** In order. No other key in [from, to) exists, but some of these may be gone too. */
  readonly keys: string[];
  /** About how long a scan of the range would take. */
  readonly costMs: number;
}

interface KeptRange extends SparseRange {
  bytes: number;
  /** The range with the lowest one is forgotten first. */
  priority: number;
}

/** A part of a range: one that must be scanned or, with `keys`, one that need not be. */
export interface Piece {
  readonly from: string;
  readonly to: string;
  readonly keys: readonly string[] | undefined;
}

const RANGES_MAX = 256;
const RANGE_BYTES_MAX: number = 64 * 1_024;
/** A range that grows has the total checked this often. */
const SHRINK_EVERY_KEYS = 64;
const KEY_OVERHEAD_BYTES = 32;

export class SparseRanges {
  /** In order, and none overlaps another. */
  readonly #ranges: KeptRange[] = [];
  readonly #ends: string[] = [];
  /** The priority of the range that was forgotten last, so that unused ones age (GreedyDual). */
  #floor = 0;

  /** The first piece of [from, to). It ends early rather than have more than `limit` keys. */
  firstPiece(from: string, to: string, limit: number): Piece {
    const range = this.#ranges[this.#placeOf(from)];
    if (range === undefined || to <= range.from) return { from, to, keys: undefined };
    if (from < range.from) return { from, to: range.from, keys: undefined };
    range.priority = this.#floor + range.costMs;
    const first = lowerBound(range.keys, from);
    const full = range.keys[first + limit] ?? range.to;
    const end = full < to ? full : to;
    return { from, to: end, keys: range.keys.slice(first, lowerBound(range.keys, end)) };
  }

  /** Replaces what was known of the range, and joins it to those that it touches. */
  add(added: SparseRange): void {
    const first = lowerBound(this.#ends, added.from);
    let end = first;
    while (end < this.#ranges.length && (this.#ranges[end] as KeptRange).from <= added.to) end++;
    const [before, after] = end > first ? [this.#ranges[first], this.#ranges[end - 1]] : [];
    const parts = [added];
    if (before && before.from < added.from) parts.unshift(partOf(before, before.from, added.from));
    if (after && added.to < after.to) parts.push(partOf(after, added.to, after.to));
    const whole = parts.reduce(joined);
    this.#replace(first, end - first, bytesOf(whole.keys) <= RANGE_BYTES_MAX / 2 ? [whole] : parts);
  }

  /** Call this before a key is written, and after it is deleted. */
  update(key: string, exists: boolean): void {
    const place = this.#placeOf(key);
    const range = this.#ranges[place];
    if (range === undefined || key < range.from) return;
    const at = lowerBound(range.keys, key);
    if ((range.keys[at] === key) === exists) return;
    if (exists) range.keys.splice(at, 0, key);
    else range.keys.splice(at, 1);
    range.bytes += (exists ? 1 : -1) * (KEY_OVERHEAD_BYTES + key.length);
    if (range.bytes > RANGE_BYTES_MAX) this.#replace(place, 1, [range]);
    else if (exists && range.keys.length % SHRINK_EVERY_KEYS === 0) this.shrink();
  }

  /** The place of the first range that ends after `key`. */
  #placeOf(key: string): number {
    const place = lowerBound(this.#ends, key);
    return this.#ends[place] === key ? place + 1 : place;
  }

  #replace(place: number, count: number, ranges: readonly SparseRange[]): void {
    const kept = ranges.flatMap(withinLimit).map(({ costMs, from, keys, to }) => {
      return { from, to, keys, costMs, bytes: bytesOf(keys), priority: this.#floor + costMs };
    });
    this.#ranges.splice(place, count, ...kept);
    this.#ends.splice(place, count, ...kept.map(({ to }) => to));
    this.shrink();
  }

  /** Forgets the least useful ranges beyond its limits. Scans then find the same keys, only later. */
  shrink(): void {
    const bytes = this.#ranges.reduce((sum, range) => sum + range.bytes, 0);
    if (this.#ranges.length <= RANGES_MAX && bytes <= allowanceOf("sparseRanges")) return;
    const priorities = this.#ranges.map(({ priority }) => priority);
    this.#floor = Math.min(...priorities);
    this.#replace(priorities.indexOf(this.#floor), 1, []);
  }
}

/** Of a range that has filled up, only the empty ends are still worth knowing. */
function withinLimit(range: SparseRange): readonly SparseRange[] {
  const { from, keys, to } = range;
  if (bytesOf(keys) <= RANGE_BYTES_MAX) return [range];
  const costMs = range.costMs / 2;
  return [
    { from, to: keys[0] as string, keys: [], costMs },
    { from: `${keys.at(-1)}\0`, to, keys: [], costMs },
  ].filter((end) => end.from < end.to && costMs >= SLOW_MS);
}

/** A scan that takes this much longer than its records explain has passed hundreds of deleted keys. */
export const SLOW_MS = 0.15;

function partOf({ costMs, keys }: SparseRange, from: string, to: string): SparseRange {
  return { from, to, keys: keys.slice(lowerBound(keys, from), lowerBound(keys, to)), costMs };
}

function joined(low: SparseRange, high: SparseRange): SparseRange {
  const costMs = Math.max(low.costMs, high.costMs);
  return { from: low.from, to: high.to, keys: low.keys.concat(high.keys), costMs };
}

function bytesOf(keys: readonly string[]): number {
  return keys.reduce((sum, { length }) => sum + KEY_OVERHEAD_BYTES + length, 0);
}
