import { compareBytes, keyAfter } from "../../model/key-range.ts";
import type { StateReader, StateRecord } from "../../model/state-store.ts";

const FIRST_PAGE = 16;
/**
 * Maximum number of records on a page. Records of states that were written below state level 3
 * contain values of up to 1 MiB, so this also limits the memory.
 */
const PAGE_MAX = 64;

/** Moves forward through the state records up to `to`, and reads them in pages. */
export class RowCursor {
  readonly #reader: StateReader;
  readonly #to: Uint8Array;
  #page: readonly StateRecord[] = [];
  #at = 0;
  /** How many records of the page the caller has been given. */
  #used = 0;
  #limit: number;
  #isAtEnd: boolean = false;

  /** A caller that knows how many records it wants saves scans, each of which needs an iterator. */
  constructor(reader: StateReader, to: Uint8Array, wanted: number = FIRST_PAGE) {
    this.#limit = Math.min(wanted, PAGE_MAX);
    this.#reader = reader;
    this.#to = to;
  }

  /** Returns the first record at or after `from`, which must never be lower than before. */
  seek(from: Uint8Array): StateRecord | undefined {
    for (const before = this.#at; this.#at < this.#page.length; this.#at++) {
      const record = this.#page[this.#at] as StateRecord;
      if (compareBytes(record.key, from) < 0) continue;
      if (this.#at > before) this.#used++;
      return record;
    }
    if (this.#isAtEnd || compareBytes(from, this.#to) >= 0) return undefined;
    this.#limit = this.#nextLimit();
    this.#page = this.#reader.scan({ from, to: this.#to, limit: this.#limit });
    this.#isAtEnd = this.#page.length < this.#limit;
    this.#at = 0;
    this.#used = 1;
    return this.#page[0];
  }

  /** Returns the record after the one that was returned last. */
  next(): StateRecord | undefined {
    const last = this.#page[this.#at];
    if (last === undefined) return undefined;
    if (++this.#at === this.#page.length) return this.seek(keyAfter(last.key));
    this.#used++;
    return this.#page[this.#at];
  }

  /** A caller that jumps over most records needs small pages, and one that reads them all large ones. */
  #nextLimit(): number {
    if (this.#page.length === 0) return this.#limit;
    const isReadingAll = 2 * this.#used > this.#page.length;
    return isReadingAll ? Math.min(2 * this.#limit, PAGE_MAX) : Math.max(2, this.#limit >> 1);
  }
}
