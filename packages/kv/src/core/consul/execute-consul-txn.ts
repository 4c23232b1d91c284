/**
 * K131: executes Consul's transaction. The operations work on a draft, and only what they leave of each
 * key is written. So a key may be written twice, and still has one event in the revision.
 */

import { assertNever, latin1, type Steps } from "@caucus/base";
import {
  CONSUL_LIMITS,
  type ConsulFailure,
  type ConsulOperation,
  type ConsulOutcome,
  consulFields,
  hasOnly,
  type RestrictedTxn,
} from "../../model/consul-command.ts";
import { dataBounds, dataKey, userKey } from "../../model/key-layout.ts";
import {
  compareBytes,
  covers,
  isInside,
  type KeyRange,
  type KeySelection,
  partsWithin,
  prefixEnd,
} from "../../model/key-range.ts";
import type { KeyEntry, KeyRecord, StoredRecord } from "../../model/record.ts";
import type { CommandResult } from "../../model/result.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { heldBytes, type StateReader } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import type { Executed } from "../command-type.ts";
import { deleteLoneRange } from "../deletions/sliced-deletion.ts";
import { loneTreeOf } from "../deletions/slicing.ts";
import { findKeys, findRows } from "../keys/find-keys.ts";
import { deletionWork, KeyChanges } from "../keys/key-changes.ts";
import { completeRecord, withoutValue } from "../keys/key-records.ts";
import { PendingState } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";
import { TxnLimits } from "../txn/txn-limits.ts";
import { isDelayed, sweepDelays } from "./lock-delays.ts";
import { readConsulHead, readConsulSession } from "./session-records.ts";

const PASSED: ConsulOutcome = { failure: undefined, entries: [] };
/** The work of one part of a range. Rules can cut it into thousands that hold no key. */
const SEEK_WORK_BYTES = 4_096;

export function keysOf({ key, verb }: ConsulOperation): KeySelection {
  return verb.endsWith("-tree") ? { from: key, to: prefixEnd(key) } : { key };
}

export function* executeConsulTxn(
  state: PendingState,
  before: StateCounters,
  { operations, readable }: RestrictedTxn,
): Steps<Executed> {
  const tree = state.slicing && loneTreeOf(operations);
  if (tree !== undefined) return yield* deleteLoneRange(state, before, tree, "consul");
  const answer = (outcomes: readonly ConsulOutcome[], counters = before): Executed => ({
    result: { kind: "consul-txn", revision: counters.revision, outcomes },
    counters,
  });
  const delays = operations.map(({ key, verb }) =>
    verb === "lock" && isDelayed(state, key, before.elapsedMs) ? failed("lock-delay") : PASSED,
  );
  if (delays.some(hasFailed)) return answer(delays);
  if (operations.length > 1) state.prefetch(operations, ({ key }) => dataKey(key));
  const draft = new Draft(state, before, readable);
  const outcomes: ConsulOutcome[] = [];
  for (const operation of operations) {
    const isOnTree = operation.verb.endsWith("-tree");
    outcomes.push(isOnTree ? yield* draft.onTree(operation) : draft.onKey(operation));
    if (draft.limits.refusal !== undefined)
      return { result: draft.limits.refusal, counters: before };
  }
  if (outcomes.some(hasFailed)) return answer(outcomes);
  const excess = draft.excess();
  if (excess !== undefined)
    return {
      result: { kind: "refused", reason: "too-many-keys", message: excess },
      counters: before,
    };
  const counters = yield* draft.write();
  sweepDelays(state, operations.filter(({ verb }) => verb === "lock").length, before.elapsedMs);
  return answer(outcomes, counters);
}

/** For a valid transaction in which every operation only reads. `reader` must not change meanwhile. */
export function* readConsulTxn(reader: StateReader, command: RestrictedTxn): Steps<CommandResult> {
  return (yield* executeConsulTxn(new PendingState(reader), readCounters(reader), command)).result;
}

class Draft {
  readonly limits: TxnLimits;
  readonly #state: PendingState;
  readonly #counters: StateCounters;
  /** What the operations on single keys have left, by the key as text. It counts before `#cleared`. */
  readonly #changed = new Map<string, { key: Uint8Array; record: KeyRecord | undefined }>();
  readonly #cleared: KeyRange[] = [];
  readonly #readable: RestrictedTxn["readable"];

  constructor(state: PendingState, counters: StateCounters, readable: RestrictedTxn["readable"]) {
    this.#readable = readable;
    this.#state = state;
    this.#counters = counters;
    this.limits = new TxnLimits(counters.level);
  }

