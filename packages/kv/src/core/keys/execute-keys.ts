/** Executes the commands that change users' keys, each as one revision at most. */

import { assertNever } from "@caucus/base";
import { compareBytes } from "../../model/byte-order.ts";
import type { KeyCommand } from "../../model/command.ts";
import {
  COMMAND_BYTES_MAX,
  type CompareAndSet,
  type Condition,
  DELETED_KEYS_MAX,
  type DeleteRange,
  OPERATIONS_MAX,
  type Operation,
  rangeKeyBytesMax,
  type Transaction,
} from "../../model/command.ts";
import { isTrue } from "../../model/comparison.ts";
import { dataKey, userKey } from "../../model/key-layout.ts";
import type { KeyRecord } from "../../model/record.ts";
import type { CommandResult, RefusedResult } from "../../model/result.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { StateRecord } from "../../model/state-store.ts";
import type { PendingState } from "../pending-state.ts";
import { findRows } from "./find-keys.ts";
import { KeyChanges } from "./key-changes.ts";
import { getRecord } from "./key-records.ts";
import { objectionToReplacing } from "./replaced-bytes.ts";

/** Maximum size of the records that a delete-range moves into the history. */
const RANGE_BYTES_MAX: number = 256 * 1024 * 1024;

/** The result of a command, and the counters after it. */
export interface Executed {
  readonly result: CommandResult;
  readonly counters: StateCounters;
}

export function executeKeyCommand(
  state: PendingState,
  counters: StateCounters,
  command: KeyCommand,
): Executed {
  const changes = new KeyChanges(state, counters);
  switch (command.kind) {
    case "put":
      changes.put(command.key, command.value);
      return done(changes.finish(), 1);
    case "delete": {
      const count = changes.delete(command.key) ? 1 : 0;
      return done(changes.finish(), count);
    }
    case "batch":
      return runAll(state, counters, changes, command.operations);
    case "delete-range":
      return deleteRange(state, counters, changes, command);
    case "transaction":
      return runTransaction(state, counters, changes, command);
    case "get-and-set": {
      const previous = getRecord(state, command.key);
      changes.put(command.key, command.value);
      return done(changes.finish(), 1, previous);
    }
    case "compare-and-set":
      return compareAndSet(state, changes, command);
    default:
      return assertNever(command);
  }
}

function runAll(
  state: PendingState,
  counters: StateCounters,
  changes: KeyChanges,
  operations: readonly Operation[],
): Executed {
  changes.prefetch(operations);
  const objection = objectionToReplacing(state, counters.level, operations);
  if (objection !== undefined) return refused(counters, "too-many-keys", objection);
  for (const operation of operations) {
    if (operation.kind === "put") changes.put(operation.key, operation.value);
    else changes.delete(operation.key);
  }
  return done(changes.finish(), operations.length);
}

/** Looks at the whole range first, because a refused command must not change anything. */
function deleteRange(
  state: PendingState,
  counters: StateCounters,
  changes: KeyChanges,
  command: DeleteRange,
): Executed {
  const keysMax = counters.level < STATE_LEVEL.history ? OPERATIONS_MAX : DELETED_KEYS_MAX;
  const keyBytesMax = rangeKeyBytesMax(counters.level);
  const records: StateRecord[] = [];
  let keyBytes = 0;
  let bytes = 0;
  for (const record of findRows(state, command)) {
    records.push(record);
    if (records.length > keysMax) return refuseRange(counters, keysMax, "keys");
    keyBytes += userKey(record.key).length;
    if (keyBytes > keyBytesMax) return refuseRange(counters, keyBytesMax, "bytes of keys");
    bytes += record.key.length + record.value.length;
    if (counters.level >= STATE_LEVEL.history && bytes > RANGE_BYTES_MAX) {
      return refuseRange(counters, RANGE_BYTES_MAX, "bytes");
    }
  }
  for (const { key, value } of records) changes.deleteStored(userKey(key), value);
  return done(changes.finish(), records.length);
}

function refuseRange(counters: StateCounters, max: number, unit: string): Executed {
  const message = `the range holds more than ${max} ${unit}, allowed are ${max}; nothing was deleted`;
  return refused(counters, "too-many-keys", message);
}

function runTransaction(
  state: PendingState,
  counters: StateCounters,
  changes: KeyChanges,
  command: Transaction,
): Executed {
  const succeeded = command.conditions.every((condition) => holds(state, condition));
  const operations = succeeded ? command.then : command.otherwise;
  const previous: (KeyRecord | undefined)[] = [];
  if (command.returnPrevious) {
    let bytes = 0;
    for (const operation of operations) {
      const record = getRecord(state, operation.key);
      bytes += record === undefined ? 0 : record.value.length;
      if (bytes > COMMAND_BYTES_MAX) {
        const message = `the previous values have more than ${COMMAND_BYTES_MAX} bytes together, allowed are ${COMMAND_BYTES_MAX}; nothing was executed`;
        return refused(counters, "invalid", message);
      }
      previous.push(record);
    }
  }
  const executed = runAll(state, counters, changes, operations);
  if (executed.result.kind === "refused") return executed;
  const after = executed.counters;
  return {
    result: { kind: "transaction", revision: after.revision, succeeded, previous },
    counters: after,
  };
}

function holds(state: PendingState, condition: Condition): boolean {
  const { kind } = condition;
  if (kind === "exists" || kind === "not-exists") {
    return (state.get(dataKey(condition.key)) !== undefined) === (kind === "exists");
  }
  const record = getRecord(state, condition.key);
  if (record === undefined) return kind === "not-equal";
  return isTrue(kind, compareBytes(record.value, condition.value));
}

function compareAndSet(state: PendingState, changes: KeyChanges, command: CompareAndSet): Executed {
  const record = getRecord(state, command.key);
  const succeeded = (record === undefined ? 0 : record.version) === command.expectedVersion;
  const current = succeeded ? changes.put(command.key, command.value) : record;
  const counters = changes.finish();
  return {
    result: { kind: "compare-and-set", revision: counters.revision, succeeded, current },
    counters,
  };
}

export function done(counters: StateCounters, count: number, previous?: KeyRecord): Executed {
  return { result: { kind: "done", revision: counters.revision, count, previous }, counters };
}

/**
 * If the command belongs to a session, the result is stored in the state. Never change the text of
 * such a message: replicas with different builds would then have different states (K4).
 */
export function refused(
  counters: StateCounters,
  reason: RefusedResult["reason"],
  message: string,
): Executed {
  return { result: { kind: "refused", reason, message }, counters };
}
