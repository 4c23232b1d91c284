/**
 * Encodes and decodes the results of commands. Sessions keep them, and the leader sends them to the
 * node that forwarded the command.
 */
import { assertNever, ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { OLD_KEY_BYTES_MAX, OPERATIONS_MAX, VALUE_BYTES_MAX } from "../model/command.ts";
import type { KeyEntry, KeyRecord } from "../model/record.ts";
import type { CommandResult, OperationResult, RefusedResult } from "../model/result.ts";
import { TRANSACT_DEPTH_MAX } from "../model/txn.ts";
import { readFormatVersion } from "./field-codec.ts";
import { decodeRecord, encodeRecord } from "./record-codec.ts";

export const RESULT_FORMAT = 1;

/** The results' numbers on the wire. Never reuse one. */
const DONE = 1;
const TRANSACTION = 2;
const COMPARE_AND_SET = 3;
const SESSION = 4;
const REFUSED = 5;
const LEASE = 6;
const TRANSACT = 8;
const CLAIM = 9;

type RefusalReason = RefusedResult["reason"];

/** A reason's number is its position in this list, counted from 1, so only append to the list. */
const REASONS: readonly RefusalReason[] = [
  "session-expired",
  "session-limit",
  "sequence-gone",
  "too-many-keys",
  "invalid",
  "state-level",
  "compacted",
  "future-revision",
  "lease-not-found",
  "lease-exists",
  "lease-limit",
  "missing-key",
  "sequence-reused",
  "lock-held",
  "lock-lost",
  "no-claim",
  "wrong-token",
  "no-credential",
  "invalid-credential",
  "expired-credential",
  "permission-denied",
  "quota",
];

const MESSAGE_BYTES_MAX = 4096;

export function encodeResult(result: CommandResult): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(RESULT_FORMAT);
  switch (result.kind) {
    case "done":
      writer.u8(DONE);
      writer.varint(result.revision);
      writer.varint(result.count);
      writeMaybeRecord(writer, result.previous);
      break;
    case "transaction":
      writer.u8(TRANSACTION);
      writer.varint(result.revision);
      writer.boolean(result.succeeded);
      writer.varint(result.previous.length);
      for (const record of result.previous) writeMaybeRecord(writer, record);
      break;
    case "transact":
      writer.u8(TRANSACT);
      writer.varint(result.revision);
      writer.boolean(result.succeeded);
      writer.boolean(result.isComplete);
      writeOperationResults(writer, result.results);
      break;
    case "compare-and-set":
      writer.u8(COMPARE_AND_SET);
      writer.varint(result.revision);
      writer.boolean(result.succeeded);
      writeMaybeRecord(writer, result.current);
      break;
    case "session":
      writer.u8(SESSION);
      writer.varint(result.revision);
      writer.varint(result.session);
      break;
    case "lease":
      writer.u8(LEASE);
      writer.varint(result.revision);
      writer.u64BigInt(result.lease);
      break;
    case "claim":
      writer.u8(CLAIM);
      writer.varint(result.revision);
      writer.varint(result.token);
      writer.boolean(result.isHolder);
      writer.varint(result.attempt);
      break;
    case "refused":
      writer.u8(REFUSED);
      writer.u8(REASONS.indexOf(result.reason) + 1);
      writer.string(result.message);
      break;
    default:
      assertNever(result);
  }
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError. Values are views into `bytes`. */
export function decodeResult(bytes: Uint8Array): CommandResult {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, "command result", RESULT_FORMAT);
  const result = readResult(reader);
  reader.end();
  return result;
}

