/**
 * Writes records as etcd's `KeyValue`. A list has thousands of them, and the protobuf library takes
 * longer for each than the database does.
 */
import type { KeyEntry } from "@caucus/kv";
import type { EncodedRows } from "@caucus/node/page-format";

/** The first byte of each field: its number, and whether a length follows. */
const KEY = 0x0a;
const CREATE_REVISION = 0x10;
const MOD_REVISION = 0x18;
const VERSION = 0x20;
const VALUE = 0x2a;
const LEASE = 0x30;

/** Encodes the entries as the repeated field with this number, which must be below 16. */
export function encodeKeyValues(field: number, entries: readonly KeyEntry[]): Uint8Array {
  return keyValueRows(field, entries).bytes;
}

/** Like `encodeKeyValues`, with the end of each entry. */
export function keyValueRows(field: number, entries: readonly KeyEntry[]): EncodedRows {
  const sizes = entries.map(keyValueSize);
  const bytes = Buffer.allocUnsafe(sizes.reduce((sum, size) => sum + nestedSize(size), 0));
  let at = 0;
  const ends = entries.map((entry, place) => {
    at = writeKeyValue(
      bytes,
      writeField(bytes, at, (field << 3) | 2, sizes[place] as number),
      entry,
    );
    return at;
  });
  return { bytes, ends };
}

export function keyValueSize({ key, record }: KeyEntry): number {
  const { createRevision, lease, modRevision, value, version } = record;
  const numbers = fieldSize(createRevision) + fieldSize(modRevision) + fieldSize(version);
  const ofLease = lease === 0n ? 0 : 1 + Math.ceil(lease.toString(2).length / 7);
  return nestedSize(key.length) + numbers + nestedSize(value.length) + ofLease;
}

/** Writes the fields of one `KeyValue` at `start`, and returns where they end. */
export function writeKeyValue(target: Uint8Array, start: number, entry: KeyEntry): number {
  const { key, record } = entry;
  let at = writeField(target, start, KEY, key.length);
  target.set(key, at);
  at = writeField(target, at + key.length, CREATE_REVISION, record.createRevision);
  at = writeField(target, at, MOD_REVISION, record.modRevision);
  at = writeField(target, at, VERSION, record.version);
  at = writeField(target, at, VALUE, record.value.length);
  target.set(record.value, at);
  at += record.value.length;
  if (record.lease === 0n) return at;
  // A negative id of etcd is written as its 64 bits, which is how the state has it.
  target[at++] = LEASE;
  let rest = record.lease;
  for (; rest > 0x7fn; rest >>= 7n) target[at++] = Number(rest & 0x7fn) | 0x80;
  target[at++] = Number(rest);
  return at;
}

/** Finds the fields of one row of `keyValueRows` after another, without making an object for any. */
export class KeyValueCursor {
  keyBytes = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  valueBytes = 0;
  /** Where the next row begins. */
  end = 0;
  #rows: Uint8Array = new Uint8Array(0);
  #tag = 0;
  #at = 0;
  /** Where the fields begin, and where the field of the value begins and ends. */
  #start = 0;
  #valueStart = 0;
  #valueEnd = 0;

  get value(): Uint8Array {
    return this.#rows.subarray(this.#valueEnd - this.valueBytes, this.#valueEnd);
  }

  /** Moves to the row that begins at `start`. */
  read(rows: Uint8Array, start: number): this {
    this.#rows = rows;
    this.#tag = rows[start] as number;
    this.#at = start;
    this.end = rows.length;
    const size = this.#field(this.#tag);
    this.#start = this.#at;
    this.end = this.#at + size;
    this.keyBytes = this.#field(KEY);
    this.#at += this.keyBytes;
    this.createRevision = this.#field(CREATE_REVISION);
    this.modRevision = this.#field(MOD_REVISION);
    this.version = this.#field(VERSION);
    this.#valueStart = this.#at;
    this.valueBytes = this.#field(VALUE);
    this.#valueEnd = this.#at + this.valueBytes;
    return this;
  }

  /** That of the fields of the row. */
  size(dropsValue: boolean): number {
    return this.end - this.#start - (dropsValue ? this.#valueEnd - this.#valueStart : 0);
  }

  /** Returns where the copy ends. */
  copyTo(target: Uint8Array, start: number, dropsValue: boolean): number {
    const size = this.size(dropsValue);
    const at = writeField(target, start, this.#tag, size);
    target.set(this.#rows.subarray(this.#start, dropsValue ? this.#valueStart : this.end), at);
    if (dropsValue)
      target.set(
        this.#rows.subarray(this.#valueEnd, this.end),
        at + this.#valueStart - this.#start,
      );
    return at + size;
  }

  /** The number or length after the tag; 0 if another field comes next. */
  #field(tag: number): number {
    if (this.#at === this.end || this.#rows[this.#at] !== tag) return 0;
    let number = 0;
    for (let byte = 0x80, weight = 1; byte > 0x7f; weight *= 0x80) {
      byte = this.#rows[++this.#at] as number;
      number += (byte & 0x7f) * weight;
    }
    this.#at++;
    return number;
  }
}

/** The size of a field with so many bytes, including its tag and length. */
export function nestedSize(bytes: number): number {
  return fieldSize(bytes) + bytes;
}

/** Writes a tag and a number or length, unless that is 0. Returns where they end. */
export function writeField(target: Uint8Array, start: number, tag: number, number: number): number {
  if (number === 0) return start;
  let at = start;
  target[at++] = tag;
  let rest = number;
  for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) target[at++] = (rest & 0x7f) | 0x80;
  target[at++] = rest;
  return at;
}

function fieldSize(number: number): number {
  let size = number === 0 ? 0 : 2;
  for (let rest = number; rest > 0x7f; rest = Math.floor(rest / 0x80)) size++;
  return size;
}
