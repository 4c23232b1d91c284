import { latin1, lowerBound, MEMORY } from "@caucus/base";
import type { KeyRange } from "../../model/key-range.ts";
import { THRESHOLDS } from "../../model/thresholds.ts";

/** With very long keys. Most segments take a thirtieth of it. */
const SEGMENT_BYTES = 4_096;

/** A part of the key space, and the number of keys in it if that is known. */
export interface Segment extends KeyRange {
  readonly count: number | undefined;
}

/** Divides the key space into segments. Whoever uses it keeps the counts true. */
export class KeySegments {
  /** Where each segment begins, in order, as text and as bytes. It ends where the next begins. */
  #texts: string[] = [""];
  #starts: Uint8Array[] = [new Uint8Array(0)];
  #counts: (number | undefined)[] = [undefined];

  /** The number of keys in all segments that have a count. */
  get counted(): number {
    return this.#counts.reduce((sum: number, count) => sum + (count ?? 0), 0);
  }

  around(key: Uint8Array): Segment {
    const at = this.#placeOf(key);
    const from = this.#starts[at] as Uint8Array;
    return { from, to: this.#starts[at + 1], count: this.#counts[at] };
  }

  /** Notes that a key was created (1) or deleted (-1). */
  change(key: Uint8Array, by: number): void {
    const at = this.#placeOf(key);
    const count = this.#counts[at];
    if (count !== undefined) this.#counts[at] = count + by;
  }

  /** Makes a segment of a range that lies within one. If the rest is in two parts, it loses its count. */
  set({ from, to }: KeyRange, count: number): void {
    const [first, segments] = [this.#placeOf(from), this.#starts.length];
    const whole = this.#counts[first];
    if (to !== undefined) this.#split(to);
    const at = this.#split(from);
    this.#counts[at] = count;
    if (whole !== undefined && this.#starts.length === segments + 1)
      this.#counts[at === first ? first + 1 : first] = whole - count;
    const segmentsMax = Math.min(THRESHOLDS.keySegmentsMax, MEMORY.keyCounts / SEGMENT_BYTES);
    if (this.#starts.length > segmentsMax) this.#joinPairs();
  }

  /** Returns the place of the segment that begins at `key`. */
  #split(key: Uint8Array): number {
    const text = latin1(key);
    const at = lowerBound(this.#texts, text);
    if (this.#texts[at] === text) return at;
    this.#texts.splice(at, 0, text);
    // A copy, because the key may be a view of a whole request.
    this.#starts.splice(at, 0, Uint8Array.from(key));
    this.#counts.splice(at - 1, 1, undefined, undefined);
    return at;
  }

  #joinPairs(): void {
    const isFirst = (_: unknown, at: number): boolean => at % 2 === 0;
    const counts = this.#counts;
    this.#texts = this.#texts.filter(isFirst);
    this.#starts = this.#starts.filter(isFirst);
    this.#counts = this.#starts.map((_, at) => {
      const pair = counts.slice(2 * at, 2 * at + 2);
      return pair.includes(undefined) ? undefined : (pair[0] ?? 0) + (pair[1] ?? 0);
    });
  }

  #placeOf(key: Uint8Array): number {
    const text = latin1(key);
    const at = lowerBound(this.#texts, text);
    return this.#texts[at] === text ? at : at - 1;
  }
}
