/** E42: filters and sorts the rows of `ETCD_KVS` by the numbers in their bytes. No row becomes an object. */
import { compareBytes } from "@caucus/kv";
import type { RowChoice, RowTotal } from "@caucus/node";
import { KeyValueCursor, nestedSize } from "../key-value-writer.ts";

/** The least and the greatest revision. */
export type Bounds = readonly [min: number, max: number];

export interface ChoiceRules {
  readonly created: Bounds;
  readonly modified: Bounds;
  readonly target: "key" | "version" | "createRevision" | "modRevision" | "value";
  readonly isDescending: boolean;
  readonly limit: number;
  /** Whether values were read only to sort by them. */
  readonly dropsValues: boolean;
}

/** Rows beyond the limit are dropped once they add this share. Each time, all are sorted. */
const SLACK = 1.25;
/** A piece takes about a millisecond to copy. */
const PIECE_ROWS = 2_000;
const PIECE_BYTES: number = 1_024 * 1_024;

export class ChosenRows implements RowChoice {
  heldBytes = 0;
  readonly #rules: ChoiceRules;
  readonly #isSorted: boolean;
  readonly #row = new KeyValueCursor();
  /** In the order of the keys, which stays that of equal rows. */
  readonly #pages: Uint8Array[] = [];
  #held = 0;
  #matches = 0;
  /** `heldBytes` when rows were last dropped. */
  #fullBytes = 0;

  constructor(rules: ChoiceRules) {
    this.#rules = rules;
    this.#isSorted = rules.target !== "key" || rules.isDescending;
  }

  /** How many rows the answer has so far. */
  get keys(): number {
    return Math.min(this.#matches, this.#rules.limit);
  }

  get hasMore(): boolean {
    return this.#matches > this.#rules.limit;
  }

  add(page: Uint8Array, isLast: boolean): RowTotal {
    const { created, dropsValues, limit, modified } = this.#rules;
    const [row, before] = [this.#row, this.keys];
    const kept = this.#keep(page, () => {
      if (!isWithin(row.createRevision, created) || !isWithin(row.modRevision, modified))
        return false;
      return ++this.#matches <= limit || this.#isSorted;
    });
    if (kept.length > 0) this.#pages.push(kept);
    const isLoose = this.#held > SLACK * limit || this.heldBytes > SLACK * this.#fullBytes;
    if (this.#held > limit && (isLast || isLoose)) this.#dropBeyondLimit();
    // A row that a later one can displace is known to be answered only at the end.
    const isOpen = this.#isSorted && limit < Number.POSITIVE_INFINITY;
    let bytes = 0;
    for (const each of isOpen ? (isLast ? this.#pages : []) : [kept])
      for (let at = 0; at < each.length; at = row.end)
        bytes += row.read(each, at).keyBytes + (dropsValues ? 0 : row.valueBytes);
    return { keys: this.keys - before, bytes };
  }

  *pieces(): Generator<Uint8Array, void> {
    if (!this.#isSorted) return yield* this.#pages;
    const { dropsValues } = this.#rules;
    const { order, pageOf, starts } = this.#sort();
    const rowAt = (place: number): KeyValueCursor => {
      const index = order[place] as number;
      const page = this.#pages[pageOf[index] as number] as Uint8Array;
      return this.#row.read(page, starts[index] as number);
    };
    for (let first = 0, end = 0; first < order.length; first = end) {
      let bytes = 0;
      while (end < order.length && end - first < PIECE_ROWS && bytes < PIECE_BYTES)
        bytes += nestedSize(rowAt(end++).size(dropsValues));
      const piece = Buffer.allocUnsafe(bytes);
      for (let place = first, at = 0; place < end; place++)
        at = rowAt(place).copyTo(piece, at, dropsValues);
      yield piece;
    }
  }

  /** Holds the rows that `isKept` wants when the cursor is at them. A few must not keep their page in memory. */
  #keep(page: Uint8Array, isKept: () => boolean): Uint8Array {
    const row = this.#row;
    const runs: Uint8Array[] = [];
    let start = 0;
    for (let at = 0; at < page.length; at = row.end) {
      row.read(page, at);
      if (isKept()) this.#held++;
      else {
        if (start < at) runs.push(page.subarray(start, at));
        start = row.end;
      }
    }
    // A slice of Node's pool would keep all of that alive.
    const kept =
      start === 0 ? page : new Uint8Array(Buffer.concat([...runs, page.subarray(start)]));
    this.heldBytes += kept.length;
    return kept;
  }

  #dropBeyondLimit(): void {
    const isChosen = new Uint8Array(this.#held);
    for (const index of this.#sort().order.subarray(0, this.#rules.limit)) isChosen[index] = 1;
    let index = 0;
    this.#held = this.heldBytes = 0;
    for (const page of this.#pages.splice(0)) {
      const kept = this.#keep(page, () => isChosen[index++] === 1);
      if (kept.length > 0) this.#pages.push(kept);
    }
    this.#fullBytes = this.heldBytes;
  }

  /** `order` has the indexes of the rows, and the other two say where the row of an index is. */
  #sort(): Readonly<Record<"order" | "pageOf" | "starts", Uint32Array>> {
    const { isDescending, target } = this.#rules;
    const [row, held, sign] = [this.#row, this.#held, isDescending ? -1 : 1];
    const [pageOf, starts] = [new Uint32Array(held), new Uint32Array(held)];
    const [order, ranks] = [new Uint32Array(held), new Float64Array(held)];
    const values: Uint8Array[] = [];
    let index = 0;
    for (const [number, page] of this.#pages.entries()) {
      for (let at = 0; at < page.length; at = row.end, index++) {
        row.read(page, at);
        order[index] = index;
        pageOf[index] = number;
        starts[index] = at;
        if (target === "value") values.push(row.value);
        else ranks[index] = target === "key" ? index : row[target];
      }
    }
    const compare =
      target === "value"
        ? (a: number, b: number) => compareBytes(values[a] as Uint8Array, values[b] as Uint8Array)
        : (a: number, b: number) => (ranks[a] as number) - (ranks[b] as number);
    return { order: order.sort((a, b) => sign * compare(a, b) || a - b), pageOf, starts };
  }
}

function isWithin(revision: number, bounds: Bounds): boolean {
  return revision >= bounds[0] && revision <= bounds[1];
}
