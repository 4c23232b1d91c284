/** Encodes and decodes the operations and conditions within commands (see docs/wire/kv.md). */
import { assertNever, type ByteReader, type ByteWriter, DecodeError } from "@caucus/base";
import { type Condition, OPERATIONS_MAX, type Operation } from "../../model/command.ts";
import { atMost, type Field, KEY, listOf, VALUE } from "../../wire/field-codec.ts";

/** The numbers on the wire. Never reuse one. */
const PUT = 1;
const DELETE = 2;
/** The number of each kind is its position in the list, from 1. */
const KINDS: readonly Condition["kind"][] = [
  "exists",
  "not-exists",
  "equal",
  "not-equal",
  "greater",
  "less",
  "greater-equal",
  "less-equal",
];

export const OPERATIONS: Field<readonly Operation[]> = listOf(
  { write: writeOperation, read: readOperation },
  atMost(OPERATIONS_MAX, "operations", 2),
);
export const CONDITIONS: Field<readonly Condition[]> = listOf(
  { write: writeCondition, read: readCondition },
  atMost(OPERATIONS_MAX, "conditions", 2),
);

function writeOperation(writer: ByteWriter, operation: Operation): void {
  const { kind, key } = operation;
  writer.u8(kind === "put" ? PUT : kind === "delete" ? DELETE : assertNever(kind));
  writer.bytes(key);
  if (kind === "put") writer.bytes(operation.value);
}

function readOperation(reader: ByteReader): Operation {
  const number = reader.u8();
  const key = KEY.read(reader);
  if (number === PUT) return { kind: "put", key, value: VALUE.read(reader) };
  if (number === DELETE) return { kind: "delete", key };
  throw new DecodeError(`operation kind must be ${PUT} or ${DELETE}, not ${number}`);
}

function writeCondition(writer: ByteWriter, condition: Condition): void {
  writer.u8(KINDS.indexOf(condition.kind) + 1);
  writer.bytes(condition.key);
  if (condition.kind !== "exists" && condition.kind !== "not-exists") writer.bytes(condition.value);
}

function readCondition(reader: ByteReader): Condition {
  const number = reader.u8();
  const key = KEY.read(reader);
  const kind = KINDS[number - 1];
  if (kind === undefined) throw new DecodeError(`condition kind must be 1 to 8, not ${number}`);
  if (kind === "exists" || kind === "not-exists") return { kind, key };
  return { kind, key, value: VALUE.read(reader) };
}
