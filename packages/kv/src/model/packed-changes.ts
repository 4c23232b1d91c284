/**
 * K117: changes as bytes, for the hundreds of thousands that one deletion makes. As objects, each
 * would take a kilobyte, and the garbage collector would visit it again and again.
 *
 * A change is appended to a page: the length of its key, that of its value plus one or 0 for a
 * deletion, in four bytes each, then key and value. Its address is its place in all pages together.
 */
import type { KeyRange } from "./key-range.ts";
import type { ChangeSet, StateChange } from "./state-store.ts";
import { THRESHOLDS } from "./thresholds.ts";

/** A longer change has a page of its own. */
const PAGE_BYTES: number = 256 * 1024;
const HEADER_BYTES = 8;
const EVERYTHING: KeyRange = { from: new Uint8Array(0), to: undefined };

/** Addresses in the order of their keys, cut into leaves so that inserting moves few. None is empty. */
type Leaves = number[][];

export class PackedChanges implements ChangeSet {
  readonly covered: KeyRange[] = [];
  readonly #pages: Uint8Array[] = [];
  #usedBytes: number = PAGE_BYTES;
  /**
   * By the first byte of the keys. A deletion goes through several kinds of records at once, and
   * through each in order, so nearly all its changes come at the end of their kind.
   */
  readonly #kinds: (Leaves | undefined)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: Uint8Array): StateChange | undefined {
    const leaves = this.#kinds[key[0] ?? 0] ?? [];
    const leaf = leaves[this.#leafOf(leaves, key)];
    if (leaf === undefined) return undefined;
    const address = leaf[this.#placeOf(leaf, key)] as number;
    return this.#compare(address, key) === 0 ? this.#read(address) : undefined;
  }

  /** Copies the change. The bytes of one that it replaces are not used again. */
  set({ key, value }: StateChange): void {
    const address = this.#append(key, value);
    const leaves = this.#kinds[key[0] ?? 0] ?? [];
    this.#kinds[key[0] ?? 0] = leaves;
    const number = this.#leafOf(leaves, key);
    const leaf = leaves[number];
    if (leaf === undefined) {
      const last = leaves[number - 1];
      if (last === undefined || last.length >= THRESHOLDS.leafChangesMax) leaves.push([address]);
      else last.push(address);
    } else {
      const place = this.#placeOf(leaf, key);
      if (this.#compare(leaf[place] as number, key) === 0) {
        leaf[place] = address;
        return;
      }
      leaf.splice(place, 0, address);
      if (leaf.length > THRESHOLDS.leafChangesMax) {
        leaves.splice(number + 1, 0, leaf.splice(THRESHOLDS.leafChangesMax / 2));
      }
    }
    this.#size++;
  }

  /** Forgets the changes from `from` on that have the same first byte. */
  truncate(from: Uint8Array): void {
    const leaves = this.#kinds[from[0] ?? 0] ?? [];
    const dropped = leaves.splice(this.#leafOf(leaves, from));
    const kept = dropped[0]?.splice(0, this.#placeOf(dropped[0], from)) ?? [];
    if (kept.length > 0) leaves.push(kept);
    for (const { length } of dropped) this.#size -= length;
  }

  [Symbol.iterator](): Iterator<StateChange> {
    return this.between(EVERYTHING);
  }

  *between({ from, to }: KeyRange): Generator<StateChange, undefined> {
    const lastKind = to === undefined ? 0xff : (to[0] ?? 0);
    for (let kind = from[0] ?? 0; kind <= lastKind; kind++) {
      const leaves = this.#kinds[kind] ?? [];
      const first = this.#leafOf(leaves, from);
      for (let number = first; number < leaves.length; number++) {
        const leaf = leaves[number] as number[];
        for (let at = number === first ? this.#placeOf(leaf, from) : 0; at < leaf.length; at++) {
          const address = leaf[at] as number;
          if (to !== undefined && this.#compare(address, to) >= 0) return undefined;
          yield this.#read(address);
        }
      }
    }
    return undefined;
  }

  /** The first leaf that has `key` or a higher one; the number of leaves if none has. */
  #leafOf(leaves: Leaves, key: Uint8Array): number {
    let low = 0;
    let high = leaves.length;
    // The last leaf is tried first.
    for (let middle = high - 1; low < high; middle = (low + high) >> 1) {
      const leaf = leaves[middle] as number[];
      if (this.#compare(leaf[leaf.length - 1] as number, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The first place with `key` or a higher one, which the leaf must have. */
  #placeOf(leaf: readonly number[], key: Uint8Array): number {
    let low = 0;
    let high = leaf.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#compare(leaf[middle] as number, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Like `compareBytes` for the key at the address and `key`. */
  #compare(address: number, key: Uint8Array): number {
    const page = this.#pages[Math.floor(address / PAGE_BYTES)] as Uint8Array;
    const start = (address % PAGE_BYTES) + HEADER_BYTES;
    const keyBytes = readLength(page, start - HEADER_BYTES);
    const shared = Math.min(keyBytes, key.length);
    for (let at = 0; at < shared; at++) {
      const difference = (page[start + at] as number) - (key[at] as number);
      if (difference !== 0) return difference;
    }
    return keyBytes - key.length;
  }

  #read(address: number): StateChange {
    const page = this.#pages[Math.floor(address / PAGE_BYTES)] as Uint8Array;
    const at = address % PAGE_BYTES;
    const keyEnd = at + HEADER_BYTES + readLength(page, at);
    const valueBytes = readLength(page, at + 4) - 1;
    return {
      key: page.subarray(at + HEADER_BYTES, keyEnd),
      value: valueBytes < 0 ? undefined : page.subarray(keyEnd, keyEnd + valueBytes),
    };
  }

  #append(key: Uint8Array, value: Uint8Array | undefined): number {
    const bytes = HEADER_BYTES + key.length + (value?.length ?? 0);
    if (this.#usedBytes + bytes > PAGE_BYTES) {
      this.#pages.push(new Uint8Array(Math.max(bytes, PAGE_BYTES)));
      this.#usedBytes = 0;
    }
    const number = this.#pages.length - 1;
    const page = this.#pages[number] as Uint8Array;
    const at = this.#usedBytes;
    this.#usedBytes += bytes;
    writeLength(page, at, key.length);
    writeLength(page, at + 4, value === undefined ? 0 : value.length + 1);
    page.set(key, at + HEADER_BYTES);
    if (value !== undefined) page.set(value, at + HEADER_BYTES + key.length);
    return number * PAGE_BYTES + at;
  }
}

function writeLength(page: Uint8Array, at: number, length: number): void {
  for (let place = 0; place < 4; place++) page[at + place] = length >>> (8 * place);
}

function readLength(page: Uint8Array, at: number): number {
  const low = (page[at] as number) | ((page[at + 1] as number) << 8);
  return low | ((page[at + 2] as number) << 16) | ((page[at + 3] as number) << 24);
}
