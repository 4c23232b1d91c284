/**
 * N360: keeps the ranges that are read in memory, in the bytes that were asked for, and their counts. No write does
 * anything for it: a read first follows the events since the last one (docs/design/pages.md).
 */
import { allowanceOf, END_TEXT, latin1, MEMORY, partitionPoint } from "@caucus/base";
import {
  type CountedRange,
  type CountQuery,
  completeRecord,
  type EventPlace,
  eventsFrom,
  getStoredAt,
  type KeyEntry,
  type KeyRange,
  type ListQuery,
  oldestRevision,
  readCounters,
  type StateReader,
  THRESHOLDS,
  withoutValue,
} from "@caucus/kv";
import type { RowFormat } from "../runtime/page-format.ts";
import { type Change, changeBytes, cutOf, growthOf, keyOf, type Page, type Span, spanOf } from "./page.ts";
import { PageTable } from "./page-table.ts";
import { RangeSizes } from "./range-sizes.ts";
import { type Cut, keyAt, type Rows, rowsOf } from "./rows.ts";
import { Segments } from "./segments.ts";

/** The bytes in which records are wanted. Each form has pages of its own. */
export interface Form {
  readonly name: string;
  readonly format: RowFormat;
  readonly keysOnly: boolean;
}

export function formOf(format: RowFormat, keysOnly = false): Form {
  return { name: keysOnly ? `${format.name}-keys` : format.name, format, keysOnly };
}

/** As for `findPage`. */
export interface RowsQuery extends ListQuery {
  readonly bytesMax: number;
  readonly isStrict?: boolean | undefined;
}

/** What `findPage` would find. */
export interface FoundRows {
  readonly cuts: readonly Cut[];
  readonly keys: number;
  /** Of the keys and the values that were asked for. */
  readonly bytes: number;
  readonly next: Uint8Array | undefined;
  readonly nextBytes: number;
}

export interface PassedPage {
  readonly keys: number;
  readonly bytes: number;
  /** The least key from which its client may go on; undefined at the end of the range. */
  readonly after: Uint8Array | undefined;
}

/** Keeps the rows that the database had at `revision`, from the start of the range up to `next`. */
export type Keep = (rows: Rows, revision: number, next: Uint8Array | undefined) => void;

/** Small or emptied ranges leave many pages with few keys. More than these in one read are joined. */
const SCATTERED_PAGES_MAX = 64;
/** The recent changes get this fraction of the budget. */
const RECENT_SHARE: number = 1 / 64;
/** The segments get this fraction. The memory guard leaves it, because a scan for each count would take more. */
const SEGMENTS_SHARE: number = 1 / 32;
/** The edges of a count have about the keys of a segment, and come from pages if so many cover them. */
const EDGE_PAGES_MAX = 32;
/** Following an event costs about as much as loading one key again, or as counting so many. */
const COUNTED_KEYS_PER_EVENT = 2;
/** Probation counts as full from this share of the budget on. In a large store, most first reads are scans. */
const FULL_SHARE = { usual: 0.45, inLargeStore: 0.125 };
/** A store is large if its files have so many budgets. */
const LARGE_STORE_BUDGETS = 4;
/** About what the index takes for each key. */
const KEY_BYTES = 80;

export class KeyPages {
  readonly #state: StateReader;
  readonly #history: () => unknown;
  readonly #storeBytes: (() => Promise<number>) | undefined;
  /** Undefined while probation is too small for that to matter. */
  #store: { isLarge: boolean } | undefined;
  #table = new PageTable();
  #segments = new Segments();
  #sizes = new RangeSizes();
  /** The history, and the last open deletion, that the pages have seen. */
  #owner: unknown;
  #deletion = 0;
  /** The pages have been told of all events before this place. */
  #followed: EventPlace = { revision: 0, part: 0 };
  /** The events that were followed since the pages last were up to date. */
  #backlog = 0;
  /** All followed changes after `#recentSince`, for rows that arrive from an earlier revision. */
  #recent: Change[] = [];
  #recentSince = 0;
  #recentBytes = 0;

