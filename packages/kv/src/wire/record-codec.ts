import { ByteReader, ByteWriter, DecodeError, SlabPool } from "@caucus/base";
import type { KeyRecord, StoredRecord } from "../model/record.ts";
import { readFormatVersion } from "./format-version.ts";

/** Records stay in the cache of reads, or in a store in memory. */
const RECORDS = new SlabPool();

/**
 * Format 1 has no lease and contains the value. Records of format 2 exist only from state level 3
 * on.
 */
export const RECORD_FORMAT = 2;

const HAS_LEASE = 1;
const IS_APART = 2;

/** @throws DecodeError, or its subclass NewerFormatError. The value is a view into `bytes`. */
export function decodeRecord(bytes: Uint8Array): KeyRecord {
  const { createRevision, modRevision, version, lease, value } = decodeStoredRecord(bytes);
  if (value === undefined) throw new DecodeError("the value of a record is missing");
  return { createRevision, modRevision, version, lease, value };
}

/**
 * Encodes a record. Its value comes last and needs no length. `isApart`: the value is stored apart,
 * so the record has only its size.
 */
export function encodeRecord(record: KeyRecord, isApart: boolean = false): Uint8Array {
  const { lease, value } = record;
  const isPlain = lease === 0n && !isApart;
  const writer = ByteWriter.pooled(42 + (isApart ? 0 : value.length), RECORDS);
  writer.u8(isPlain ? 1 : RECORD_FORMAT);
  writer.varint(record.createRevision);
  writer.varint(record.modRevision);
  writer.varint(record.version);
  if (isPlain) writer.u8(0);
  else {
    writer.u8((lease === 0n ? 0 : HAS_LEASE) | (isApart ? IS_APART : 0));
    if (lease !== 0n) writer.u64BigInt(lease);
  }
  if (isApart) writer.varint(value.length);
  else writer.raw(value);
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError. The value is a view into `bytes`. */
export function decodeStoredRecord(bytes: Uint8Array): StoredRecord {
  const reader = new ByteReader(bytes);
  const format = readFormatVersion(reader, "key record", RECORD_FORMAT);
  const createRevision = reader.varint();
  const modRevision = reader.varint();
  const version = reader.varint();
  const flags = reader.u8();
  if (flags > (format === 1 ? 0 : HAS_LEASE | IS_APART)) {
    throw new DecodeError(`a record of format ${format} has the flags ${flags}`);
  }
  const lease = (flags & HAS_LEASE) === 0 ? 0n : reader.u64BigInt();
  if ((flags & IS_APART) === 0) {
    const value = reader.raw(reader.remaining);
    return { createRevision, modRevision, version, lease, value, valueBytes: value.length };
  }
  const valueBytes = reader.varint();
  reader.end();
  return { createRevision, modRevision, version, lease, value: undefined, valueBytes };
}
