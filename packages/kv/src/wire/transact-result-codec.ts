/** Encodes and decodes the results of the command `transact` (see docs/wire/kv.md). */
import { assertNever, type ByteReader, type ByteWriter, DecodeError } from "@caucus/base";
import { OLD_KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../model/command.ts";
import type { KeyEntry, KeyRecord } from "../model/record.ts";
import { TRANSACT_DEPTH_MAX } from "../model/transact.ts";
import type { OperationResult } from "../model/transact-result.ts";
import { decodeRecord, encodeRecord } from "./record-codec.ts";

/** The results' numbers on the wire. Never reuse one. */
const GET = 0;
const PUT = 1;
const DELETE = 2;
const TRANSACT = 3;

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
        writer.u8(GET);
        writer.varint(result.count);
        writer.boolean(result.hasValues);
        writeEntries(writer, result.entries);
        break;
      case "put":
        writer.u8(PUT);
        writeEntries(writer, result.previous);
        break;
      case "delete":
        writer.u8(DELETE);
        writer.varint(result.count);
        writeEntries(writer, result.previous);
        break;
      case "transact":
        writer.u8(TRANSACT);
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
    case GET: {
      const count = reader.varint();
      const hasValues = reader.boolean();
      return { kind: "get", count, hasValues, entries: readEntries(reader) };
    }
    case PUT:
      return { kind: "put", previous: readEntries(reader) };
    case DELETE: {
      const count = reader.varint();
      return { kind: "delete", count, previous: readEntries(reader) };
    }
    case TRANSACT: {
      const succeeded = reader.boolean();
      return { kind: "transact", succeeded, results: readOperationResults(reader, depth + 1) };
    }
    default:
      throw new DecodeError(`operation result must be ${GET} to ${TRANSACT}, not ${kind}`);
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