  onKey(operation: ConsulOperation): ConsulOutcome {
    const { index, key, session, verb } = operation;
    const found = this.#find(key);
    const holder = found?.consul?.holder ?? "";
    const lockIndex = found?.consul?.lockIndex ?? 0;
    switch (verb) {
      case "get":
      case "get-or-empty":
        if (
          found !== undefined &&
          (this.#readable === undefined || covers(this.#readable, { key }))
        )
          return { failure: undefined, entries: [this.#entryOf(key, found)] };
        return verb === "get" ? failed("missing") : PASSED;
      case "check-index":
        return checked(key, found, found?.modRevision === index ? undefined : "other-index");
      case "check-session":
        return checked(key, found, holder === session ? undefined : "other-holder");
      case "check-not-exists":
        return found === undefined ? PASSED : failed("exists");
      case "set":
      case "cas":
        if (verb === "cas" && (found?.modRevision ?? 0) !== index) return failed("other-index");
        return this.#set(operation, found, holder, 0);
      case "lock":
        if (readConsulSession(this.#state, session) === undefined) return failed("invalid-session");
        if (holder !== "" && holder !== session) return failed("other-holder");
        return this.#set(operation, found, session, lockIndex + Number(holder === ""));
      case "unlock":
        if (session === "") return failed("invalid-session");
        return holder === session
          ? this.#set(operation, found, "", lockIndex)
          : failed("other-holder");
      case "delete":
      case "delete-cas":
        if (found === undefined) return PASSED;
        if (verb === "delete-cas" && found.modRevision !== index) return failed("other-index");
        this.#changed.set(latin1(key), { key, record: undefined });
        return PASSED;
      default:
        return assertNever(verb as never);
    }
  }

  *onTree({ key: from, verb }: ConsulOperation): Steps<ConsulOutcome> {
    const range = { from, to: prefixEnd(from) };
    const entries: KeyEntry[] = [];
    for (const part of verb === "get-tree" ? partsWithin(this.#readable, range) : [range]) {
      yield* this.#onRange(verb, part, entries);
      if (this.#readable !== undefined) yield SEEK_WORK_BYTES;
    }
    return { failure: undefined, entries: entries.sort((a, b) => compareBytes(a.key, b.key)) };
  }

  *#onRange(verb: ConsulOperation["verb"], range: KeyRange, entries: KeyEntry[]): Steps<void> {
    for (const { key, stored } of findKeys(this.#state, range)) {
      if (!this.limits.look(key, stored?.value?.length ?? 0)) break;
      const isShown =
        verb === "get-tree" && !this.#changed.has(latin1(key)) && !this.#isCleared(key);
      if (isShown && stored !== undefined) entries.push(this.#entryOf(key, stored));
      if (this.limits.refusal !== undefined) break;
      yield heldBytes(key, stored?.value);
    }
    for (const change of this.#changed.values()) {
      const { key, record } = change;
      if (record === undefined || !isInside(range, key)) continue;
      if (verb === "get-tree") entries.push(this.#entryOf(key, storedOf(record)));
      else change.record = undefined;
    }
    if (verb === "delete-tree") this.#cleared.push(range);
  }

  /** Why sessions can't hold the keys that the operations have acquired; undefined if they can. */
  excess(): string | undefined {
    const acquired = [...this.#changed.values()].filter(
      ({ key, record }) => record?.consul?.holder && !this.#stored(key)?.consul?.holder,
    );
    if (acquired.length === 0) return undefined;
    const { heldKeyBytes, heldKeys } = readConsulHead(this.#state);
    const bytes = acquired.reduce((sum, { key }) => sum + key.length, heldKeyBytes);
    const { heldKeyBytes: bytesMax, heldKeys: keysMax } = CONSUL_LIMITS;
    if (heldKeys + acquired.length <= keysMax && bytes <= bytesMax) return undefined;
    return `all sessions together can hold at most ${keysMax} keys, whose names have at most ${bytesMax} bytes; nothing was executed`;
  }

  *write(): Steps<StateCounters> {
    const changes = new KeyChanges(this.#state, this.#counters);
    for (const range of this.#cleared) {
      for (const { key: stateKey, value } of findRows(this.#state, range)) {
        const key = userKey(stateKey);
        if (!this.#changed.has(latin1(key))) changes.deleteStored(key, value);
        yield deletionWork(key, value);
      }
      this.#state.cover(dataBounds(range.from, range.to));
    }
    for (const { key, record } of this.#changed.values()) {
      if (record === undefined) changes.delete(key);
      else changes.write(key, record);
    }
    return yield* changes.finishInSteps();
  }

  /** Like every put, it takes the key from its lease. One that changes nothing keeps the revision. */
  #set(
    { flags, key, value }: ConsulOperation,
    found: StoredRecord | undefined,
    holder: string,
    lockIndex: number,
  ): ConsulOutcome {
    const isSame =
      found?.valueBytes === value.length &&
      hasOnly(found, { flags, holder, lockIndex }) &&
      compareBytes(completeRecord(this.#state, key, found).value, value) === 0;
    if (isSame) return checked(key, found, undefined);
    const revision = this.#counters.revision + 1;
    const record = {
      value,
      createRevision: found?.createRevision ?? revision,
      modRevision: revision,
      version: found?.modRevision === revision ? found.version : (found?.version ?? 0) + 1,
      lease: 0n,
      consul: consulFields(flags, holder, lockIndex),
    };
    this.#changed.set(latin1(key), { key, record });
    return checked(key, storedOf(record), undefined);
  }

  #find(key: Uint8Array): StoredRecord | undefined {
    const change = this.#changed.get(latin1(key));
    if (change !== undefined) return change.record && storedOf(change.record);
    return this.#isCleared(key) ? undefined : this.#stored(key);
  }

  #stored(key: Uint8Array): StoredRecord | undefined {
    const bytes = this.#state.get(dataKey(key));
    return bytes && decodeStoredRecord(bytes);
  }

  #isCleared(key: Uint8Array): boolean {
    return this.#cleared.some((range) => isInside(range, key));
  }

  #entryOf(key: Uint8Array, stored: StoredRecord): KeyEntry {
    const record = completeRecord(this.#state, key, stored);
    this.limits.answer(key, record);
    return { key, record };
  }
}

function storedOf(record: KeyRecord): StoredRecord {
  const { consul, createRevision, lease, modRevision, value, version } = record;
  return { createRevision, modRevision, version, lease, value, valueBytes: value.length, consul };
}

function checked(
  key: Uint8Array,
  found: StoredRecord | undefined,
  failure: ConsulFailure | undefined,
): ConsulOutcome {
  if (found === undefined) return failed("missing");
  return { failure, entries: [{ key, record: withoutValue(found) }] };
}

function failed(failure: ConsulFailure): ConsulOutcome {
  return { failure, entries: [] };
}

function hasFailed({ failure }: ConsulOutcome): boolean {
  return failure !== undefined;
}
