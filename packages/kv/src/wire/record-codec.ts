/** Encodes and decodes the records of keys, and the events of a revision (see docs/wire/kv.md). */

import { ByteReader, ByteWriter, DecodeError, SlabPool } from "@caucus/base";
import {
  type EventsPart,
  type KeyEvent,
  type KeyRecord,
  type RecordHead,
  type StoredRecord,
  withValue,
} from "../model/record.ts";
import { CONSUL_FIELDS } from "./consul-codec.ts";
import { readFormatVersion, textField } from "./field-codec.ts";

/** Records stay in the cache of reads, or in a store in memory. */
const RECORDS = new SlabPool();

/**
 * Format 1 has no lease and contains the value. Records of format 2 exist only from state level 3
 * on, and those of format 3, which have the last two flags, from level 10.
 */
export const RECORD_FORMAT = 3;

const HAS_LEASE = 1;
const IS_APART = 2;
const HAS_CONSUL_FIELDS = 4;
const HAS_VALUE_REVISION = 8;
/** By format. */
const FLAGS_MAX: readonly number[] = [0, 0, 3, 15];

/** @throws DecodeError, or its subclass NewerFormatError. The value is a view into `bytes`. */
export function decodeRecord(bytes: Uint8Array): KeyRecord {
  const stored = decodeStoredRecord(bytes);
  if (stored.value === undefined) throw new DecodeError("the value of a record is missing");
  return withValue(stored, stored.value);
}

/**
 * Encodes a record. Its value comes last and needs no length. `isApart`: the value is stored apart,
 * so the record has only its size.
 */
export function encodeRecord(record: KeyRecord, isApart: boolean = false): Uint8Array {
  const { value } = record;
  return encodeStored(record, isApart ? undefined : value, value.length, undefined);
}

/** The last three arguments are those of a {@link StoredRecord}. */
export function encodeStored(
  { consul, createRevision, lease, modRevision, version }: RecordHead,
  value: Uint8Array | undefined,
  valueBytes: number,
  valueRevision: number | undefined,
): Uint8Array {
  const flags =
    (lease === 0n ? 0 : HAS_LEASE) |
    (value === undefined ? IS_APART : 0) |
    (consul === undefined ? 0 : HAS_CONSUL_FIELDS) |
    (valueRevision === undefined ? 0 : HAS_VALUE_REVISION);
  const format = flags === 0 ? 1 : flags < HAS_CONSUL_FIELDS ? 2 : 3;
  const writer = ByteWriter.pooled((format === 3 ? 104 : 42) + (value?.length ?? 0), RECORDS);
  writer.u8(format);
  writer.varint(createRevision);
  writer.varint(modRevision);
  writer.varint(version);
  writer.u8(flags);
  if (lease !== 0n) writer.u64BigInt(lease);
  if (consul !== undefined) CONSUL_FIELDS.write(writer, consul);
  if (valueRevision !== undefined) writer.varint(valueRevision);
  if (value === undefined) writer.varint(valueBytes);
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
  if (flags > (FLAGS_MAX[format] as number)) {
    throw new DecodeError(`a record of format ${format} has the flags ${flags}`);
  }
  const lease = (flags & HAS_LEASE) === 0 ? 0n : reader.u64BigInt();
  const consul = (flags & HAS_CONSUL_FIELDS) === 0 ? undefined : CONSUL_FIELDS.read(reader);
  const valueRevision = (flags & HAS_VALUE_REVISION) === 0 ? undefined : reader.varint();
  const value = (flags & IS_APART) === 0 ? reader.raw(reader.remaining) : undefined;
  const valueBytes = value?.length ?? reader.varint();
  reader.end();
  return flags < HAS_CONSUL_FIELDS
    ? { createRevision, modRevision, version, lease, value, valueBytes }
    : { createRevision, modRevision, version, lease, value, valueBytes, consul, valueRevision };
}

