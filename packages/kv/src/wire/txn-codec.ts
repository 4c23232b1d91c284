/** Encodes and decodes the command `transact` (see docs/wire/kv.md). */
import { assertNever, type ByteReader, type ByteWriter, DecodeError } from "@caucus/base";
import { OLD_KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../model/command.ts";
import type { KeySelection } from "../model/key-range.ts";
import {
  type Comparison,
  type GetKeys,
  type KeyCondition,
  type KeyOperation,
  type PutKey,
  TRANSACT_DEPTH_MAX,
  type Txn,
} from "../model/txn.ts";
import { readList, readName } from "./field-codec.ts";

/** The number of each name is its position in the list, so only append to the lists. */
const COMPARISONS: readonly Comparison[] = [
  "equal",
  "not-equal",
  "greater",
  "less",
  "greater-equal",
  "less-equal",
];
const FIELDS: readonly KeyCondition["field"][] = [
  "value",
  "version",
  "createRevision",
  "modRevision",
  "lease",
];
const OPERATIONS: readonly KeyOperation["kind"][] = ["get", "put", "delete", "transact"];
const RETURNS: readonly GetKeys["returns"][] = ["records", "keys", "count"];

export function writeTxn(writer: ByteWriter, command: Txn): void {
  writeKeyConditions(writer, command.conditions);
  for (const branch of [command.success, command.failure]) {
    writer.varint(branch.length);
    for (const operation of branch) writeOperation(writer, operation);
  }
}

export function readTxn(reader: ByteReader, depth = 1): Txn {
  if (depth > TRANSACT_DEPTH_MAX) {
    throw new DecodeError(`transactions must be at most ${TRANSACT_DEPTH_MAX} deep`);
  }
  const readAny = (): KeyOperation => readOperation(reader, depth);
  return {
    kind: "transact",
    conditions: readKeyConditions(reader),
    success: readList(reader, readAny),
    failure: readList(reader, readAny),
  };
}

export function writeKeyConditions(writer: ByteWriter, conditions: readonly KeyCondition[]): void {
  writer.varint(conditions.length);
  for (const condition of conditions) writeCondition(writer, condition);
}

export function readKeyConditions(reader: ByteReader): readonly KeyCondition[] {
  return readList(reader, () => readCondition(reader));
}

function writeCondition(writer: ByteWriter, condition: KeyCondition): void {
  writer.u8(FIELDS.indexOf(condition.field));
  writer.u8(COMPARISONS.indexOf(condition.comparison));
  writeKeys(writer, condition.keys);
  if (condition.field === "value") writer.bytes(condition.operand);
  else if (condition.field === "lease") writer.u64BigInt(condition.operand);
  else writer.varint(condition.operand);
}

function readCondition(reader: ByteReader): KeyCondition {
  const field = readName(reader, "condition field", FIELDS);
  const comparison = readName(reader, "comparison", COMPARISONS);
  const keys = readKeys(reader);
  if (field === "value") {
    return { field, comparison, keys, operand: reader.bytes(VALUE_BYTES_MAX) };
  }
  if (field === "lease") return { field, comparison, keys, operand: reader.u64BigInt() };
  return { field, comparison, keys, operand: reader.varint() };
}

function writeOperation(writer: ByteWriter, operation: KeyOperation): void {
  writer.u8(OPERATIONS.indexOf(operation.kind));
  switch (operation.kind) {
    case "get":
      writeKeys(writer, operation.keys);
      writer.varint(operation.revision ?? 0);
      writer.u8(RETURNS.indexOf(operation.returns));
      writer.varint(operation.limit);
      return;
    case "put":
      writer.bytes(operation.key);
      writer.boolean(operation.value !== undefined);
      if (operation.value !== undefined) writer.bytes(operation.value);
      writer.boolean(operation.lease !== undefined);
      if (operation.lease !== undefined) writer.u64BigInt(operation.lease);
      writer.boolean(operation.returnPrevious);
      return;
    case "delete":
      writeKeys(writer, operation.keys);
      writer.boolean(operation.returnPrevious);
      return;
    case "transact":
      writeTxn(writer, operation);
      return;
    default:
      assertNever(operation);
  }
}

function readOperation(reader: ByteReader, depth: number): KeyOperation {
  const kind = readName(reader, "operation kind", OPERATIONS);
  switch (kind) {
    case "get": {
      const keys = readKeys(reader);
      const revision = reader.varint();
      const returns = readName(reader, "returns", RETURNS);
      const limit = reader.varint();
      return { kind, keys, revision: revision === 0 ? undefined : revision, returns, limit };
    }
    case "put":
      return readPut(reader);
    case "delete":
      return { kind, keys: readKeys(reader), returnPrevious: reader.boolean() };
    case "transact":
      return readTxn(reader, depth + 1);
    default:
      return assertNever(kind);
  }
}

function readPut(reader: ByteReader): PutKey {
  return {
    kind: "put",
    key: reader.bytes(OLD_KEY_BYTES_MAX),
    value: reader.boolean() ? reader.bytes(VALUE_BYTES_MAX) : undefined,
    lease: reader.boolean() ? reader.u64BigInt() : undefined,
    returnPrevious: reader.boolean(),
  };
}

/** What follows the first key. */
const ONE_KEY = 0;
const BOUNDED = 1;
const UNBOUNDED = 2;

function writeKeys(writer: ByteWriter, keys: KeySelection): void {
  if ("key" in keys) {
    writer.u8(ONE_KEY);
    writer.bytes(keys.key);
    return;
  }
  writer.u8(keys.to === undefined ? UNBOUNDED : BOUNDED);
  writer.bytes(keys.from);
  if (keys.to !== undefined) writer.bytes(keys.to);
}

function readKeys(reader: ByteReader): KeySelection {
  const kind = reader.u8();
  if (kind > UNBOUNDED) throw new DecodeError(`keys must be of kind 0 to 2, not ${kind}`);
  const from = reader.bytes(OLD_KEY_BYTES_MAX);
  if (kind === ONE_KEY) return { key: from };
  return { from, to: kind === BOUNDED ? reader.bytes(OLD_KEY_BYTES_MAX) : undefined };
}
