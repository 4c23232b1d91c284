/** The commands of the dialects. A new protocol needs none of them: `transact` does what they do. */
import {
  type Batch,
  COMMAND_BYTES_MAX,
  type CompareAndSet,
  type Condition,
  type DeleteRange,
  type GetAndSet,
  type LegacyTxn,
  OPERATIONS_MAX,
  type Operation,
} from "../../model/command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { BOOLEAN, KEY, optional, VALUE, VARINT } from "../../wire/field-codec.ts";
import { onKeys, type RequiredPermission } from "../auth/required-permission.ts";
import type { CommandFamily } from "../command-type.ts";
import {
  boundProblem,
  keyProblem,
  newKeyProblem,
  numberProblem,
  putProblem,
  valueProblem,
} from "../validate-fields.ts";
import { compareAndSet, deleteRange, getAndSet, runAll, runLegacyTxn } from "./execute-legacy.ts";
import { CONDITIONS, OPERATIONS } from "./operation-codec.ts";

export const LEGACY_COMMANDS: CommandFamily<
  DeleteRange | Batch | LegacyTxn | GetAndSet | CompareAndSet
> = {
  "delete-range": {
    number: 3,
    level: STATE_LEVEL.first,
    fields: { from: KEY, to: optional(KEY) },
    problem: ({ from, to }) => boundProblem("from", from) ?? boundProblem("to", to),
    permissions: (command) => [onKeys("delete", command)],
    needsDiskSpace: false,
    execute: deleteRange,
  },
  batch: {
    number: 4,
    level: STATE_LEVEL.first,
    fields: { operations: OPERATIONS },
    problem: ({ operations }, level) => listsProblem({ operations }, level),
    permissions: ({ operations }) => operations.map(toChange),
    needsDiskSpace: ({ operations }) => operations.some(isPut),
    execute: (state, counters, { operations }) => runAll(state, counters, operations),
  },
  transaction: {
    number: 5,
    level: STATE_LEVEL.first,
    fields: {
      returnPrevious: BOOLEAN,
      conditions: CONDITIONS,
      // biome-ignore lint/suspicious/noThenProperty: It is the name of the field, and no function.
      then: OPERATIONS,
      otherwise: OPERATIONS,
    },
    problem: ({ conditions, then, otherwise }, level) =>
      listsProblem({ conditions, then, otherwise }, level),
    permissions({ conditions, then, otherwise, returnPrevious }) {
      const changes = [...then, ...otherwise];
      const seen = [...conditions, ...(returnPrevious ? changes : [])];
      return [...changes.map(toChange), ...seen.map((keys) => onKeys("read", keys))];
    },
    needsDiskSpace: ({ then, otherwise }) => then.some(isPut) || otherwise.some(isPut),
    execute: runLegacyTxn,
  },
  "get-and-set": {
    number: 6,
    level: STATE_LEVEL.first,
    fields: { key: KEY, value: VALUE },
    problem: putProblem,
    permissions: (command) => [onKeys("write", command), onKeys("read", command)],
    needsDiskSpace: true,
    execute: getAndSet,
  },
  "compare-and-set": {
    number: 7,
    level: STATE_LEVEL.first,
    fields: { key: KEY, expectedVersion: VARINT, value: VALUE },
    problem: ({ expectedVersion, key, value }, level) =>
      newKeyProblem("key", key, level) ??
      numberProblem("expectedVersion", expectedVersion, 0) ??
      valueProblem("value", value),
    permissions: (command) => [onKeys("write", command), onKeys("read", command)],
    needsDiskSpace: true,
    execute: compareAndSet,
  },
};

function isPut({ kind }: Operation): boolean {
  return kind === "put";
}

function toChange(operation: Operation): RequiredPermission {
  return onKeys(operation.kind === "put" ? "write" : "delete", operation);
}

function listsProblem(
  lists: Readonly<Record<string, readonly (Operation | Condition)[]>>,
  level: number,
): string | undefined {
  const count = Object.values(lists).reduce((sum, items) => sum + items.length, 0);
  if (count > OPERATIONS_MAX) {
    return `the command must have at most ${OPERATIONS_MAX} operations and conditions, not ${count}`;
  }
  let bytes = 0;
  for (const [list, items] of Object.entries(lists)) {
    for (const item of items) {
      const value = "value" in item ? item.value : undefined;
      const problem =
        (item.kind === "put" ? newKeyProblem : keyProblem)("key", item.key, level) ??
        (value === undefined ? undefined : valueProblem("value", value));
      if (problem !== undefined) return `${list}[${items.indexOf(item)}].${problem}`;
      bytes += item.key.length + (value === undefined ? 0 : value.length);
    }
  }
  if (bytes <= COMMAND_BYTES_MAX) return undefined;
  return `keys and values must have at most ${COMMAND_BYTES_MAX} bytes in total, not ${bytes}`;
}
