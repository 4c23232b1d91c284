/** N361: learns the size of a range from its pages as they are read, so that one beyond the budget stays out. */
import { putNewest } from "@caucus/base";
import type { Span } from "./page.ts";

const RANGES_MAX = 1_000;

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
    return from === known.from || known.bytes <= budgetBytes ? "proven" : "none";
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
    let known = this.#ranges.get(name);
    if (known === undefined) {
      known = { from, reached: from, bytes: 0 };
      putNewest(this.#ranges, name, known, RANGES_MAX);
    }
    if (from < known.from) known.from = from;
    if (reached <= known.reached) return undefined;
    const didFit = known.bytes <= budgetBytes;
    known.reached = reached;
    known.bytes += bytes;
    return didFit && known.bytes > budgetBytes ? { from: known.from, to } : undefined;
  }
}
