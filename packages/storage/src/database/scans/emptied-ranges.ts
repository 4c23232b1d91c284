import type { Steps } from "@caucus/base";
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
import { bytesToText } from "../../bytes-text.ts";

interface EmptyRange {
  readonly from: string;
  to: string;
  readonly keys: string[];
  costMs: number;
}

const GROUP_KEYS = 64;
/** About how long a scan needs to pass the deletions of a group in the overlay. */
const GROUP_MS = 0.25;
const COST_MIN_MS = 1;
const RANGES_MAX = 128;

/**
 * Finds the ranges that are empty once a state has some changes. A scan that had to find that out
 * after a large deletion would block the node for seconds.
 */
export class EmptiedRanges {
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
      const range = open?.range ?? { from: bytesToText(from), to: "", keys: [], costMs: 0 };
      range.to = bytesToText(end);
      range.costMs += GROUP_MS;
      if (range.costMs === COST_MIN_MS && this.found.length < RANGES_MAX) this.found.push(range);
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
