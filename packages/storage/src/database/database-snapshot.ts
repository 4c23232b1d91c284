import { assert } from "@caucus/base";
import { compareBytes, type StateRange, type StateRecord, type StateSnapshot } from "@caucus/kv";
import type { DatabaseReads, RowIterator } from "./engine.ts";
import { GENERATION_PREFIX_BYTES, generationKey, stateKey } from "./key-layout.ts";

const PAGE_RECORDS = 128;
const PAGE_BYTES: number = 256 * 1024;

/**
 * Reads a generation as it was when the snapshot was opened. All reads share one iterator, so that
 * they read the same point in time. After a `get` or a `scan`, `next` first moves the iterator back.
 * Only for engines whose iterators stay at their point in time, however long they are open.
 */
export class DatabaseSnapshot implements StateSnapshot {
  readonly #iterator: RowIterator;
  readonly #generation: number;
  readonly #onClose: () => void;
  #page: readonly StateRecord[] = [];
  #at = 0;
  /** The last key that `next` has fetched, without its generation prefix. */
  #position: Uint8Array | undefined;
  #hasMoved: boolean = false;
  #isClosed: boolean = false;

  constructor(database: DatabaseReads, generation: number, onClose: () => void) {
    const from = generationKey(generation);
    const to = generationKey(generation + 1);
    this.#iterator = database.iterate("state", from, to, PAGE_BYTES);
    this.#generation = generation;
    this.#onClose = onClose;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#hasMoved = true;
    this.#iterator.seek(stateKey(this.#generation, key));
    const found = this.#iterator.next(1)[0];
    if (found === undefined) return undefined;
    const same = Buffer.compare(found.key.subarray(GENERATION_PREFIX_BYTES), key) === 0;
    return same ? found.value : undefined;
  }

  scan({ from, limit, to }: StateRange): readonly StateRecord[] {
    this.#hasMoved = true;
    this.#iterator.seek(stateKey(this.#generation, from));
    const records: StateRecord[] = [];
    while (records.length < limit) {
      const page = this.#fetch(Math.min(limit - records.length, PAGE_RECORDS));
      if (page.length === 0) break;
      for (const record of page) {
        if (to !== undefined && compareBytes(record.key, to) >= 0) return records;
        records.push(record);
      }
    }
    return records;
  }

  next(bytesMax: number): readonly StateRecord[] {
    assert(!this.#isClosed, "the snapshot is closed");
    const records: StateRecord[] = [];
    let bytes = 0;
    for (;;) {
      const record = this.#peek();
      if (record === undefined) return records;
      bytes += record.key.length + record.value.length;
      if (bytes > bytesMax && records.length > 0) return records;
      records.push(record);
      this.#at += 1;
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#iterator.close();
    this.#onClose();
  }

  #peek(): StateRecord | undefined {
    if (this.#at < this.#page.length) return this.#page[this.#at];
    if (this.#hasMoved) this.#return();
    this.#page = this.#fetch(PAGE_RECORDS);
    this.#at = 0;
    this.#position = this.#page.at(-1)?.key ?? this.#position;
    return this.#page[0];
  }

  #fetch(count: number): readonly StateRecord[] {
    return this.#iterator
      .next(count)
      .map(({ key, value }) => ({ key: key.subarray(GENERATION_PREFIX_BYTES), value }));
  }

  /**
   * Moves the iterator back to where `next` continues. The smallest possible key after `#position`
   * is `#position` plus a zero byte.
   */
  #return(): void {
    const { length } = this.#position ?? [];
    const target = new Uint8Array(this.#position === undefined ? 0 : length + 1);
    if (this.#position !== undefined) target.set(this.#position);
    this.#iterator.seek(stateKey(this.#generation, target));
    this.#hasMoved = false;
  }
}
