/** Encodes and decodes the queues of locks, and the commands on locks (see docs/wire/kv.md). */
import { ByteReader, ByteWriter } from "@caucus/base";
import {
  CLAIM_VALUE_BYTES_MAX,
  type FencingToken,
  LOCK_NAME_BYTES_MAX,
  type LockCommand,
} from "../model/lock-command.ts";
import type { PlaceRecord, QueueRecord } from "../model/state-records.ts";
import { readFormatVersion } from "./format-version.ts";

const QUEUE_FORMAT = 1;

/** The commands' numbers on the wire, since command format 5. Never reuse one. */
const NUMBERS: Readonly<Record<LockCommand["kind"], number>> = {
  "acquire-lock": 23,
  "confirm-claim": 24,
  "withdraw-claim": 25,
  "release-lock": 26,
  proclaim: 27,
};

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

export function writeLockCommand(writer: ByteWriter, command: LockCommand): void {
  writer.u8(NUMBERS[command.kind]);
  if (command.kind === "acquire-lock") {
    writer.bytes(command.lock);
    writer.u64BigInt(command.lease);
    writer.bytes(command.value);
    writer.boolean(command.mayWait);
    return;
  }
  writeToken(writer, command);
  if (command.kind === "proclaim") writer.bytes(command.value);
  else writer.u64BigInt(command.lease);
  if (command.kind === "withdraw-claim") writer.varint(command.attempt);
}

/** Returns undefined if `number` is not that of a command on locks. */
export function readLockCommand(reader: ByteReader, number: number): LockCommand | undefined {
  switch (number) {
    case NUMBERS["acquire-lock"]:
      return {
        kind: "acquire-lock",
        lock: reader.bytes(LOCK_NAME_BYTES_MAX),
        lease: reader.u64BigInt(),
        value: reader.bytes(CLAIM_VALUE_BYTES_MAX),
        mayWait: reader.boolean(),
      };
    case NUMBERS["confirm-claim"]:
      return { kind: "confirm-claim", ...readToken(reader), lease: reader.u64BigInt() };
    case NUMBERS["withdraw-claim"]: {
      const claim = { ...readToken(reader), lease: reader.u64BigInt() };
      return { kind: "withdraw-claim", ...claim, attempt: reader.varint() };
    }
    case NUMBERS["release-lock"]:
      return { kind: "release-lock", ...readToken(reader), lease: reader.u64BigInt() };
    case NUMBERS.proclaim:
      return { kind: "proclaim", ...readToken(reader), value: reader.bytes(CLAIM_VALUE_BYTES_MAX) };
    default:
      return undefined;
  }
}
