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
} from "../model/txn.ts";
import {
  BOOLEAN,
  type Field,
  KEY,
  listOf,
  optional,
  readListCount,
  readName,
  struct,
  U64,
  VALUE,
} from "./field-codec.ts";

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
const KINDS: readonly KeyOperation["kind"][] = ["get", "put", "delete", "transact"];
const RETURNS: readonly GetKeys["returns"][] = ["records", "keys", "count"];

export const KEY_CONDITIONS: Field<readonly KeyCondition[]> = listOf(
  { write: writeCondition, read: readCondition },
  readListCount,
);
/** `success` or `failure` of the outermost transaction. */
export const BRANCH: Field<readonly KeyOperation[]> = branchAt(1);

const PUT_KEY = struct<PutKey>(
  { key: KEY, value: optional(VALUE), lease: optional(U64), returnPrevious: BOOLEAN },
  "put",
);

function branchAt(depth: number): Field<readonly KeyOperation[]> {
  const read = (reader: ByteReader): KeyOperation => readOperation(reader, depth);
  return listOf({ write: writeOperation, read }, readListCount);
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
  writer.u8(KINDS.indexOf(operation.kind));
  switch (operation.kind) {
    case "get":
      writeKeys(writer, operation.keys);
      writer.varint(operation.revision ?? 0);
      writer.u8(RETURNS.indexOf(operation.returns));
      writer.varint(operation.limit);
      return;
    case "put":
      PUT_KEY.write(writer, operation);
      return;
    case "delete":
      writeKeys(writer, operation.keys);
      writer.boolean(operation.returnPrevious);
      return;
    case "transact":
      KEY_CONDITIONS.write(writer, operation.conditions);
      BRANCH.write(writer, operation.success);
      BRANCH.write(writer, operation.failure);
      return;
    default:
      assertNever(operation);
  }
}

function readOperation(reader: ByteReader, depth: number): KeyOperation {
  const kind = readName(reader, "operation kind", KINDS);
  switch (kind) {
    case "get": {
      const keys = readKeys(reader);
      const revision = reader.varint();
      const returns = readName(reader, "returns", RETURNS);
      const limit = reader.varint();
      return { kind, keys, revision: revision === 0 ? undefined : revision, returns, limit };
    }
    case "put":
      return PUT_KEY.read(reader);
    case "delete":
      return { kind, keys: readKeys(reader), returnPrevious: reader.boolean() };
    case "transact": {
      if (depth === TRANSACT_DEPTH_MAX) {
        throw new DecodeError(`transactions must be at most ${TRANSACT_DEPTH_MAX} deep`);
      }
      const conditions = KEY_CONDITIONS.read(reader);
      const branch = branchAt(depth + 1);
      return { kind, conditions, success: branch.read(reader), failure: branch.read(reader) };
    }
    default:
      return assertNever(kind);
  }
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
