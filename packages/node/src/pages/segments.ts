/** N363: pages without rows. Each knows only the number of its keys, so they cover ranges far beyond the budget. */
import { partitionPoint } from "@caucus/base";
import type { CountedRange } from "@caucus/kv";
import { type Change, type Span, spanOf } from "./page.ts";

interface Segment extends Span {
  count: number;
  /** When it was counted. `count` also has the later changes that have been followed. */
  readonly revision: number;
}

/** What V8 takes for a segment besides the characters of its bounds. */
const SEGMENT_BYTES = 128;

export class Segments {
  /** In the order of their keys. They never overlap. */
  #all: Segment[] = [];
  /** The latest revision at which one was counted. */
  #newest = 0;
  keys = 0;
  bytes = 0;

  /** Adds up the segments that lie wholly within the span. `gaps` are what they leave of it. */
  sum({ from, to }: Span): { readonly count: number; readonly gaps: readonly Span[] } {
    const [all, gaps]: [Segment[], Span[]] = [this.#all, []];
    const end = partitionPoint(all, (segment) => segment.to <= to);
    let [count, reached] = [0, from];
    for (let at = partitionPoint(all, (segment) => segment.from < from); at < end; at++) {
      const segment = all[at] as Segment;
      if (segment.from !== reached) gaps.push({ from: reached, to: segment.from });
      count += segment.count;
      reached = segment.to;
    }
    if (reached < to) gaps.push({ from: reached, to });
    return { count, gaps };
  }

  /** The ranges are in order, and replace what they overlap. `followed` has all changes since they were counted. */
  add(ranges: readonly CountedRange[], followed: readonly Change[]): void {
    const added: Segment[] = [];
    for (const range of ranges) {
      const [{ from, to }, before] = [spanOf(range), added.at(-1)?.to];
      const { count, revision } = range;
      // Neighbours that share a string are compared without a look at its characters.
      added.push({ from: from === before ? before : from, to, count, revision });
      this.#newest = Math.max(this.#newest, revision);
    }
    for (const change of followed) correct(added, change);
    for (const segment of added) {
      const start = partitionPoint(this.#all, ({ to }) => to <= segment.from);
      const end = partitionPoint(this.#all, ({ from }) => from < segment.to);
      for (const replaced of this.#all.splice(start, end - start, segment))
        this.#book(replaced, -1);
      this.#book(segment, 1);
    }
  }

  note(change: Change): void {
    this.keys += correct(this.#all, change);
  }

  /** Joins neighbours, so a large range stays counted. Of two that are apart, the smaller one goes. */
  shrinkTo(bytesMax: number, followedRevision: number): void {
    // Until then, the counts are of different revisions.
    if (followedRevision < this.#newest) return;
    while (this.bytes > bytesMax) {
      const all = this.#all;
      [this.#all, this.keys, this.bytes] = [[], 0, 0];
      for (let at = 0; at < all.length && all.length > 1; at += 2) {
        const segment = joined(all[at] as Segment, all[at + 1]);
        this.#all.push(segment);
        this.#book(segment, 1);
      }
    }
  }

  #book({ count, from, to }: Segment, sign: number): void {
    this.keys += sign * count;
    this.bytes += sign * (SEGMENT_BYTES + from.length + to.length);
  }
}

/** Returns by how much a count has grown. */
function correct(segments: readonly Segment[], { growth, key, revision }: Change): number {
  if (growth === 0) return 0;
  const segment = segments[partitionPoint(segments, ({ to }) => to <= key)];
  if (segment === undefined || key < segment.from || revision <= segment.revision) return 0;
  segment.count += growth;
  return growth;
}

function joined(first: Segment, second: Segment | undefined): Segment {
  if (first.to !== second?.from) return second && second.count > first.count ? second : first;
  const count = first.count + second.count;
  return { from: first.from, to: second.to, count, revision: first.revision };
}
