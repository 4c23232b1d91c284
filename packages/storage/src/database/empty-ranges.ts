/**
 * S19: ranges of the state that a large write has emptied. A scan jumps over them. It would otherwise
 * pass each deleted key: in the overlay until the database has the write, and then among the
 * tombstones of RocksDB. Forgetting a range costs only time. Keys are text, as in the overlay.
 */
import { compareTexts, lowerBound, type Steps } from "@caucus/base";
import { heldBytes, type StateChange, type StateReader } from "@caucus/kv";
import { bytesToText, textToBytes } from "../bytes-text.ts";
import type { UnwrittenChanges } from "./unwritten-changes.ts";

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

/**
 * Finds the ranges that are empty once `state` has the changes, which `overlay` holds. Only deletions
 * that come in the order of their keys are noticed, as those of a range or a lease do.
 */
export function* findEmptyRanges(
  state: StateReader,
  changes: readonly StateChange[],
  overlay: UnwrittenChanges,
): Steps<readonly EmptyRange[]> {
  const found: EmptyRange[] = [];
  let open: EmptyRange | undefined;
  let group: string[] = [];
  for (const { key, text, value } of changes) {
    if (value !== undefined || group.push(text ?? bytesToText(key)) < GROUP_KEYS) continue;
    const [first, last] = [group.sort(compareTexts)[0] as string, group.at(-1) as string];
    group = [];
    if (open === undefined || first < open.to) open = { from: first, to: first, marks: [] };
    const to = `${last}\0`;
    if (isEmptied(state, overlay, open.to, to)) {
      open.to = to;
      if (open.marks.push(last) === MARKS_MIN && found.length < RANGES_MAX) found.push(open);
    } else open = undefined;
    yield GROUP_KEYS * heldBytes(key, undefined);
  }
  return found;
}

/** Gives up if the range has more than a group of keys. */
function isEmptied(
  state: StateReader,
  overlay: UnwrittenChanges,
  from: string,
  to: string,
): boolean {
  let deleted = 0;
  for (const [, { value }] of overlay.between(from, to)) {
    if (value !== undefined || ++deleted > GROUP_KEYS) return false;
  }
  const rows = state.scan({ from: textToBytes(from), to: textToBytes(to), limit: deleted + 1 });
  return rows.every(({ key }) => overlay.get(bytesToText(key)) !== undefined);
}
