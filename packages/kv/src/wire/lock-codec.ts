/** Encodes and decodes the queues of locks, and fencing tokens (see docs/wire/kv.md). */
import { ByteReader, ByteWriter } from "@caucus/base";
import { type FencingToken, LOCK_NAME_BYTES_MAX, type ReleaseLock } from "../model/lock-command.ts";
import type { PlaceRecord, QueueRecord } from "../model/state-records.ts";
import { readFormatVersion } from "./field-codec.ts";

const QUEUE_FORMAT = 1;

export function encodeQueue({ first, last, length }: QueueRecord): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u8(QUEUE_FORMAT);
  writer.u64BigInt(first);
  writer.u64BigInt(last);
  writer.varint(length);
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeQueue(bytes: Uint8Array): QueueRecord {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, "queue of a lock", QUEUE_FORMAT);
  const queue = { first: reader.u64BigInt(), last: reader.u64BigInt(), length: reader.varint() };
  reader.end();
  return queue;
}

export function encodePlace(place: PlaceRecord): Uint8Array {
  const writer = new ByteWriter(40);
  writer.u8(QUEUE_FORMAT);
  writer.varint(place.token);
  writer.u64BigInt(place.previous);
  writer.u64BigInt(place.next);
  writer.varint(place.attempt);
  writer.boolean(place.isConfirmed);
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodePlace(bytes: Uint8Array): PlaceRecord {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, "place in a queue", QUEUE_FORMAT);
  const place: PlaceRecord = {
    token: reader.varint(),
    previous: reader.u64BigInt(),
    next: reader.u64BigInt(),
    attempt: reader.varint(),
    isConfirmed: reader.boolean(),
  };
  reader.end();
  return place;
}

export function writeToken(writer: ByteWriter, { lock, token }: FencingToken): void {
  writer.bytes(lock);
  writer.varint(token);
}

export function readToken(reader: ByteReader): FencingToken {
  return { lock: reader.bytes(LOCK_NAME_BYTES_MAX), token: reader.varint() };
}

export function writeClaim(writer: ByteWriter, claim: Omit<ReleaseLock, "kind">): void {
  writeToken(writer, claim);
  writer.u64BigInt(claim.lease);
}

export function readClaim(reader: ByteReader): Omit<ReleaseLock, "kind"> {
  return { ...readToken(reader), lease: reader.u64BigInt() };
}
