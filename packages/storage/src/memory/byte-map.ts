import { lowerBound } from "@caucus/base";
import type { StateRange, StateRecord } from "@caucus/kv";
import { bytesToText, textToBytes } from "../bytes-text.ts";

/** Up to CHUNK_RECORDS_MAX records in key order. Only its owner may change it. */
interface Chunk {
  readonly keys: string[];
  readonly values: Uint8Array[];
  readonly owner: symbol;
}

const CHUNK_RECORDS_MAX = 128;
const EMPTY: Chunk = { keys: [], values: [], owner: Symbol() };

/**
 * An ordered map from bytes to bytes, stored as a list of chunks. A copy costs one
 * reference per chunk, so a snapshot of a large map is cheap and stays frozen.
 */
export class ByteMap {
  #chunks: Chunk[];
  #size: number;
  /** Marks the chunks that no copy shares. */
  #owner = Symbol();

  constructor(chunks: Chunk[] = [EMPTY], size = 0) {
    this.#chunks = chunks;
    this.#size = size;
  }

  get size(): number {
    return this.#size;
  }

  copy(): ByteMap {
    this.#owner = Symbol();
    return new ByteMap(this.#chunks.slice(), this.#size);
  }

  get(key: Uint8Array, text: string = bytesToText(key)): Uint8Array | undefined {
    const chunk = this.#chunks[this.#chunkOf(text)] as Chunk;
    const at = lowerBound(chunk.keys, text);
    return chunk.keys[at] === text ? chunk.values[at] : undefined;
  }

  set(key: Uint8Array, value: Uint8Array, text: string = bytesToText(key)): void {
    const chunkIndex = this.#chunkOf(text);
    const { keys, owner, values } = this.#own(chunkIndex);
    const at = lowerBound(keys, text);
    if (keys[at] === text) {
      values[at] = value;
      return;
    }
    this.#size += 1;
    keys.splice(at, 0, text);
    values.splice(at, 0, value);
    if (keys.length <= CHUNK_RECORDS_MAX) return;
    const half = keys.length >> 1;
    const right = { keys: keys.splice(half), values: values.splice(half), owner };
    this.#chunks.splice(chunkIndex + 1, 0, right);
  }

  delete(key: Uint8Array, text: string = bytesToText(key)): void {
    const chunkIndex = this.#chunkOf(text);
    const { keys, values } = this.#own(chunkIndex);
    const at = lowerBound(keys, text);
    if (keys[at] !== text) return;
    this.#size -= 1;
    keys.splice(at, 1);
    values.splice(at, 1);
    if (keys.length === 0 && this.#chunks.length > 1) this.#chunks.splice(chunkIndex, 1);
  }

  scan(range: StateRange): readonly StateRecord[] {
    return this.#collect(bytesToText(range.from), range.to, range.limit, Number.POSITIVE_INFINITY);
  }

  /**
   * Returns the records after the key `after`, or from the start if it is undefined: at most
   * `bytesMax` bytes of keys and values, but at least one record.
   */
  following(after: Uint8Array | undefined, bytesMax: number): readonly StateRecord[] {
    // The smallest string above `after` is `after` plus a zero byte.
    const from = after === undefined ? "" : `${bytesToText(after)}\0`;
    return this.#collect(from, undefined, Number.POSITIVE_INFINITY, bytesMax);
  }

  /** Returns a chunk to change. One that is shared is copied first. */
  #own(chunkIndex: number): Chunk {
    const chunk = this.#chunks[chunkIndex] as Chunk;
    if (chunk.owner === this.#owner) return chunk;
    const own = { keys: chunk.keys.slice(), values: chunk.values.slice(), owner: this.#owner };
    this.#chunks[chunkIndex] = own;
    return own;
  }

  #collect(
    from: string,
    to: Uint8Array | undefined,
    limit: number,
    bytesMax: number,
  ): readonly StateRecord[] {
    const end = to === undefined ? undefined : bytesToText(to);
    const records: StateRecord[] = [];
    let bytes = 0;
    let chunkIndex = this.#chunkOf(from);
    let at = lowerBound((this.#chunks[chunkIndex] as Chunk).keys, from);
    for (; chunkIndex < this.#chunks.length; chunkIndex++, at = 0) {
      const { keys, values } = this.#chunks[chunkIndex] as Chunk;
      for (; at < keys.length; at++) {
        const text = keys[at] as string;
        const value = values[at] as Uint8Array;
        if (records.length >= limit || (end !== undefined && text >= end)) return records;
        bytes += text.length + value.length;
        if (bytes > bytesMax && records.length > 0) return records;
        records.push({ key: textToBytes(text), value });
      }
    }
    return records;
  }

  /**
   * Returns the position of the last chunk that starts at or before `text`, or of the
   * first chunk if there is none.
   */
  #chunkOf(text: string): number {
    let low = 0;
    let high = this.#chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (((this.#chunks[middle] as Chunk).keys[0] as string) <= text) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
