/** The parts of which formats are made: the version byte, and fields that write and read themselves. */

import { assert, ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { OLD_KEY_BYTES_MAX, OPERATIONS_MAX, VALUE_BYTES_MAX } from "../model/command.ts";
import { TRANSACT_DEPTH_MAX } from "../model/txn.ts";

/**
 * Thrown for bytes that a newer version of this program wrote. If they are committed, they can't be
 * skipped, so the node must stop.
 */
export class NewerFormatError extends DecodeError {
  readonly found: number;
  readonly newest: number;

  constructor(format: string, found: number, newest: number) {
    super(
      `${format} has format version ${found}, but this build of Caucus knows only versions up to ${newest}`,
    );
    this.found = found;
    this.newest = newest;
  }
}

/**
 * Reads the version byte that starts every format. Throws DecodeError unless it is 1 to `newest`.
 */
export function readFormatVersion(reader: ByteReader, format: string, newest: number): number {
  const found = reader.u8();
  if (found > newest) throw new NewerFormatError(format, found, newest);
  if (found === 0) throw new DecodeError(`${format} has format version 0, but versions start at 1`);
  return found;
}

/** The number of each name is its position in `names`, counted from `first`. */
export function oneOf<Name>(what: string, names: readonly Name[], first = 0): Field<Name> {
  const last = first + names.length - 1;
  return {
    write: (writer, name) => writer.u8(first + names.indexOf(name)),
    read(reader) {
      const number = reader.u8();
      const name = names[number - first];
      if (name !== undefined) return name;
      throw new DecodeError(`${what} must be ${first} to ${last}, not ${number}`);
    },
  };
}

/** Each item has at least three bytes, so a false count can't reserve much memory. */
export function readListCount(reader: ByteReader): number {
  const count = reader.count(3);
  if (count > OPERATIONS_MAX) {
    throw new DecodeError(`a list must have at most ${OPERATIONS_MAX} items, not ${count}`);
  }
  return count;
}

export interface Field<T> {
  write(writer: ByteWriter, value: T): void;
  /** Bytes are views into those of the reader. @throws DecodeError */
  read(reader: ByteReader): T;
}

/** The order of the properties is the order on the wire. */
export type Fields<T> = { readonly [Name in Exclude<keyof T, "kind">]-?: Field<T[Name]> };

export const BOOLEAN: Field<boolean> = {
  write: (w, value) => w.boolean(value),
  read: (r) => r.boolean(),
};
export const VARINT: Field<number> = { write: (w, n) => w.varint(n), read: (r) => r.varint() };
export const U64: Field<bigint> = { write: (w, n) => w.u64BigInt(n), read: (r) => r.u64BigInt() };
export const KEY: Field<Uint8Array> = bytesField(OLD_KEY_BYTES_MAX);
export const VALUE: Field<Uint8Array> = bytesField(VALUE_BYTES_MAX);

export function bytesField(bytesMax?: number): Field<Uint8Array> {
  return {
    write: (writer, bytes) => writer.bytes(bytes),
    read: (reader) => reader.bytes(bytesMax),
  };
}

export function textField(bytesMax?: number): Field<string> {
  return {
    write: (writer, text) => writer.string(text),
    read: (reader) => reader.string(bytesMax),
  };
}

export function optional<T>(field: Field<T>): Field<T | undefined> {
  return {
    write(writer, value) {
      writer.boolean(value !== undefined);
      if (value !== undefined) field.write(writer, value);
    },
    read: (reader) => (reader.boolean() ? field.read(reader) : undefined),
  };
}

/** A field that takes no bytes, because the format alone tells its value. */
export function implied<T>(value: T): Field<T> {
  return { write: () => undefined, read: () => value };
}

/** `readCount` refuses a false count, which could reserve much memory. */
export function listOf<T>(
  item: Field<T>,
  readCount: (reader: ByteReader) => number = (reader) => reader.count(1),
): Field<readonly T[]> {
  return {
    write(writer, items) {
      writer.varint(items.length);
      for (const each of items) item.write(writer, each);
    },
    read(reader) {
      const items = new Array<T>(readCount(reader));
      for (let at = 0; at < items.length; at++) items[at] = item.read(reader);
      return items;
    },
  };
}

/** A key that is read twice is refused with the message `duplicate`; without it, the last one counts. */
export function mapOf<Key, Value>(
  keys: Field<Key>,
  values: Field<Value>,
  duplicate?: string,
): Field<ReadonlyMap<Key, Value>> {
  return {
    write(writer, map) {
      writer.varint(map.size);
      for (const [key, value] of map) {
        keys.write(writer, key);
        values.write(writer, value);
      }
    },
    read(reader) {
      const map = new Map<Key, Value>();
      const count = reader.count(2);
      for (let at = 0; at < count; at++) map.set(keys.read(reader), values.read(reader));
      if (duplicate !== undefined && map.size !== count) throw new DecodeError(duplicate);
      return map;
    },
  };
}

/** For {@link listOf}: at most `max` items, each of at least `itemBytesMin`. */
export function atMost(
  max: number,
  items: string,
  itemBytesMin: number,
): (reader: ByteReader) => number {
  return (reader) => {
    const count = reader.count(itemBytesMin);
    if (count > max) throw new DecodeError(`there must be at most ${max} ${items}, not ${count}`);
    return count;
  };
}

/** An object as its fields, one after the other. A `kind` is not written, but given to what is read. */
export function struct<T>(fields: Fields<T>, kind?: string): Field<T> {
  const named = Object.entries<Field<unknown>>(fields).map(([name, field]) => ({ name, field }));
  return {
    write(writer, value) {
      for (const { field, name } of named) field.write(writer, value[name as keyof T]);
    },
    read(reader) {
      const value: Record<string, unknown> = kind === undefined ? {} : { kind };
      for (const { field, name } of named) value[name] = field.read(reader);
      return value as T;
    },
  };
}

/**
 * A union as the number of its kind, followed by the fields of that kind. Never reuse a number.
 * `rule` says which numbers are allowed, for the error about any other.
 */
export function variants<T extends { readonly kind: string }>(
  rule: string,
  kinds: { readonly [Kind in T["kind"]]: readonly [number, Fields<T & { kind: Kind }>] },
): Field<T> {
  const all = Object.entries<readonly [number, unknown]>(kinds).map(([kind, [number, fields]]) => {
    return { kind, number, field: struct(fields as Fields<T>, kind) };
  });
  const byKind = new Map(all.map((variant) => [variant.kind, variant]));
  const byNumber = new Map(all.map(({ field, number }) => [number, field]));
  return {
    write(writer, value) {
      const variant = byKind.get(value.kind);
      assert(variant !== undefined, "every kind has a number");
      writer.u8(variant.number);
      variant.field.write(writer, value);
    },
    read(reader) {
      const number = reader.u8();
      const field = byNumber.get(number);
      if (field === undefined) throw new DecodeError(`${rule}, not ${number}`);
      return field.read(reader);
    },
  };
}

/** Ends the nesting of transactions: it writes as `outermost` does, and refuses to read. */
export function tooDeep<T>(what: string, outermost: () => Field<T>): Field<T> {
  return {
    write: (writer, value) => outermost().write(writer, value),
    read() {
      throw new DecodeError(`${what} must be at most ${TRANSACT_DEPTH_MAX} deep`);
    },
  };
}

/** A record that begins with the version of its format. */
export interface RecordCodec<T> {
  /** `format` is 1 by default. */
  encode(value: T, format?: number): Uint8Array;
  /** @throws DecodeError, or its subclass NewerFormatError */
  decode(bytes: Uint8Array): T;
}

/** A record that has only ever had format 1. */
export function recordCodec<T>(name: string, field: Field<T>): RecordCodec<T> {
  return versionedCodec(name, 1, () => field);
}

/** A record with the formats 1 to `newest`. `fieldOf` is called once for each format in use. */
export function versionedCodec<T>(
  name: string,
  newest: number,
  fieldOf: (format: number) => Field<T>,
): RecordCodec<T> {
  const fields: Field<T>[] = [];
  const cached = (format: number): Field<T> => (fields[format] ??= fieldOf(format));
  return {
    encode(value, format = 1) {
      const writer = new ByteWriter(64);
      writer.u8(format);
      cached(format).write(writer, value);
      return writer.finish();
    },
    decode(bytes) {
      const reader = new ByteReader(bytes);
      const value = cached(readFormatVersion(reader, name, newest)).read(reader);
      reader.end();
      return value;
    },
  };
}
