/** Encodes and decodes the command `transact` (see docs/wire/kv.md). */
import { type ByteReader, type ByteWriter, DecodeError } from "@caucus/base";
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
  oneOf,
  optional,
  readListCount,
  tooDeep,
  U64,
  VALUE,
  VARINT,
  variants,
} from "./field-codec.ts";

/** The number of each name is its position in the list, so only append to the lists. */
const COMPARISON = oneOf<Comparison>("comparison", [
  "equal",
  "not-equal",
  "greater",
  "less",
  "greater-equal",
  "less-equal",
]);
const FIELD = oneOf<KeyCondition["field"]>("condition field", [
  "value",
  "version",
  "createRevision",
  "modRevision",
  "lease",
]);
const RETURNS = oneOf<GetKeys["returns"]>("returns", ["records", "keys", "count"]);

const KEYS: Field<KeySelection> = { write: writeKeys, read: readKeys };
/** The current revision is written as 0. */
const REVISION: Field<number | undefined> = {
  write: (writer, revision) => writer.varint(revision ?? 0),
  read: (reader) => reader.varint() || undefined,
};

/** Flags make another kind on the wire, so that a put without them keeps its bytes. */
type WireOperation =
  | Exclude<KeyOperation, PutKey>
  | Omit<PutKey, "flags">
  | (Omit<PutKey, "kind" | "flags"> & { readonly kind: "flagged"; readonly flags: bigint });

const PUT = { key: KEY, value: optional(VALUE), lease: optional(U64), returnPrevious: BOOLEAN };

export const KEY_CONDITIONS: Field<readonly KeyCondition[]> = listOf(
  { write: writeCondition, read: readCondition },
  readListCount,
);
/** `success` or `failure` of the outermost transaction. */
export const BRANCH: Field<readonly KeyOperation[]> = branchAt(1);

/** The operations of a branch. Only reading limits the depth of the transactions among them. */
function branchAt(depth: number): Field<readonly KeyOperation[]> {
  const isDeepest = depth === TRANSACT_DEPTH_MAX;
  const conditions = isDeepest ? tooDeep("transactions", () => KEY_CONDITIONS) : KEY_CONDITIONS;
  const branch = isDeepest ? tooDeep("transactions", () => BRANCH) : branchAt(depth + 1);
  const operation = variants<WireOperation>("operation kind must be 0 to 4", {
    get: [0, { keys: KEYS, revision: REVISION, returns: RETURNS, limit: VARINT }],
    put: [1, PUT],
    delete: [2, { keys: KEYS, returnPrevious: BOOLEAN }],
    transact: [3, { conditions, success: branch, failure: branch }],
    flagged: [4, { ...PUT, flags: U64 }],
  });
  const item: Field<KeyOperation> = {
    write(writer, given) {
      if (given.kind !== "put" || given.flags === undefined) operation.write(writer, given);
      else operation.write(writer, { ...given, kind: "flagged", flags: given.flags });
    },
    read(reader) {
      const found = operation.read(reader);
      return found.kind === "flagged" ? { ...found, kind: "put" } : found;
    },
  };
  return listOf(item, readListCount);
}

function writeCondition(writer: ByteWriter, condition: KeyCondition): void {
  FIELD.write(writer, condition.field);
  COMPARISON.write(writer, condition.comparison);
  writeKeys(writer, condition.keys);
  if (condition.field === "value") writer.bytes(condition.operand);
  else if (condition.field === "lease") writer.u64BigInt(condition.operand);
  else writer.varint(condition.operand);
}

function readCondition(reader: ByteReader): KeyCondition {
  const field = FIELD.read(reader);
  const comparison = COMPARISON.read(reader);
  const keys = readKeys(reader);
  if (field === "value") {
    return { field, comparison, keys, operand: reader.bytes(VALUE_BYTES_MAX) };
  }
  if (field === "lease") return { field, comparison, keys, operand: reader.u64BigInt() };
  return { field, comparison, keys, operand: reader.varint() };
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
