import { assert } from "@caucus/base";
import type { Row, RowIterator, TextScan } from "../database/engine.ts";
import type { IteratorContext, RocksBinding } from "./binding.ts";

/** In a key that the binding gives as text, this character stands for any bytes that are not UTF-8. */
export const NOT_UTF8 = "\ufffd";

const ENCODER = new TextEncoder();

/** The records of one range in key order, as they were when the iterator was created. */
export class RocksIterator implements RowIterator {
  readonly #binding: RocksBinding;
  readonly #iterator: IteratorContext;
  readonly #databaseClosed: () => boolean;
  #isFinished: boolean = false;
  #isClosed: boolean = false;

  constructor(binding: RocksBinding, iterator: IteratorContext, databaseClosed: () => boolean) {
    this.#binding = binding;
    this.#iterator = iterator;
    this.#databaseClosed = databaseClosed;
  }

  next(count: number): readonly Row[] {
    this.#assertOpen();
    if (this.#isFinished) return [];
    const { rows, finished } = this.#binding.iterator_nextv_sync(this.#iterator, count);
    this.#isFinished = finished;
    const records: Row[] = [];
    for (let i = 0; i + 1 < rows.length; i += 2) {
      records.push({ key: plain(rows[i] as Uint8Array), value: plain(rows[i + 1] as Uint8Array) });
    }
    return records;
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

/** A buffer from the binding costs more than the rest of a row, so the keys of a page share one. */
export function textScanOf(binding: RocksBinding, iterator: IteratorContext): TextScan {
  let isFinished = false;
  return {
    next(count) {
      if (isFinished) return [];
      const { rows, finished } = binding.iterator_nextv_sync<Uint8Array | string>(iterator, count);
      isFinished = finished;
      let text = "";
      for (let at = 0; at < rows.length; at += 2) text += rows[at];
      if (text.includes(NOT_UTF8)) return undefined;
      const { buffer, length } = ENCODER.encode(text);
      const isAscii = length === text.length;
      const records: Row[] = [];
      for (let at = 0, offset = 0; at < rows.length; at += 2) {
        const key = rows[at] as string;
        const bytes = isAscii ? key.length : Buffer.byteLength(key);
        const value = plain(rows[at + 1] as Uint8Array);
        records.push({ key: new Uint8Array(buffer, offset, bytes), value });
        offset += bytes;
      }
      return records;
    },
    close: () => binding.iterator_close(iterator),
  };
}
