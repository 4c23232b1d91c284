/**
 * K61: executes a transaction on a copy of the state. The state itself changes only once everything
 * has succeeded, so it does not matter at which operation a transaction is refused.
 */

import { assertNever, finishSteps, type Steps } from "@caucus/base";
import { COMMAND_BYTES_MAX } from "../../model/command.ts";
import { dataBounds, dataKey, userKey } from "../../model/key-layout.ts";
import { compareBytes, type KeyRange, type KeySelection, keyAfter } from "../../model/key-range.ts";
import type { KeyEntry, KeyRecord, StoredRecord } from "../../model/record.ts";
import type {
  BranchResult,
  CommandResult,
  DeleteResult,
  GetResult,
  OperationResult,
  PutResult,
} from "../../model/result.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { heldBytes, type StateReader, type StateRecord } from "../../model/state-store.ts";
import { THRESHOLDS } from "../../model/thresholds.ts";
import {
  type DeleteKeys,
  type GetKeys,
  isTrue,
  type KeyCondition,
  type KeyOperation,
  type PutKey,
  type Txn,
} from "../../model/txn.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { deleteLoneRange } from "../deletions/sliced-deletion.ts";
import { loneRangeOf } from "../deletions/slicing.ts";
import { revisionProblem } from "../history/history.ts";
import { countRows, type FoundKey, findRows, selectKeys } from "../keys/find-keys.ts";
import { deletionWork, KeyChanges } from "../keys/key-changes.ts";
import { completeRecord, withoutValue } from "../keys/key-records.ts";
import { denialOfPuts } from "../leases/execute-leases.ts";
import { PendingState } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";
import { answerBytes, TxnLimits } from "./txn-limits.ts";

/** The result of a transaction, and the counters after it. */
export interface Transacted {
  readonly result: CommandResult;
  readonly counters: StateCounters;
}

export function* executeTxn(
  state: PendingState,
  counters: StateCounters,
  command: Txn,
): Steps<Transacted> {
  const run = new TransactRun(state, counters);
  const succeeded = yield* run.choose(command);
  const branch = succeeded ? command.success : command.failure;
  const range = state.slicing && loneRangeOf(branch);
  if (range !== undefined && run.limits.refusal === undefined)
    return yield* deleteLoneRange(state, counters, range, succeeded ? "success" : "failure");
  const results = yield* run.run(branch);
  run.checkPuts(state);
  if (run.limits.refusal !== undefined) return { result: run.limits.refusal, counters };
  const after = yield* run.finish(state);
  const { revision } = after;
  const result = { kind: "transact", revision, succeeded, results, isComplete: true } as const;
  return { result, counters: after };
}

/** Executes a transaction that only reads. Check `isReadOnly` and `validateCommand` first. */
export function readTransaction(reader: StateReader, command: Txn): CommandResult {
  return finishSteps(readInSteps(reader, command));
}

/** {@link readTransaction} in steps, between which `reader` must not change. */
export function* readInSteps(reader: StateReader, command: Txn): Steps<CommandResult> {
  return (yield* executeTxn(new PendingState(reader), readCounters(reader), command)).result;
}

/** Whether no branch of the transaction could change anything. */
export function isReadOnly({ failure, success }: Txn): boolean {
  return [...success, ...failure].every(
    (operation) =>
      operation.kind === "get" || (operation.kind === "transact" && isReadOnly(operation)),
  );
}

class TransactRun {
  readonly #before: StateReader;
  readonly #now: PendingState;
  readonly #changes: KeyChanges;
  readonly #puts: { readonly key: Uint8Array; readonly lease: bigint }[] = [];
  readonly #refusesEarly: boolean;
  readonly #countsKeys: boolean;
  readonly limits: TxnLimits;

  constructor(state: StateReader, counters: StateCounters) {
    this.#before = state;
    this.#now = new PendingState(state);
    this.#changes = new KeyChanges(this.#now, counters);
    this.#refusesEarly = counters.level >= STATE_LEVEL.slicedDeletions;
    this.#countsKeys = counters.level >= STATE_LEVEL.countedKeys;
    this.limits = new TxnLimits(counters.level);
  }

