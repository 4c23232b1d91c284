/** A span of keys as it was at one revision, with the changes that lead to its other revisions. */
import { END_TEXT, latin1 } from "@caucus/base";
import { type KeyRange, THRESHOLDS } from "@caucus/kv";
import { type Cut, joinRows, keyAt, placeIn, type Rows } from "./rows.ts";

/** As text, like the result of {@link keyAt}. `to` is exclusive. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

export function spanOf({ from, to }: KeyRange): Span {
  return { from: latin1(from), to: to === undefined ? END_TEXT : latin1(to) };
}

export function keyOf(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}

export interface Change {
  readonly key: string;
  readonly revision: number;
  /** 1 if it has created the key, and -1 if it has deleted it. */
  readonly growth: number;
}

/** What V8 takes for the objects of a page, of a row besides its key, and of a change. */
const PAGE_BYTES = 1_024;
const ROW_BYTES = 48;
const CHANGE_BYTES = 80;
/** A page counts as at least this share of a full one, because adding or dropping one moves all others. */
const LEAST_SHARE: number = 1 / 8;

export function changeBytes({ key }: Change): number {
  return CHANGE_BYTES + key.length;
}

/** How many keys the span has gained by those changes that came after `since`. */
export function growthOf(changes: readonly Change[], since: number, { from, to }: Span): number {
  let sum = 0;
  for (let at = changes.length - 1; at >= 0; at--) {
    const { growth, key, revision } = changes[at] as Change;
    if (revision <= since) break;
    if (growth !== 0 && key >= from && key < to) sum += growth;
  }
  return sum;
}

/** What is known of rows that become pages; see {@link Page}. */
export interface Loaded {
  readonly rows: Rows;
  readonly revision: number;
  readonly since: number;
  readonly changes: readonly Change[];
}

export class Page implements Span, Loaded {
  readonly from: string;
  readonly to: string;
  readonly rows: Rows;
  /** That of `rows`. */
  readonly revision: number;
  /** All changes in the span after `since`, oldest first. No earlier revision can be read. */
  readonly changes: Change[];
  readonly since: number;
  heldBytes: number;

  constructor({ from, to }: Span, { changes, revision, rows, since }: Loaded) {
    [this.from, this.to, this.rows, this.revision, this.since] = [from, to, rows, revision, since];
    this.changes = changes.filter(
      (change) => change.revision > since && change.key >= from && change.key < to,
    );
    const bytes =
      rows.bytes.buffer.byteLength +
      rows.keys.length +
      ROW_BYTES * rows.ends.length +
      this.changes.reduce(
        (sum, change) => sum + changeBytes(change),
        PAGE_BYTES + from.length + to.length,
      );
    this.heldBytes = Math.max(bytes, Math.floor(LEAST_SHARE * THRESHOLDS.page.bytesMax));
  }

  /** The changes that separate `rows` from `revision`, which may be earlier or later. */
  changesUntil(revision: number): readonly Change[] {
    if (this.changes.length === 0) return this.changes;
    const [low, high] = [Math.min(revision, this.revision), Math.max(revision, this.revision)];
    return this.changes.filter((change) => change.revision > low && change.revision <= high);
  }

  /** The number of keys that the part of the span in this page has after all its changes. */
  count(span: Span): number {
    const { end, start } = cutOf(this.rows, span);
    return end - start + growthOf(this.changes, this.revision, span);
  }

  /** The rows, with `newer` in place of the `changed` keys. Both are in order, and `newer` lacks deleted keys. */
  patched(changed: readonly string[], newer: Rows): Rows {
    const { rows } = this;
    const cuts: Cut[] = [];
    let [start, taken] = [0, 0];
    for (const key of changed) {
      const end = placeIn(rows, key);
      cuts.push({ rows, start, end });
      if (hasAt(newer, taken, key)) cuts.push({ rows: newer, start: taken, end: ++taken });
      start = hasAt(rows, end, key) ? end + 1 : end;
    }
    return joinRows([...cuts, { rows, start, end: rows.ends.length }]);
  }
}

export function cutOf(rows: Rows, { from, to }: Span): Cut {
  const { length } = rows.ends;
  const start = length === 0 || from <= keyAt(rows, 0) ? 0 : placeIn(rows, from);
  const end = endsBefore(rows, to) ? length : placeIn(rows, to);
  return { rows, start, end: Math.max(start, end) };
}

export function endsBefore(rows: Rows, key: string): boolean {
  return rows.ends.length === 0 || keyAt(rows, rows.ends.length - 1) < key;
}

function hasAt(rows: Rows, at: number, key: string): boolean {
  return at < rows.ends.length && keyAt(rows, at) === key;
}
