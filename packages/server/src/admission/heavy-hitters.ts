import { TRAFFIC_MEASURES, type TrafficMeasure, type TrafficRow } from "@caucus/node";

const ROWS_MAX = 1_024;

/**
 * H240: the sums of the heaviest names, in bounded memory (Misra and Gries, in batches). A name with more
 * than 1/512 of all weight has a row, whose sums lack at most that share.
 */
export class HeavyHitters {
  readonly #entries = new Map<string, { readonly row: TrafficRow; weight: number }>();

  /** Adds to the weight of a name, and returns its row for the caller to add to. */
  weigh(name: string, weight: number): TrafficRow {
    let entry = this.#entries.get(name);
    if (entry === undefined) {
      if (this.#entries.size >= ROWS_MAX) this.#dropLighterHalf();
      // Without a copy, the name would be a slice that keeps a whole URL in memory.
      entry = { row: emptyRow(` ${name}`.slice(1)), weight: 0 };
      this.#entries.set(entry.row.name, entry);
    }
    entry.weight += weight;
    return entry.row;
  }

  rows(): TrafficRow[] {
    return Array.from(this.#entries.values(), ({ row }) => row);
  }

  /** The others lose the median too, so that old names can't keep a new heavy one out. */
  #dropLighterHalf(): void {
    const weights = Float64Array.from(this.#entries.values(), ({ weight }) => weight).sort();
    const median = weights[ROWS_MAX / 2] as number;
    for (const [name, entry] of this.#entries) {
      entry.weight -= median;
      if (entry.weight <= 0) this.#entries.delete(name);
    }
  }
}

export function emptyRow(name: string): TrafficRow {
  return { name, calls: 0, received: 0, sent: 0, time: 0, errors: 0, watches: 0 };
}

export function sumOfRows(name: string, rows: readonly TrafficRow[], factor = 1): TrafficRow {
  const sum = emptyRow(name);
  for (const row of rows)
    for (const measure of TRAFFIC_MEASURES) sum[measure] += factor * row[measure];
  return sum;
}

/** Adds up the rows of each name, and puts the largest first. */
export function mergeRows(rows: readonly TrafficRow[], sort: TrafficMeasure): TrafficRow[] {
  const merged = new Map<string, TrafficRow>();
  for (const row of rows) {
    const other = merged.get(row.name);
    merged.set(row.name, other === undefined ? row : sumOfRows(row.name, [row, other]));
  }
  return [...merged.values()].sort((a, b) => b[sort] - a[sort] || b.calls - a.calls);
}