function readResult(reader: ByteReader): CommandResult {
  const number = reader.u8();
  switch (number) {
    case DONE: {
      const revision = reader.varint();
      const count = reader.varint();
      return { kind: "done", revision, count, previous: readMaybeRecord(reader) };
    }
    case TRANSACTION: {
      const revision = reader.varint();
      const succeeded = reader.boolean();
      const count = reader.count(1);
      if (count > OPERATIONS_MAX) {
        throw new DecodeError(
          `there must be at most ${OPERATIONS_MAX} previous records, not ${count}`,
        );
      }
      const previous: (KeyRecord | undefined)[] = [];
      for (let i = 0; i < count; i++) previous.push(readMaybeRecord(reader));
      return { kind: "transaction", revision, succeeded, previous };
    }
    case COMPARE_AND_SET: {
      const revision = reader.varint();
      const succeeded = reader.boolean();
      return { kind: "compare-and-set", revision, succeeded, current: readMaybeRecord(reader) };
    }
    case SESSION: {
      const revision = reader.varint();
      return { kind: "session", revision, session: reader.varint() };
    }
    case REFUSED: {
      const reasonNumber = reader.u8();
      const reason = REASONS[reasonNumber - 1];
      if (reason === undefined) {
        throw new DecodeError(`refusal reason must be 1 to ${REASONS.length}, not ${reasonNumber}`);
      }
      return { kind: "refused", reason, message: reader.string(MESSAGE_BYTES_MAX) };
    }
    case LEASE:
      return { kind: "lease", revision: reader.varint(), lease: reader.u64BigInt() };
    case CLAIM: {
      const [revision, token] = [reader.varint(), reader.varint()];
      const isHolder = reader.boolean();
      return { kind: "claim", revision, token, isHolder, attempt: reader.varint() };
    }
    case TRANSACT: {
      const revision = reader.varint();
      const succeeded = reader.boolean();
      const isComplete = reader.boolean();
      const results = readOperationResults(reader);
      return { kind: "transact", revision, succeeded, isComplete, results };
    }
    default:
      throw new DecodeError(`result kind must be 1 to 6, 8 or 9, not ${number}`);
  }
}

/** The results' numbers on the wire. Never reuse one. */
const OF_GET = 0;
const OF_PUT = 1;
const OF_DELETE = 2;
const OF_TRANSACT = 3;

/** An encoded record has at most 64 bytes more than its value. */
const RECORD_BYTES_MAX = VALUE_BYTES_MAX + 64;

export function writeOperationResults(
  writer: ByteWriter,
  results: readonly OperationResult[],
): void {
  writer.varint(results.length);
  for (const result of results) {
    switch (result.kind) {
      case "get":
        writer.u8(OF_GET);
        writer.varint(result.count);
        writer.boolean(result.hasValues);
        writeEntries(writer, result.entries);
        break;
      case "put":
        writer.u8(OF_PUT);
        writeEntries(writer, result.previous);
        break;
      case "delete":
        writer.u8(OF_DELETE);
        writer.varint(result.count);
        writeEntries(writer, result.previous);
        break;
      case "transact":
        writer.u8(OF_TRANSACT);
        writer.boolean(result.succeeded);
        writeOperationResults(writer, result.results);
        break;
      default:
        assertNever(result);
    }
  }
}

export function readOperationResults(reader: ByteReader, depth = 1): readonly OperationResult[] {
  if (depth > TRANSACT_DEPTH_MAX) {
    throw new DecodeError(`results must be at most ${TRANSACT_DEPTH_MAX} deep`);
  }
  return Array.from({ length: reader.count(2) }, () => readOperationResult(reader, depth));
}

function readOperationResult(reader: ByteReader, depth: number): OperationResult {
  const kind = reader.u8();
  switch (kind) {
    case OF_GET: {
      const count = reader.varint();
      const hasValues = reader.boolean();
      return { kind: "get", count, hasValues, entries: readEntries(reader) };
    }
    case OF_PUT:
      return { kind: "put", previous: readEntries(reader) };
    case OF_DELETE: {
      const count = reader.varint();
      return { kind: "delete", count, previous: readEntries(reader) };
    }
    case OF_TRANSACT: {
      const succeeded = reader.boolean();
      return { kind: "transact", succeeded, results: readOperationResults(reader, depth + 1) };
    }
    default:
      throw new DecodeError(`operation result must be ${OF_GET} to ${OF_TRANSACT}, not ${kind}`);
  }
}

function writeEntries(writer: ByteWriter, entries: readonly KeyEntry[]): void {
  writer.varint(entries.length);
  for (const { key, record } of entries) {
    writer.bytes(key);
    writer.bytes(encodeRecord(record));
  }
}

function readEntries(reader: ByteReader): readonly KeyEntry[] {
  return Array.from({ length: reader.count(2) }, () => ({
    key: reader.bytes(OLD_KEY_BYTES_MAX),
    record: decodeRecord(reader.bytes(RECORD_BYTES_MAX)),
  }));
}

export function writeMaybeRecord(writer: ByteWriter, record: KeyRecord | undefined): void {
  writer.boolean(record !== undefined);
  if (record !== undefined) writer.bytes(encodeRecord(record));
}

export function readMaybeRecord(reader: ByteReader): KeyRecord | undefined {
  return reader.boolean() ? decodeRecord(reader.bytes(RECORD_BYTES_MAX)) : undefined;
}