  /** Returns whether all conditions hold. */
  *choose({ conditions }: Txn): Steps<boolean> {
    for (const condition of conditions) if (!(yield* this.#holds(condition))) return false;
    return true;
  }

  *run(operations: readonly KeyOperation[]): Steps<OperationResult[]> {
    const results: OperationResult[] = [];
    if (operations.length > 1) this.#now.prefetch(operations, keyOfPut);
    for (const operation of operations) {
      if (this.limits.refusal !== undefined) break;
      switch (operation.kind) {
        case "get":
          results.push(yield* this.#get(operation));
          break;
        case "put":
          results.push(this.#put(operation));
          yield heldBytes(operation.key, undefined);
          break;
        case "delete":
          results.push(yield* this.#delete(operation));
          break;
        case "transact":
          results.push(yield* this.#nested(operation));
          break;
        default:
          assertNever(operation);
      }
    }
    return results;
  }

  *#nested(txn: Txn): Steps<BranchResult> {
    const succeeded = yield* this.choose(txn);
    const results = yield* this.run(succeeded ? txn.success : txn.failure);
    return { kind: "transact", succeeded, results };
  }

  checkPuts(state: PendingState): void {
    const denial = denialOfPuts(state, this.#puts);
    if (denial !== undefined) this.limits.refuse(denial.reason, denial.message);
    const tooLarge = this.#changes.replacingProblem;
    if (tooLarge !== undefined) this.limits.refuse("too-many-keys", tooLarge);
  }

  /** Makes the changes in the state. */
  *finish(state: PendingState): Steps<StateCounters> {
    const counters = yield* this.#changes.finishInSteps();
    yield* state.takeOver(this.#now);
    return counters;
  }

  /** All conditions see the state before the transaction. */
  *#holds(condition: KeyCondition): Steps<boolean> {
    const needsValue = condition.field === "value";
    let isEmpty = true;
    for (const { key, stored } of selectKeys(this.#before, condition.keys)) {
      if (stored === undefined) continue;
      if (!this.#look(key, stored, needsValue)) return false;
      const record = needsValue ? completeRecord(this.#before, key, stored) : withoutValue(stored);
      if (!meets(condition, record)) return false;
      isEmpty = false;
      yield heldBytes(key, needsValue ? record.value : stored.value);
    }
    return !isEmpty || meets(condition, undefined);
  }

  *#get({ keys, limit, returns, revision }: GetKeys): Steps<GetResult> {
    const entries: KeyEntry[] = [];
    const hasValues = returns === "records";
    const result = { kind: "get", entries, hasValues } as const;
    let count = 0;
    if (!this.#canRead(revision) || !this.limits.passDeleted(keys)) return { ...result, count };
    // A revision that is given is at most the current one, so the changes are not part of it.
    const reader = revision === undefined ? this.#now : this.#before;
    // Only its record tells whether a key existed at a revision.
    const range = this.#countsKeys && revision === undefined && !("key" in keys) && keys;
    if (range && returns === "count") return { ...result, count: yield* this.#count(range) };
    for (const { key, stored } of this.#select(reader, keys, revision)) {
      if (!this.#look(key, stored, false)) break;
      yield heldBytes(key, stored?.value);
      if (stored === undefined) continue;
      count++;
      if (returns === "count" || (limit !== 0 && count > limit)) continue;
      const record = hasValues ? completeRecord(reader, key, stored) : withoutValue(stored);
      if (!this.limits.answer(key, record)) break;
      entries.push({ key, record });
      if (!range || count !== limit) continue;
      count += yield* this.#count({ from: keyAfter(key), to: range.to });
      break;
    }
    return { ...result, count };
  }

  *#count(range: KeyRange): Steps<number> {
    let count = 0;
    for (const part of this.limits.undeleted(range)) {
      for (const keys of countRows(this.#now, part)) {
        if (!this.limits.pass(keys)) return count;
        count += keys;
        yield keys * heldBytes(part.from, undefined);
      }
    }
    return count;
  }

  /** One scan would pass all keys that the transaction has deleted, and can't be interrupted. */
  *#select(
    reader: StateReader,
    keys: KeySelection,
    revision: number | undefined,
  ): Iterable<FoundKey> {
    const parts = "key" in keys || revision !== undefined ? [keys] : this.limits.undeleted(keys);
    for (const part of parts) yield* selectKeys(reader, part, revision);
  }

  #put({ flags, key, lease, returnPrevious, value }: PutKey): PutResult {
    const keeps = value === undefined || lease === undefined;
    const record =
      keeps || returnPrevious
        ? this.#current(key, value === undefined || returnPrevious)
        : undefined;
    if (keeps && record === undefined) {
      const what = value === undefined ? "value" : "lease";
      this.limits.refuse("missing-key", `a put keeps the ${what} of a key that does not exist`);
      return { kind: "put", previous: [] };
    }
    if (value === undefined) this.limits.keep((record as KeyRecord).value);
    const attachedTo = lease ?? (record as KeyRecord).lease;
    this.#puts.push({ key, lease: attachedTo });
    this.#changes.put(key, value ?? (record as KeyRecord).value, attachedTo, flags);
    if (!returnPrevious || record === undefined) return { kind: "put", previous: [] };
    this.limits.answer(key, record);
    return { kind: "put", previous: [{ key, record }] };
  }

  #current(key: Uint8Array, needsValue: boolean): KeyRecord | undefined {
    const [found] = selectKeys(this.#now, { key });
    const stored = found?.stored;
    if (stored === undefined) return undefined;
    return needsValue ? completeRecord(this.#now, key, stored) : withoutValue(stored);
  }

  *#delete({ keys, returnPrevious }: DeleteKeys): Steps<DeleteResult> {
    const previous: KeyEntry[] = [];
    let previousBytes = 0;
    let count = 0;
    let work = 0;
    for (const { key: stateKey, value } of this.#rowsToDelete(keys)) {
      const key = userKey(stateKey);
      if (!this.limits.look(key, value.length)) break;
      if (returnPrevious && previousBytes <= COMMAND_BYTES_MAX) {
        const record = completeRecord(this.#now, key, decodeStoredRecord(value));
        previousBytes += answerBytes(key, record);
        previous.push({ key, record });
      }
      if (previousBytes > COMMAND_BYTES_MAX && this.#refusesEarly) break;
      this.#changes.deleteStored(key, value);
      count++;
      work += deletionWork(key, value);
      if (work < THRESHOLDS.txnStepWorkMin) continue;
      yield work;
      work = 0;
    }
    yield work;
    // Only now, because below state level 14, too many keys are the first reason to refuse.
    for (const { key, record } of previous) this.limits.answer(key, record);
    if (!("key" in keys)) this.limits.addDeleted(keys, count);
    return { kind: "delete", count, previous };
  }

  *#rowsToDelete(keys: KeySelection): Iterable<StateRecord> {
    if ("key" in keys) {
      const key = dataKey(keys.key);
      const value = this.#now.get(key);
      if (value !== undefined) yield { key, value };
    } else if (this.limits.passDeleted(keys)) {
      for (const part of this.limits.undeleted(keys)) yield* findRows(this.#now, part);
      this.#now.cover(dataBounds(keys.from, keys.to));
    }
  }

  #canRead(revision: number | undefined): boolean {
    const problem = revision === undefined ? undefined : revisionProblem(this.#before, revision);
    if (problem === undefined) return true;
    if (problem.kind === "future") {
      const message = `revision must be at most the latest one, ${problem.current}, not ${revision}`;
      return this.limits.refuse("future-revision", message);
    }
    const message = `revision ${revision} is compacted; the oldest one that can be read is ${problem.oldest}`;
    return this.limits.refuse("compacted", message);
  }

  #look(key: Uint8Array, stored: StoredRecord | undefined, needsValue: boolean): boolean {
    const isRead = needsValue || stored?.value !== undefined;
    return this.limits.look(key, stored !== undefined && isRead ? stored.valueBytes : 0);
  }
}

function keyOfPut(operation: KeyOperation): Uint8Array | undefined {
  return operation.kind === "put" ? dataKey(operation.key) : undefined;
}

function meets(condition: KeyCondition, record: KeyRecord | undefined): boolean {
  const { comparison, field, operand } = condition;
  if (field === "value") {
    return record !== undefined && isTrue(comparison, compareBytes(record.value, operand));
  }
  const actual = record?.[field] ?? 0;
  return isTrue(comparison, Number(actual > operand) - Number(actual < operand));
}
