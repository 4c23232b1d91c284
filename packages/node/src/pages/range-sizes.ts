/** N361: learns the size of a range from its pages as they are read, so that one beyond the budget stays out. */
import { END_TEXT } from "@caucus/base";
import type { Span } from "./page.ts";

/** Of all that is remembered: about 1,000 ranges, or fewer with long keys. */
const BYTES_MAX: number = 256 * 1_024;
const RANGE_BYTES = 160;

/** What has been read of the ranges with one end. Clients that page keep the end, and move the start. */
export interface KnownRange {
  /** The least start. */
  from: string;
  /** Just after the last key that was read, and the bytes of the reads that went further than those before them. */
  reached: string;
  bytes: number;
}

export class RangeSizes {
  readonly #ranges = new Map<string, KnownRange>();
  #heldBytes = 0;

  /** How to keep what a read of the span loads. `proven`: its keys have been read before. */
  admission(
    form: string,
    { from, to }: Span,
    budgetBytes: number,
  ): "none" | "probation" | "proven" {
    const known = this.#ranges.get(`${form} ${to}`);
    if (known === undefined || from < known.from) return "probation";
    if (from >= known.reached) return known.bytes <= budgetBytes / 2 ? "probation" : "none";
    // Many clients read only the first keys of a large range.
    if (from === known.from) return "proven";
    // Before anybody has reached its end, a client that follows another proves nothing of its size.
    const bytesMax = known.reached === END_TEXT ? budgetBytes : budgetBytes / 2;
    return known.bytes <= bytesMax ? "proven" : "none";
  }

  /** Whether the span begins where the furthest read has ended. */
  hasReached(form: string, { from, to }: Span): boolean {
    return this.#ranges.get(`${form} ${to}`)?.reached === from;
  }

  /** Notes a read that got as far as `reached`. Returns the range if it has just proved too large. */
  note(
    form: string,
    { from, to }: Span,
    reached: string,
    bytes: number,
    budgetBytes: number,
  ): Span | undefined {
    const name = `${form} ${to}`;
    const before = this.#ranges.get(name);
    const known = before ?? { from, reached: from, bytes: 0 };
    if (before === undefined) this.#ranges.set(name, known);
    else this.#heldBytes -= heldBytesOf(name, before);
    const didFit = known.bytes <= budgetBytes;
    if (from < known.from) known.from = from;
    if (reached > known.reached) [known.reached, known.bytes] = [reached, known.bytes + bytes];
    this.#heldBytes += heldBytesOf(name, known);
    this.#shrink();
    return didFit && known.bytes > budgetBytes ? { from: known.from, to } : undefined;
  }

  #shrink(): void {
    for (const [name, oldest] of this.#ranges) {
      if (this.#heldBytes <= BYTES_MAX) break;
      this.#ranges.delete(name);
      this.#heldBytes -= heldBytesOf(name, oldest);
    }
  }
}

function heldBytesOf(name: string, { from, reached }: KnownRange): number {
  return RANGE_BYTES + name.length + from.length + reached.length;
}
