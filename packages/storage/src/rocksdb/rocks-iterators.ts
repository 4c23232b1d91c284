import { assert } from "@caucus/base";
import type { Row } from "../database/engine.ts";
import type { IteratorContext, RocksBinding } from "./binding.ts";

/** In a key that the binding gives as text, this character stands for any bytes that are not UTF-8. */
export const NOT_UTF8 = "\ufffd";

const ENCODER = new TextEncoder();

/** A page as the binding gives it: keys and values in turn. */
type Cells = readonly (Uint8Array | string | undefined)[];

/** The records of one range in key order, as they were when the iterator was created. */
export class RocksIterator<Page> {
  readonly #binding: RocksBinding;
  readonly #iterator: IteratorContext;
  readonly #databaseClosed: () => boolean;
  readonly #pageOf: (cells: Cells) => Page;
  #isFinished: boolean = false;
  #isClosed: boolean = false;

  constructor(
    binding: RocksBinding,
    iterator: IteratorContext,
    databaseClosed: () => boolean,
    pageOf: (cells: Cells) => Page,
  ) {
    this.#binding = binding;
    this.#iterator = iterator;
    this.#databaseClosed = databaseClosed;
    this.#pageOf = pageOf;
  }

  next(count: number): Page {
    this.#assertOpen();
    if (this.#isFinished) return this.#pageOf([]);
    const { rows, finished } = this.#binding.iterator_nextv_sync(this.#iterator, count);
    this.#isFinished = finished;
    return this.#pageOf(rows);
  }

  seek(key: Uint8Array): void {
    this.#assertOpen();
    this.#isFinished = false;
    this.#binding.iterator_seek(this.#iterator, key);
  }

  close(): void {
    // Closing the database has already closed its iterators.
    if (!this.#isClosed && !this.#databaseClosed()) this.#binding.iterator_close(this.#iterator);
    this.#isClosed = true;
  }

  #assertOpen(): void {
    assert(!this.#isClosed && !this.#databaseClosed(), "the iterator is closed");
  }
}

/** Returns the same bytes without the Buffer prototype. */
export function plain(buffer: Uint8Array): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}

export function rowsOf(cells: Cells): readonly Row[] {
  const records: Row[] = [];
  for (let i = 0; i + 1 < cells.length; i += 2) {
    records.push({ key: plain(cells[i] as Uint8Array), value: plain(cells[i + 1] as Uint8Array) });
  }
  return records;
}

/**
 * For keys that come as text; undefined if one is not UTF-8. A buffer from the binding costs more than the
 * rest of a row, so the keys of a page share one.
 */
export function textRowsOf(cells: Cells): readonly Row[] | undefined {
  let text = "";
  for (let at = 0; at < cells.length; at += 2) text += cells[at];
  if (text.includes(NOT_UTF8)) return undefined;
  const { buffer, length } = ENCODER.encode(text);
  const isAscii = length === text.length;
  const records: Row[] = [];
  for (let at = 0, offset = 0; at < cells.length; at += 2) {
    const key = cells[at] as string;
    const bytes = isAscii ? key.length : Buffer.byteLength(key);
    const value = plain(cells[at + 1] as Uint8Array);
    records.push({ key: new Uint8Array(buffer, offset, bytes), value });
    offset += bytes;
  }
  return records;
}
