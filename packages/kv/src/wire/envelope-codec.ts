/**
 * Encodes and decodes log entries: the leader's timestamps and the principal, followed by an encoded
 * command (see docs/wire/kv.md).
 */
import { ByteReader, ByteWriter, DecodeError, SlabPool } from "@caucus/base";
import type { LeaderStamps } from "../model/command.ts";
import { readFormatVersion } from "./field-codec.ts";

/**
 * This version never changes, because additions are optional fields. Format 1 held only the leader's
 * time.
 */
const ENVELOPE_FORMAT = 2;

/**
 * Field numbers of the envelope, in ascending order. Never reuse one. A build skips fields that it
 * does not know, so a new field may affect how commands are applied only from a new state level on.
 * Reserved: 3 for the remaining time.
 */
const FIELDS = {
  leaderTimeMs: 1,
  principal: 2,
  elapsedMs: 4,
  dateMs: 5,
  copyingBytesMax: 6,
  compactingBytesMax: 7,
} as const;

/** The log caches tens of thousands of entries. Among heartbeats, each would keep a whole slab. */
const ENTRIES = new SlabPool();

/**
 * Makes the log entry for an encoded command without encoding it again. Timestamps must be safe
 * integers ≥ 0. `principal` is encoded too.
 */
export function wrapCommand(
  command: Uint8Array,
  stamps: Partial<LeaderStamps>,
  principal?: Uint8Array,
): Uint8Array {
  const writer = ByteWriter.pooled(
    ENVELOPE_HEADER_BYTES + (principal?.length ?? 0) + command.length,
    ENTRIES,
  );
  writeEnvelopeHeader(writer, stamps, principal);
  writer.raw(command);
  return writer.finish();
}

/** A log entry whose command is not decoded yet, because it may need a higher state level. */
export interface OpenedEnvelope {
  readonly stamps: LeaderStamps;
  /** For `decodePrincipal`. It means nothing below state level 5. */
  readonly principal: Uint8Array | undefined;
  /** The encoded command, for `levelOfCommand` and `decodeCommand`. A view into the entry. */
  readonly command: Uint8Array;
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function openEnvelope(bytes: Uint8Array): OpenedEnvelope {
  const reader = new ByteReader(bytes);
  const format = readFormatVersion(reader, "command envelope", ENVELOPE_FORMAT);
  if (format > 1) return readFields(reader);
  const stamps = { leaderTimeMs: reader.u64(), elapsedMs: 0, dateMs: 0 };
  return { stamps, principal: undefined, command: reader.raw(reader.remaining) };
}

/** Whether this build can open the envelope. Its command may still need a higher state level. */
export function isEnvelope(bytes: Uint8Array): boolean {
  try {
    openEnvelope(bytes);
    return true;
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

const ENVELOPE_HEADER_BYTES: number = 2 + 10 * Object.keys(FIELDS).length;

function writeEnvelopeHeader(
  writer: ByteWriter,
  stamps: Partial<LeaderStamps>,
  principal: Uint8Array | undefined,
): void {
  writer.u8(ENVELOPE_FORMAT);
  const { dateMs = 0, elapsedMs = 0, leaderTimeMs = 0 } = stamps;
  const stampCount = Math.sign(leaderTimeMs) + Math.sign(elapsedMs) + Math.sign(dateMs);
  const { compactingBytesMax, copyingBytesMax } = stamps;
  const limitCount =
    Number(copyingBytesMax !== undefined) + Number(compactingBytesMax !== undefined);
  writer.varint(stampCount + limitCount + (principal === undefined ? 0 : 1));
  writeStamp(writer, FIELDS.leaderTimeMs, leaderTimeMs);
  if (principal !== undefined) {
    writer.varint(FIELDS.principal);
    writer.bytes(principal);
  }
  writeStamp(writer, FIELDS.elapsedMs, elapsedMs);
  writeStamp(writer, FIELDS.dateMs, dateMs);
  if (copyingBytesMax !== undefined) writeNumber(writer, FIELDS.copyingBytesMax, copyingBytesMax);
  if (compactingBytesMax !== undefined)
    writeNumber(writer, FIELDS.compactingBytesMax, compactingBytesMax);
}

function writeStamp(writer: ByteWriter, field: number, stampMs: number): void {
  if (stampMs !== 0) writeNumber(writer, field, stampMs);
}

function writeNumber(writer: ByteWriter, field: number, value: number): void {
  writer.varint(field);
  writer.varint(8);
  writer.u64(value);
}

/** Missing timestamps are 0. */
function readFields(reader: ByteReader): OpenedEnvelope {
  const stamps: { -readonly [Name in keyof LeaderStamps]: LeaderStamps[Name] } = {
    leaderTimeMs: 0,
    elapsedMs: 0,
    dateMs: 0,
  };
  let principal: Uint8Array | undefined;
  let previous = 0;
  const count = reader.count(2);
  for (let place = 0; place < count; place++) {
    const field = reader.varint();
    if (field <= previous)
      throw new DecodeError(
        `field ${field} follows field ${previous}, but fields must be in ascending order`,
      );
    previous = field;
    const length = reader.varint();
    const end = reader.offset + length;
    if (field === FIELDS.leaderTimeMs) stamps.leaderTimeMs = reader.u64();
    else if (field === FIELDS.principal) principal = reader.raw(length);
    else if (field === FIELDS.elapsedMs) stamps.elapsedMs = reader.u64();
    else if (field === FIELDS.dateMs) stamps.dateMs = reader.u64();
    else if (field === FIELDS.copyingBytesMax) stamps.copyingBytesMax = reader.u64();
    else if (field === FIELDS.compactingBytesMax) stamps.compactingBytesMax = reader.u64();
    else reader.skip(length);
    if (reader.offset !== end)
      throw new DecodeError(`field ${field} does not end after its ${length} bytes`);
  }
  return { stamps, principal, command: reader.raw(reader.remaining) };
}
