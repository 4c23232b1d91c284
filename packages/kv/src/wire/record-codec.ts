/** Encodes and decodes the records of keys, and the events of a revision (see docs/wire/kv.md). */

import { ByteReader, ByteWriter, DecodeError, SlabPool } from "@caucus/base";
import type { EventsPart, KeyEvent, KeyRecord, StoredRecord } from "../model/record.ts";
import { readFormatVersion } from "./field-codec.ts";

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

const EVENTS_FORMAT = 1;

/** The number of a kind on the wire is its position in this list, so only append to it. */
const KINDS: readonly KeyEvent["kind"][] = ["put", "delete", "expired", "revoked"];

/** Grows to the size of the largest part, which is below 100 KiB. */
const EVENTS_WRITER = new ByteWriter(1_024);

export function encodeEvents({ elapsedMs, events }: EventsPart): Uint8Array {
  const writer = EVENTS_WRITER;
  writer.truncate(0);
  writer.u8(EVENTS_FORMAT);
  writer.varint(elapsedMs);
  writer.varint(events.length);
  for (const { kind, key, previousBytes, previousRevision } of events) {
    writer.u8(KINDS.indexOf(kind));
    writer.varint(previousRevision);
    writer.varint(previousBytes);
    writer.bytes(key);
  }
  return writer.finish().slice();
}

/** @throws DecodeError, or its subclass NewerFormatError. The keys are views into `bytes`. */
export function decodeEvents(bytes: Uint8Array): EventsPart {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, "events", EVENTS_FORMAT);
  const elapsedMs = reader.varint();
  const count = reader.count(4);
  const events: KeyEvent[] = [];
  for (let place = 0; place < count; place++) {
    const number = reader.u8();
    const kind = KINDS[number];
    if (kind === undefined) {
      throw new DecodeError(`event kind must be 0 to ${KINDS.length - 1}, not ${number}`);
    }
    const previousRevision = reader.varint();
    const previousBytes = reader.varint();
    events.push({ kind, key: reader.bytes(), previousRevision, previousBytes });
  }
  reader.end();
  return { elapsedMs, events };
}
