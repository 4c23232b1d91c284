/** The parts that several formats share: the version byte, numbers, keys, names and lists. */

import { type ByteReader, type ByteWriter, DecodeError } from "@caucus/base";
import { OLD_KEY_BYTES_MAX, OPERATIONS_MAX, type Put, VALUE_BYTES_MAX } from "../model/command.ts";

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

export function writeOptional(writer: ByteWriter, number: number | undefined): void {
  writer.boolean(number !== undefined);
  if (number !== undefined) writer.varint(number);
}

export function readOptional(reader: ByteReader): number | undefined {
  return reader.boolean() ? reader.varint() : undefined;
}

export function readKey(reader: ByteReader): Uint8Array {
  return reader.bytes(OLD_KEY_BYTES_MAX);
}

export function readValue(reader: ByteReader): Uint8Array {
  return reader.bytes(VALUE_BYTES_MAX);
}

export function writeKeyValue(writer: ByteWriter, { key, value }: Omit<Put, "kind">): void {
  writer.bytes(key);
  writer.bytes(value);
}

export function readName<T>(reader: ByteReader, what: string, names: readonly T[]): T {
  const number = reader.u8();
  const name = names[number];
  if (name === undefined) {
    throw new DecodeError(`${what} must be 0 to ${names.length - 1}, not ${number}`);
  }
  return name;
}

/** Each item has at least three bytes, so a false count can't reserve much memory. */
export function readList<T>(reader: ByteReader, readItem: () => T): readonly T[] {
  const count = reader.count(3);
  if (count > OPERATIONS_MAX) {
    throw new DecodeError(`a list must have at most ${OPERATIONS_MAX} items, not ${count}`);
  }
  return Array.from({ length: count }, readItem);
}