/** Format 2 has a stamp, and is written from state level 12 on. */
const EVENTS_FORMAT = 2;

/** When a revision was made, and by whom. 0 and the empty text mean that it is not known. */
export interface RevisionStamp {
  readonly dateMs: number;
  readonly user: string;
}

const USER = textField();

/** Since state level 10, added to the kind of an event that has a `previousValueRevision`. */
const NAMES_VALUE = 0x80;

/** The number of a kind on the wire is its position in this list, so only append to it. */
const KINDS: readonly KeyEvent["kind"][] = ["put", "delete", "expired", "revoked"];

/** Grows to the size of the largest part, which is below 100 KiB. */
const EVENTS_WRITER = new ByteWriter(1_024);

export function encodeEvents({ elapsedMs, events }: EventsPart, stamp?: RevisionStamp): Uint8Array {
  const writer = EVENTS_WRITER;
  writer.truncate(0);
  writer.u8(stamp === undefined ? 1 : EVENTS_FORMAT);
  if (stamp !== undefined) {
    writer.varint(stamp.dateMs);
    USER.write(writer, stamp.user);
  }
  writer.varint(elapsedMs);
  writer.varint(events.length);
  for (const { kind, key, previousBytes, previousRevision, previousValueRevision } of events) {
    writer.u8(KINDS.indexOf(kind) + (previousValueRevision === undefined ? 0 : NAMES_VALUE));
    writer.varint(previousRevision);
    writer.varint(previousBytes);
    writer.bytes(key);
    if (previousValueRevision !== undefined) writer.varint(previousValueRevision);
  }
  return writer.finish().slice();
}

/** @throws DecodeError, or its subclass NewerFormatError. The keys are views into `bytes`. */
export function decodeEvents(bytes: Uint8Array): EventsPart {
  const reader = skipStamp(bytes);
  const elapsedMs = reader.varint();
  const count = reader.count(4);
  const events: KeyEvent[] = [];
  for (let place = 0; place < count; place++) {
    const number = reader.u8();
    const kind = KINDS[number & ~NAMES_VALUE];
    if (kind === undefined) {
      throw new DecodeError(`event kind must be 0 to ${KINDS.length - 1}, not ${number}`);
    }
    const previousRevision = reader.varint();
    const previousBytes = reader.varint();
    const event = { kind, key: reader.bytes(), previousRevision, previousBytes };
    events.push(
      number < NAMES_VALUE ? event : { ...event, previousValueRevision: reader.varint() },
    );
  }
  reader.end();
  return { elapsedMs, events };
}

/** Reads only the stamp of encoded events. Throws like {@link decodeEvents}. */
export function decodeStamp(bytes: Uint8Array): RevisionStamp {
  const reader = new ByteReader(bytes);
  if (readFormatVersion(reader, "events", EVENTS_FORMAT) === 1) return { dateMs: 0, user: "" };
  return { dateMs: reader.varint(), user: USER.read(reader) };
}

function skipStamp(bytes: Uint8Array): ByteReader {
  const reader = new ByteReader(bytes);
  if (readFormatVersion(reader, "events", EVENTS_FORMAT) === 1) return reader;
  reader.varint();
  reader.skip(reader.varint());
  return reader;
}

/** Tells of the keys that encoded events create (1) or delete (-1), and makes no object for the others. */
export function visitGrowth(
  bytes: Uint8Array,
  changed: (key: Uint8Array, by: number) => void,
): void {
  const reader = skipStamp(bytes);
  reader.varint();
  for (let left = reader.count(4); left > 0; left--) {
    const number = reader.u8();
    const by = Number(KINDS[number & ~NAMES_VALUE] === "put") - Number(reader.varint() !== 0);
    reader.varint();
    if (by === 0) reader.skip(reader.varint());
    else changed(reader.bytes(), by);
    if (number >= NAMES_VALUE) reader.varint();
  }
  reader.end();
}