  /** `state` may change in any way that continues its history, for as long as `history` returns the same. */
  constructor(state: StateReader, history: () => unknown, storeBytes?: () => Promise<number>) {
    this.#state = state;
    this.#history = history;
    this.#storeBytes = storeBytes;
  }

  get bytes(): number {
    return this.#table.bytes + this.#segments.bytes + this.#recentBytes;
  }

  /** Undefined if the database must be read. Check `revisionProblem` and `checkPassed` first. */
  find(form: Form, query: RowsQuery, revision: number): FoundRows | undefined {
    const found = this.#follow() ? this.#find(form, query, spanOf(query), revision) : undefined;
    this.shrink();
    return found;
  }

  /** Call this before reading the database. Undefined if what it has is not wanted here. */
  keeperOf({ name }: Form, range: KeyRange): Keep | undefined {
    const [span, table] = [spanOf(range), this.#table];
    const admission = this.#sizes.admission(name, span, budgetBytes());
    // Keeping costs an index and fresh memory, which are wasted if one page that nobody reads again replaces another.
    if (admission === "none" || (admission === "probation" && this.#isProbationFull()))
      return undefined;
    return (rows, revision, next) => {
      const isLate = !this.#follow() || table !== this.#table || revision < this.#recentSince;
      const loaded = { from: span.from, to: next ? latin1(next) : span.to };
      if (!isLate) this.#keep(name, loaded, rows, revision, admission === "proven");
      this.shrink();
    };
  }

  /** Whether the range goes on where the furthest list of it has ended. */
  isPaging({ name }: Form, range: KeyRange): boolean {
    return this.#sizes.hasReached(name, spanOf(range));
  }

  /** Call this with each page that was read, from here or from the database. `bytes` are those of its form. */
  passed({ name }: Form, range: KeyRange, { after, bytes, keys }: PassedPage): void {
    if (keys === 0) return;
    const [reached, size] = [after ? latin1(after) : END_TEXT, bytes + KEY_BYTES * keys];
    const tooLarge = this.#sizes.note(name, spanOf(range), reached, size, budgetBytes());
    if (tooLarge === undefined) return;
    for (const page of this.#table.within(name, tooLarge))
      if (!this.#table.isProven(page)) this.#table.drop(page);
  }

  /**
   * N363: what memory knows of a count, and what it leaves to the database. Undefined until the events have been
   * followed, which each call takes further. Check `revisionProblem` and `checkPassed` first.
   */
  count(range: KeyRange, revision: number): CountQuery | undefined {
    if (!this.catchUp()) return undefined;
    const span = spanOf(range);
    const sum = this.#segments.sum(span);
    let known = sum.count;
    const gaps: KeyRange[] = [];
    for (const gap of sum.gaps) {
      const isEdge = gap.from === span.from || gap.to === span.to;
      const count = isEdge ? this.#countRows(gap) : undefined;
      if (count !== undefined) known += count;
      else gaps.push({ from: keyOf(gap.from), to: gap.to === span.to ? range.to : keyOf(gap.to) });
    }
    const growth = revision < this.#recentSince ? undefined : growthOf(this.#recent, revision, span);
    const [knownRevision, stepKeys] = [this.#followed.revision - 1, THRESHOLDS.segmentKeys];
    return { range, revision, gaps, known, knownRevision, growth, stepKeys };
  }

  /** Keeps what a count has scanned in the present history. The budget holds again once `catchUp` returns true. */
  keepCounts(counted: readonly CountedRange[]): void {
    const timely = counted.filter(({ revision }) => revision >= this.#recentSince);
    if (timely[0] !== undefined) this.#segments.add(timely, this.#recentAfter(timely[0].revision));
  }

  /** Takes one step towards the latest revision, and says whether the pages have reached it. */
  catchUp(): boolean {
    const isCurrent = this.#follow();
    this.shrink();
    return isCurrent;
  }

  clear(): void {
    const { deletion, revision } = readCounters(this.#state);
    [this.#table, this.#sizes] = [new PageTable(), new RangeSizes()];
    this.#segments = new Segments();
    [this.#owner, this.#deletion] = [this.#history(), deletion?.revision ?? 0];
    this.#followed = { revision: revision + 1, part: 0 };
    [this.#recent, this.#recentSince, this.#recentBytes, this.#backlog] = [[], revision, 0, 0];
  }

  /** Undefined unless a few pages of one form cover the span. */
  #countRows(span: Span): number | undefined {
    for (const form of this.#table.forms) {
      for (let [count, from, left] = [0, span.from, EDGE_PAGES_MAX]; left > 0; left--) {
        const page = this.#table.around(form, from);
        if (page === undefined) break;
        count += page.count(span);
        if (page.to >= span.to) return count;
        from = page.to;
      }
    }
    return undefined;
  }

  #recentAfter(revision: number): readonly Change[] {
    return this.#recent.slice(partitionPoint(this.#recent, (change) => change.revision <= revision));
  }

  #isProbationFull(): boolean {
    const share = this.#table.probationBytes / budgetBytes();
    if (share < FULL_SHARE.inLargeStore) this.#store = undefined;
    else if (this.#store === undefined) {
      const store = { isLarge: false };
      this.#store = store;
      const measured = (bytes: number): void => {
        store.isLarge = bytes > LARGE_STORE_BUDGETS * budgetBytes();
      };
      // Only memory depends on the size, so a failure changes nothing.
      this.#storeBytes?.().then(measured, () => undefined);
    }
    return share >= FULL_SHARE.usual || this.#store?.isLarge === true;
  }

  #find(form: Form, query: RowsQuery, span: Span, revision: number): FoundRows | undefined {
    const { bytesMax, isStrict = false, limit } = query;
    const cuts: Cut[] = [];
    const effort = { ...THRESHOLDS.page.patchMax };
    let [keys, bytes, emptyPages] = [0, 0, 0];
    const isFull = (size: number): boolean =>
      keys === limit || (bytes + size > bytesMax && (isStrict || keys > 0));
    for (let from = span.from; from < span.to; ) {
      const page = this.#table.use(form.name, { from, to: span.to });
      const rows = page && this.#rowsAt(form, page, revision, effort);
      if (page === undefined || rows === undefined) {
        // Pages end at a key that existed then. If it still does, and would not fit, the answer is complete.
        const next = keyOf(from);
        const stored = keys > 0 ? getStoredAt(this.#state, next, revision) : undefined;
        const nextBytes = next.length + (form.keysOnly ? 0 : (stored?.valueBytes ?? 0));
        return stored && isFull(nextBytes) ? { cuts, keys, bytes, next, nextBytes } : undefined;
      }
      const { end, start } = cutOf(rows, { from, to: span.to });
      if (start === end && ++emptyPages > SCATTERED_PAGES_MAX) return undefined;
      for (let at = start; at < end; at++) {
        const keyBytes = (rows.keyEnds[at] as number) - (rows.keyEnds[at - 1] ?? 0);
        const nextBytes = keyBytes + (form.keysOnly ? 0 : (rows.valueBytes[at] as number));
        if (isFull(nextBytes))
          return {
            cuts: [...cuts, { rows, start, end: at }],
            keys,
            bytes,
            next: keyOf(keyAt(rows, at)),
            nextBytes,
          };
        keys++;
        bytes += nextBytes;
      }
      cuts.push({ rows, start, end });
      from = page.to;
    }
    return { cuts, keys, bytes, next: undefined, nextBytes: 0 };
  }

  /** Reads the keys again that have changed. Undefined if that takes more than is left of `effort`. */
  #rowsAt(
    form: Form,
    page: Page,
    revision: number,
    effort: { keys: number; bytes: number },
  ): Rows | undefined {
    if (revision < page.since) return undefined;
    const changes = page.changesUntil(revision);
    if (changes.length === 0) return page.rows;
    const changed = [...new Set(changes.map(({ key }) => key))].sort();
    effort.keys -= changed.length;
    if (effort.keys < 0) return undefined;
    const [entries, valueBytes]: [KeyEntry[], number[]] = [[], []];
    for (const key of changed.map(keyOf)) {
      const stored = getStoredAt(this.#state, key, revision);
      if (stored === undefined) continue;
      if (!form.keysOnly) effort.bytes -= stored.valueBytes;
      if (effort.bytes < 0) return undefined;
      entries.push({
        key,
        record: form.keysOnly ? withoutValue(stored) : completeRecord(this.#state, key, stored),
      });
      valueBytes.push(stored.valueBytes);
    }
    const rows = page.patched(changed, rowsOf(form.format.run(entries), entries, valueBytes));
    if (revision > page.revision) this.#table.renew(form.name, page, rows, revision);
    return rows;
  }

  /** Fills the gaps between the pages of the span, after dropping those that the rows are newer than. */
  #keep(form: string, span: Span, rows: Rows, revision: number, isKnown: boolean): void {
    const overlapped = this.#table.within(form, span);
    // The first and the last one may reach beyond the span.
    const joined = overlapped.length > SCATTERED_PAGES_MAX ? overlapped.slice(1, -1) : [];
    const isProven = isKnown || joined.some((page) => this.#table.isProven(page));
    this.#table.dropAdjacent(form, joined);
    const loaded = {
      rows,
      revision,
      since: revision,
      changes: this.#recentAfter(revision).filter(({ key }) => key >= span.from && key < span.to),
    };
    let { from } = span;
    for (const page of this.#table.within(form, span)) {
      const isOutdated = page.revision < revision && page.changesUntil(revision).length > 0;
      if (isOutdated) this.#table.drop(page);
      else {
        this.#table.add(form, { from, to: page.from }, loaded, isProven);
        from = page.to;
      }
    }
    this.#table.add(form, { from, to: span.to }, loaded, isProven);
  }

  #follow(): boolean {
    const counters = readCounters(this.#state);
    const { deletion, revision } = counters;
    const { followEventsMax } = THRESHOLDS.page;
    const behind = revision + 1 - this.#followed.revision;
    // The events of an open deletion are incomplete, and a compaction takes those before it.
    const isLost =
      this.#owner !== this.#history() ||
      (deletion !== undefined && deletion.revision !== this.#deletion) ||
      this.#followed.revision <= oldestRevision(counters);
    const worthEvents = this.#table.keys + this.#segments.keys / COUNTED_KEYS_PER_EVENT;
    if (isLost || behind + this.#backlog > Math.max(followEventsMax, worthEvents)) this.clear();
    if (this.#followed.revision <= revision) {
      let left = followEventsMax;
      for (const part of eventsFrom(this.#state, this.#followed)) {
        if (left <= 0) return false;
        for (const { key, kind, previousRevision } of part.events) {
          const growth = Number(kind === "put") - Number(previousRevision !== 0);
          this.#note({ key: latin1(key), revision: part.revision, growth });
        }
        left -= part.events.length;
        this.#backlog += part.events.length;
        this.#followed = { revision: part.revision, part: part.part + 1 };
      }
      this.#followed = { revision: revision + 1, part: 0 };
    }
    this.#backlog = 0;
    return true;
  }

  #note(change: Change): void {
    this.#table.note(change);
    this.#segments.note(change);
    this.#recent.push(change);
    this.#recentBytes += changeBytes(change);
    if (this.#recentBytes <= RECENT_SHARE * budgetBytes()) return;
    for (const old of this.#recent.splice(0, (this.#recent.length + 1) >> 1)) {
      this.#recentBytes -= changeBytes(old);
      this.#recentSince = old.revision;
    }
  }

  shrink(): void {
    const segmentsBytes = SEGMENTS_SHARE * (THRESHOLDS.page.budgetBytes ?? MEMORY.pages);
    this.#segments.shrinkTo(segmentsBytes, this.#followed.revision - 1);
    this.#table.shrinkTo(budgetBytes() * (1 - RECENT_SHARE) - this.#segments.bytes);
  }
}

function budgetBytes(): number {
  return THRESHOLDS.page.budgetBytes ?? allowanceOf("pages");
}
