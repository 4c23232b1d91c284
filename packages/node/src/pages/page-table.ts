/** The pages of all forms, in the order of their keys and within one budget. */
import { partitionPoint } from "@caucus/base";
import { THRESHOLDS } from "@caucus/kv";
import {
  type Change,
  changeBytes,
  cutOf,
  endsBefore,
  type Loaded,
  Page,
  type Span,
} from "./page.ts";
import { joinRows, keyAt, type Rows } from "./rows.ts";

/** Pages in the order of their eviction, each with the name of its form. */
class Queue {
  readonly forms = new Map<Page, string>();
  bytes = 0;
}

const NONE: readonly Page[] = [];

/**
 * N361: a new page is on probation until it is read again. Such pages are evicted first, and have half of the
 * budget at most. So one pass over a large store leaves the pages that are read all day.
 */
export class PageTable {
  /** The pages of a form never overlap. */
  readonly #byForm = new Map<string, Page[]>();
  readonly #probation = new Queue();
  readonly #proven = new Queue();
  keys = 0;

  get bytes(): number {
    return this.#probation.bytes + this.#proven.bytes;
  }

  get probationBytes(): number {
    return this.#probation.bytes;
  }

  get forms(): Iterable<string> {
    return this.#byForm.keys();
  }

  /** The page that has the key in its span. */
  around(form: string, key: string): Page | undefined {
    const pages = this.#byForm.get(form) ?? NONE;
    const page = pages[placeOf(pages, key)];
    return page !== undefined && page.from <= key ? page : undefined;
  }

  /** The pages that overlap the span. */
  within(form: string, { from, to }: Span): readonly Page[] {
    const pages = this.#byForm.get(form) ?? NONE;
    return pages.slice(
      placeOf(pages, from),
      partitionPoint(pages, (page) => page.from < to),
    );
  }

  isProven(page: Page): boolean {
    return this.#proven.forms.has(page);
  }

  /** The page in which a read of the span begins. */
  use(form: string, { from, to }: Span): Page | undefined {
    const found = this.around(form, from);
    const mustCut = found !== undefined && found.changes.length > 0 && isLarge(found.rows);
    if (mustCut) this.#replace(form, found, found);
    const page = mustCut ? this.around(form, from) : found;
    // A client that pages goes on just after the last key of a page, which is no second use of that page.
    if (
      page !== undefined &&
      (page.to >= to || from === page.from || !endsBefore(page.rows, from))
    ) {
      this.#dequeue(page);
      this.#enqueue(this.#proven, form, page);
    }
    return page;
  }

  /** Adds the loaded rows of a span that no page overlaps. Large ones that all belong to it are not copied. */
  add(form: string, span: Span, loaded: Loaded, isProven: boolean): void {
    const { end, start } = cutOf(loaded.rows, span);
    const isWhole = end - start === loaded.rows.ends.length && isLarge(loaded.rows);
    if (isWhole) this.#insert(form, [new Page(span, loaded)], isProven);
    else this.#cut(form, span, loaded, isProven);
  }

  #cut(
    form: string,
    span: Span,
    { changes, revision, rows, since }: Loaded,
    isProven: boolean,
  ): void {
    const { bytesMax, keysMax } = THRESHOLDS.page;
    const added: Page[] = [];
    const last = cutOf(rows, span);
    for (let { start } = last, { from } = span; from < span.to; ) {
      const endBytes = (rows.ends[start - 1] ?? 0) + bytesMax;
      let end = Math.min(start + 1, last.end);
      while (end < Math.min(last.end, start + keysMax) && (rows.ends[end] as number) <= endBytes)
        end++;
      const to = end < last.end ? keyAt(rows, end) : span.to;
      const part = joinRows([{ rows, start, end }]);
      added.push(new Page({ from, to }, { rows: part, revision, since, changes }));
      [start, from] = [end, to];
    }
    this.#insert(form, added, isProven);
  }

  /** Gives a page newer rows. */
  renew(form: string, page: Page, rows: Rows, revision: number): void {
    const { changesMax } = THRESHOLDS.page;
    const { changes } = page;
    // The older half of a long log makes room, unless the page still needs it.
    const since = Math.min(revision, changes.at(-1 - (changesMax >> 1))?.revision ?? page.since);
    this.#replace(form, page, { rows, revision, since, changes });
  }

  /** Large rows are cut into pages, so that a change copies little. */
  #replace(form: string, page: Page, loaded: Loaded): void {
    const isProven = this.isProven(page);
    this.drop(page);
    if (isLarge(loaded.rows)) this.#cut(form, page, loaded, isProven);
    else this.#insert(form, [new Page(page, loaded)], isProven);
  }

  /** Tells the pages of a change. One that has had very many is cheaper to load again. */
  note(change: Change): void {
    for (const form of this.#byForm.keys()) {
      const page = this.around(form, change.key);
      if (page === undefined) continue;
      page.changes.push(change);
      page.heldBytes += changeBytes(change);
      this.#queueOf(page).bytes += changeBytes(change);
      if (page.changes.length <= THRESHOLDS.page.changesMax) continue;
      if (isLarge(page.rows)) this.#replace(form, page, page);
      else this.drop(page);
    }
  }

  drop(page: Page): void {
    this.dropAdjacent(this.#queueOf(page).forms.get(page) as string, [page]);
  }

  /** Drops pages that follow each other. The others are moved only once. */
  dropAdjacent(form: string, dropped: readonly Page[]): void {
    const pages = this.#byForm.get(form);
    pages?.splice(placeOf(pages, dropped[0]?.from ?? ""), dropped.length);
    for (const page of dropped) {
      this.#dequeue(page);
      this.keys -= page.rows.ends.length;
    }
  }

  shrinkTo(bytesMax: number): void {
    for (const page of this.#probation.forms.keys()) {
      if (this.bytes <= bytesMax && 2 * this.#probation.bytes <= bytesMax) break;
      this.drop(page);
    }
    for (const page of this.#proven.forms.keys()) {
      if (this.bytes <= bytesMax) break;
      this.drop(page);
    }
  }

  #insert(form: string, added: readonly Page[], isProven: boolean): void {
    const pages = this.#byForm.get(form) ?? [];
    this.#byForm.set(form, pages);
    pages.splice(placeOf(pages, added[0]?.from ?? ""), 0, ...added);
    for (const page of added) {
      this.#enqueue(isProven ? this.#proven : this.#probation, form, page);
      this.keys += page.rows.ends.length;
    }
  }

  #queueOf(page: Page): Queue {
    return this.isProven(page) ? this.#proven : this.#probation;
  }

  #enqueue(queue: Queue, form: string, page: Page): void {
    queue.forms.set(page, form);
    queue.bytes += page.heldBytes;
  }

  #dequeue(page: Page): void {
    const queue = this.#queueOf(page);
    queue.forms.delete(page);
    queue.bytes -= page.heldBytes;
  }
}

function isLarge({ bytes, ends }: Rows): boolean {
  const { bytesMax, keysMax } = THRESHOLDS.page;
  return ends.length > 2 * keysMax || (ends.length > 1 && bytes.length > 2 * bytesMax);
}

/** The place of the first page that ends after the key. */
function placeOf(pages: readonly Page[], key: string): number {
  return partitionPoint(pages, ({ to }) => to <= key);
}
