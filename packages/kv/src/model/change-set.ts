/** Changes that lie on top of a state, and how a scan reads through them. */
import { compareTexts, latin1, lowerBound } from "@caucus/base";
import { compareBytes, type KeyRange, keyAfter } from "./key-range.ts";
import type { ChangeSet, StateChange, StateRange, StateRecord, Tally } from "./state-store.ts";

/**
 * If fewer than one in this many keys are new, they are inserted one by one. If every command scans,
 * sorting would look at the keys of all earlier commands each time.
 */
const INSERTED_SHARE = 16;

/** Maximum number of records that a scan reads at once where changes hide records. */
const HIDDEN_PAGE_MAX = 256;

/** Changes as objects, which is fastest for up to some thousands. */
export class ChangeMap implements ChangeSet {
  /** The keys are those of the changes as Latin-1 text, which sorts in unsigned byte order. */
  readonly #changes = new Map<string, StateChange>();
  /** The keys in order, without those in `#unordered`. Undefined until a scan needs the order. */
  #ordered: string[] | undefined;
  #unordered: string[] = [];

  get size(): number {
    return this.#changes.size;
  }

  get(key: Uint8Array, text: string = latin1(key)): StateChange | undefined {
    return this.#changes.get(text);
  }

  set(change: StateChange, text: string = change.text ?? latin1(change.key)): void {
    const { size } = this.#changes;
    const isNew = this.#changes.set(text, change).size > size;
    if (isNew && this.#ordered !== undefined) this.#unordered.push(text);
  }

  [Symbol.iterator](): Iterator<StateChange> {
    return this.#changes.values();
  }

  /** V8 spreads the values of a map far faster than any other iterator. */
  toArray(): StateChange[] {
    return [...this.#changes.values()];
  }

  *between({ from, to }: KeyRange): Generator<StateChange, undefined> {
    if (this.#changes.size === 0) return undefined;
    const ordered = this.#order();
    const end = to === undefined ? ordered.length : lowerBound(ordered, latin1(to));
    for (let at = lowerBound(ordered, latin1(from)); at < end; at++) {
      yield this.#changes.get(ordered[at] as string) as StateChange;
    }
    return undefined;
  }

  #order(): readonly string[] {
    this.#ordered ??= [...this.#changes.keys()].sort(compareTexts);
    const added = this.#unordered;
    if (added.length === 0) return this.#ordered;
    this.#unordered = [];
    if (added.length * INSERTED_SHARE > this.#ordered.length) {
      this.#ordered = this.#ordered.concat(added).sort(compareTexts);
    } else {
      for (const text of added) this.#ordered.splice(lowerBound(this.#ordered, text), 0, text);
    }
    return this.#ordered;
  }
}

/** Whether the changes only overwrite keys that were counted below them. `has` may deny a key if it is unsure. */
export function keepsTally(
  changes: ChangeSet,
  { from, limit, to }: StateRange,
  { count, last }: Tally,
  has: (key: Uint8Array) => boolean,
): boolean {
  const counted = { from, to: last && count === limit ? keyAfter(last) : to };
  return changes.between(counted).every(({ key, value }) => value !== undefined && has(key));
}

/** Scans a state with changes on top. `changes` are those of the range, in order. */
export function scanThrough(
  changes: Iterator<StateChange, undefined>,
  scanBelow: (range: StateRange) => readonly StateRecord[],
  range: StateRange,
): readonly StateRecord[] {
  let change = changes.next().value;
  if (change === undefined) return scanBelow(range);
  const records: StateRecord[] = [];
  /** Adds the changes up to `end`, or all if there is none. Returns whether `end` has a change. */
  const addChanges = (end: Uint8Array | undefined): boolean => {
    let order = -1;
    while (change !== undefined && order < 0 && records.length < range.limit) {
      const { key, value } = change;
      order = end === undefined ? -1 : compareBytes(key, end);
      if (order > 0) break;
      if (value !== undefined) records.push({ key, value });
      change = changes.next().value;
    }
    return order === 0;
  };
  let { from } = range;
  let wanted = range.limit;
  while (records.length < range.limit) {
    const page = scanBelow({ from, to: range.to, limit: wanted });
    for (const record of page) {
      const isChanged = addChanges(record.key);
      if (records.length === range.limit) return records;
      if (!isChanged) records.push(record);
    }
    const last = page.at(-1);
    if (last === undefined || page.length < wanted) break;
    from = keyAfter(last.key);
    // Changes may hide many more records.
    wanted = Math.min(2 * wanted, HIDDEN_PAGE_MAX);
  }
  addChanges(undefined);
  return records;
}
