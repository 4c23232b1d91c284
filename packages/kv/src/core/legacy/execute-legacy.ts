/** Executes the commands of `legacy-commands.ts`, each as one revision at most. */

import type { Steps } from "@caucus/base";
import {
  COMMAND_BYTES_MAX,
  type CompareAndSet,
  type Condition,
  type DeleteRange,
  type GetAndSet,
  type LegacyTxn,
  OPERATIONS_MAX,
  type Operation,
} from "../../model/command.ts";
import { dataBounds, dataKey, userKey } from "../../model/key-layout.ts";
import { compareBytes } from "../../model/key-range.ts";
import type { KeyRecord } from "../../model/record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { isTrue } from "../../model/txn.ts";
import { done, type Executed, refused } from "../command-type.ts";
import { deleteLoneRange } from "../deletions/sliced-deletion.ts";
import { findRows } from "../keys/find-keys.ts";
import { deletionWork, KeyChanges } from "../keys/key-changes.ts";
import { getRecord } from "../keys/key-records.ts";
import { reachAt } from "../keys/reach.ts";
import { PendingState } from "../pending-state.ts";

/** Maximum size of the records that a delete-range moves into the history. */
const RANGE_BYTES_MAX: number = 256 * 1024 * 1024;

export function runAll(
  state: PendingState,
  counters: StateCounters,
  operations: readonly Operation[],
): Executed {
  const changes = new KeyChanges(state, counters);
  changes.executeAll(operations);
  const problem = changes.replacingProblem;
  if (problem !== undefined) return refused(counters, "too-many-keys", problem);
  return done(changes.finish(), operations.length);
}

/** Works on a copy, because a refused command must not change anything. */
export function* deleteRange(
  state: PendingState,
  counters: StateCounters,
  command: DeleteRange,
): Steps<Executed> {
  if (state.slicing) return yield* deleteLoneRange(state, counters, command, "done");
  const { keyBytes: keyBytesMax, rangeKeys, unheldRecordBytes } = reachAt(counters.level);
  const keysMax = counters.level < STATE_LEVEL.history ? OPERATIONS_MAX : rangeKeys;
  const copy = new PendingState(state);
  const changes = new KeyChanges(copy, counters);
  let keys = 0;
  let keyBytes = 0;
  let bytes = 0;
  for (const { key, value } of findRows(state, command)) {
    if (++keys > keysMax) return refuseRange(counters, keysMax, "keys");
    keyBytes += userKey(key).length;
    if (keyBytes > keyBytesMax) return refuseRange(counters, keyBytesMax, "bytes of keys");
    if (value.length > unheldRecordBytes) bytes += key.length + value.length;
    if (counters.level >= STATE_LEVEL.history && bytes > RANGE_BYTES_MAX) {
      return refuseRange(counters, RANGE_BYTES_MAX, "bytes");
    }
    changes.deleteStored(userKey(key), value);
    yield deletionWork(key, value);
  }
  copy.cover(dataBounds(command.from, command.to));
  const after = yield* changes.finishInSteps();
  yield* state.takeOver(copy);
  return done(after, keys);
}

function refuseRange(counters: StateCounters, max: number, unit: string): Executed {
  const message = `the range holds more than ${max} ${unit}, allowed are ${max}; nothing was deleted`;
  return refused(counters, "too-many-keys", message);
}

export function runLegacyTxn(
  state: PendingState,
  counters: StateCounters,
  command: LegacyTxn,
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
  const executed = runAll(state, counters, operations);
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

export function compareAndSet(
  state: PendingState,
  before: StateCounters,
  command: CompareAndSet,
): Executed {
  const changes = new KeyChanges(state, before);
  const record = getRecord(state, command.key);
  const succeeded = (record === undefined ? 0 : record.version) === command.expectedVersion;
  const current = succeeded ? changes.put(command.key, command.value) : record;
  const counters = changes.finish();
  return {
    result: { kind: "compare-and-set", revision: counters.revision, succeeded, current },
    counters,
  };
}

export function getAndSet(
  state: PendingState,
  counters: StateCounters,
  command: GetAndSet,
): Executed {
  const changes = new KeyChanges(state, counters);
  const previous = getRecord(state, command.key);
  changes.put(command.key, command.value);
  return done(changes.finish(), 1, previous);
}
