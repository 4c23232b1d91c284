/**
 * S19: ranges of the state that a large write has emptied. A scan jumps over them. It would otherwise
 * pass each deleted key: in the overlay until the database has the write, and then among the
 * tombstones of RocksDB. Forgetting a range costs only time. Keys are text, as in the overlay.
 */
import { compareTexts, lowerBound, type Steps } from "@caucus/base";
import {
  type ChangeSet,
  compareBytes,
  heldBytes,
  type KeyRange,
  keyAfter,
  type StateChange,
  type StateReader,
  type StateRecord,
} from "@caucus/kv";
import { bytesToText } from "../bytes-text.ts";

/** No key in [from, to) exists. */
export interface EmptyRange {
  readonly from: string;
  to: string;
  /** One of every {@link GROUP_KEYS} deleted keys, in order. They tell what a part of it is worth. */
  readonly marks: string[];
}

const GROUP_KEYS = 64;
/** Passing fewer keys takes a millisecond. */
const MARKS_MIN = 4;
const RANGES_MAX = 128;

export class EmptyRanges {
  /** In order, and none overlaps another. */
  #ranges: readonly EmptyRange[] = [];
  #ends: readonly string[] = [];

  get hasAny(): boolean {
    return this.#ranges.length > 0;
  }

  /** The first range that ends after `key`. */
  next(key: string): EmptyRange | undefined {
    const place = lowerBound(this.#ends, key);
    return this.#ranges[this.#ends[place] === key ? place + 1 : place];
  }

  add(added: EmptyRange): void {
    const apart = this.#ranges.filter(({ from, to }) => to <= added.from || from >= added.to);
    this.#keep([...apart, added]);
  }

  /** Call this before a key is written. */
  fill(key: string): void {
    const range = this.next(key);
    if (range === undefined || key < range.from) return;
    const { from, marks, to } = range;
    const cut = lowerBound(marks, key);
    this.#keep([
      ...this.#ranges.filter((other) => other !== range),
      { from, to: key, marks: marks.slice(0, cut) },
      { from: `${key}\0`, to, marks: marks.slice(cut) },
    ]);
  }

  #keep(ranges: readonly EmptyRange[]): void {
    this.#ranges = ranges
      .filter(({ marks }) => marks.length >= MARKS_MIN)
      .sort((a, b) => b.marks.length - a.marks.length)
      .slice(0, RANGES_MAX)
      .sort((a, b) => compareTexts(a.from, b.from));
    this.#ends = this.#ranges.map(({ to }) => to);
  }
}

/** Finds the ranges that are empty once a state has some changes. */
export class EmptyRangeFinder {
  readonly found: EmptyRange[] = [];
  readonly #state: StateReader;
  readonly #covered: readonly KeyRange[];
  /** The range that the next deletions may extend. */
  #open: { readonly range: EmptyRange; readonly end: Uint8Array } | undefined;
  #group: Uint8Array[] = [];

  constructor(state: StateReader, { covered = [] }: ChangeSet) {
    this.#state = state;
    this.#covered = covered;
  }

  /** Call this with all changes, part by part, in the order of their keys. */
  *pass(changes: readonly StateChange[]): Steps<void> {
    for (const { key, value } of changes) {
      if (value !== undefined) {
        this.#open = undefined;
        this.#group = [];
      } else if (this.#group.push(key) === GROUP_KEYS) yield this.#endGroup(key);
    }
  }

  /** Returns the work that it has done. */
  #endGroup(last: Uint8Array): number {
    const [open, group] = [this.#open, this.#group];
    const [from, end] = [open?.end ?? (group[0] as Uint8Array), keyAfter(last)];
    const part = { from, to: end, limit: GROUP_KEYS + 1 };
    const isCovered = this.#covered.some((range) => contains(range, part));
    this.#open = undefined;
    this.#group = [];
    if (isCovered || hasOnly(this.#state.scan(part), group)) {
      const range = open?.range ?? { from: bytesToText(from), to: "", marks: [] };
      range.to = bytesToText(end);
      if (range.marks.push(bytesToText(last)) === MARKS_MIN && this.found.length < RANGES_MAX) {
        this.found.push(range);
      }
      this.#open = { range, end };
    }
    return isCovered ? 0 : GROUP_KEYS * heldBytes(last, undefined);
  }
}

function contains({ from, to }: KeyRange, part: { from: Uint8Array; to: Uint8Array }): boolean {
  return compareBytes(from, part.from) <= 0 && (to === undefined || compareBytes(part.to, to) <= 0);
}

/** Whether every record has one of the keys. Both are in order. */
function hasOnly(records: readonly StateRecord[], keys: readonly Uint8Array[]): boolean {
  let at = 0;
  for (const key of keys) {
    const record = records[at];
    if (record !== undefined && compareBytes(record.key, key) === 0) at++;
  }
  return at === records.length;
}
