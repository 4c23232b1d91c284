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
