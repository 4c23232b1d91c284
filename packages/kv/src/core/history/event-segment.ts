import { compareTexts, latin1 } from "@caucus/base";
import type { EventPlace, RevisionEvents } from "./history.ts";

/** A range whose bounds are `latin1` texts. */
export interface TextRange {
  readonly from: string;
  readonly to: string;
}

/** What the objects of a segment take, apart from their contents. */
const SEGMENT_BYTES = 512;

/**
 * The keys of the events from one place of the history up to another, in the order of the keys. They
 * are one text, because a string for each would take twice the memory.
 */
export class EventSegment {
  readonly from: EventPlace;
  readonly to: EventPlace;
  readonly #names: string;
  /** Where each key ends in `#names`, and the revision of its event. */
  readonly #ends: Uint32Array;
  readonly #revisions: Float64Array;
  /** Later parts of a revision mostly delete a range, so their lowest and highest key say enough. */
  readonly #spans: (EventPlace & { readonly low: string; readonly high: string })[] = [];

  constructor(from: EventPlace, to: EventPlace, parts: readonly RevisionEvents[]) {
    this.from = from;
    this.to = to;
    const all: { readonly name: string; readonly revision: number }[] = [];
    for (const { events, part, revision } of parts) {
      if (part === 0) for (const { key } of events) all.push({ name: latin1(key), revision });
      else {
        const names = events.map(({ key }) => latin1(key)).sort(compareTexts);
        this.#spans.push({ revision, part, low: names[0] ?? "", high: names.at(-1) ?? "" });
      }
    }
    all.sort((a, b) => compareTexts(a.name, b.name));
    this.#names = all.map(({ name }) => name).join("");
    this.#ends = new Uint32Array(all.length);
    this.#revisions = new Float64Array(all.length);
    all.forEach(({ name, revision }, at) => {
      this.#ends[at] = this.#startOf(at) + name.length;
      this.#revisions[at] = revision;
    });
  }

  get bytes(): number {
    const spans = this.#spans.reduce((sum, { high, low }) => sum + low.length + high.length, 0);
    return SEGMENT_BYTES + spans + this.#names.length + 12 * this.#ends.length;
  }

  /** The parts that may have events of the range, in order. */
  placesOf({ from, to }: TextRange): EventPlace[] {
    const places: EventPlace[] = this.#spans.filter(({ high, low }) => from <= high && low < to);
    const [first, end] = [this.#lowerBound(from), this.#lowerBound(to)];
    if (first >= end) return places;
    for (const revision of new Set(this.#revisions.subarray(first, end)))
      places.push({ revision, part: 0 });
    return places.sort(comparePlaces);
  }

  #lowerBound(name: string): number {
    let [low, high] = [0, this.#ends.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#names.slice(this.#startOf(middle), this.#ends[middle]) < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #startOf(at: number): number {
    return at === 0 ? 0 : (this.#ends[at - 1] as number);
  }
}

export function comparePlaces(a: EventPlace, b: EventPlace): number {
  return a.revision - b.revision || a.part - b.part;
}
