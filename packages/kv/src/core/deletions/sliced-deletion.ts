/**
 * K190: a large range takes its revision at once, and later entries delete its keys under that revision. The first
 * part of its events is empty. That part holds the date and the user, and tells readers that more parts follow.
 */
import { assert, DecodeError, type Steps } from "@caucus/base";
import {
  type ContinueDeletion,
  type OpenDeletion,
  type ResultForm,
  SLICE_KEYS_MAX,
} from "../../model/deletion.ts";
import { DELETIONS_KEY, dataBounds, eventsKey, userKey } from "../../model/key-layout.ts";
import type { KeyRange } from "../../model/key-range.ts";
import type { CommandResult, ExecutedResult } from "../../model/result.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { changeCounters, type StateCounters } from "../../model/state-records.ts";
import type { PointReader, StateReader, StateRecord } from "../../model/state-store.ts";
import { bytesField, listOf, recordCodec, VARINT } from "../../wire/field-codec.ts";
import { decodeEvents, decodeStamp, encodeEvents } from "../../wire/record-codec.ts";
import { decodeResult, encodeResult } from "../../wire/result-codec.ts";
import { TO_BE_MEMBER } from "../auth/required-permission.ts";
import { type CommandFamily, done, type Executed } from "../command-type.ts";
import { findRows } from "../keys/find-keys.ts";
import { deletionWork, KeyChanges } from "../keys/key-changes.ts";
import type { PendingState } from "../pending-state.ts";
import { replaceAnswer } from "../sessions.ts";
import { spendSpace } from "../space/space-use.ts";
import { DeletionInTheWay } from "./open-deletion.ts";

/** A step ends with the record that brings it to this size. Those from below state level 3 have up to 1 MiB. */
const STEP_BYTES_MAX: number = 8 * 1024 * 1024;

/** A member that catches up, or installs a snapshot, passes several ends before its callers can look. */
const KEPT_RESULTS = 16;
const RESULTS_RECORD = recordCodec("results of deletions", listOf(bytesField()));

export const DELETION_COMMANDS: CommandFamily<ContinueDeletion> = {
  "continue-deletion": {
    number: 63,
    level: STATE_LEVEL.slicedDeletions,
    isStandalone: true,
    isUnguarded: true,
    fields: { keysMax: VARINT },
    problem: ({ keysMax }) => sliceProblem(keysMax),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: continueDeletion,
  },
};

export function sliceProblem(keysMax: number): string | undefined {
  if (Number.isSafeInteger(keysMax) && keysMax >= 1 && keysMax <= SLICE_KEYS_MAX) return undefined;
  return `keysMax must be an integer from 1 to ${SLICE_KEYS_MAX}, not ${keysMax}`;
}

/** Deletes a range that is all that its command changes. Call this only if the state has `slicing`. */
export function* deleteLoneRange(
  state: PendingState,
  counters: StateCounters,
  range: KeyRange,
  form: ResultForm,
): Steps<Executed> {
  assert(state.slicing !== undefined, "only an entry that allows it is sliced");
  const { next, rows } = firstRows(state, range, state.slicing.keysMax);
  if (next !== undefined) return begin(state, counters, range, rows[0] as StateRecord, form);
  const changes = new KeyChanges(state, counters);
  yield* deleteRows(changes, rows);
  state.cover(dataBounds(range.from, range.to));
  const after = yield* changes.finishInSteps();
  return { result: resultOf(form, after.revision, rows.length), counters: after };
}

function begin(
  state: PendingState,
  counters: StateCounters,
  { from, to }: KeyRange,
  first: StateRecord,
  form: ResultForm,
): Executed {
  const { dateMs, deletion: earlier, elapsedMs, history } = counters;
  if (earlier !== undefined) throw new DeletionInTheWay(earlier, earlier.rest);
  const { mustCount = false, reservedBytes = 0, sequence = 0, session = 0 } = state.slicing ?? {};
  const keys = { from: new Uint8Array(from), to: to && new Uint8Array(to) };
  if (mustCount) {
    const { revision } = counters;
    return {
      result: { kind: "deferred", deferral: { cause: "uncounted", revision, keys } },
      counters,
    };
  }
  if (reservedBytes > 0) spendSpace(state, reservedBytes);
  const revision = counters.revision + 1;
  const events = encodeEvents({ elapsedMs, events: [] }, { dateMs, user: state.user });
  state.put(eventsKey(revision, 0), events);
  const rest = { from: keyOf(first), to: keys.to };
  const deletion = { revision, from: keys.from, rest, keys: 0, part: 1, form, session, sequence };
  const grown = { revisions: history.revisions + 1, bytes: history.bytes + events.length };
  return {
    result: { kind: "deferred", deferral: { cause: "begun", revision, keys } },
    counters: { ...counters, revision, history: { ...history, ...grown }, deletion },
  };
}

function* continueDeletion(
  state: PendingState,
  { deletion, ...counters }: StateCounters,
  { keysMax }: ContinueDeletion,
): Steps<Executed> {
  if (deletion === undefined) return done(counters, 0);
  const { rest, revision } = deletion;
  const head = state.get(eventsKey(revision, 0));
  if (head === undefined) throw new DecodeError(`the events of revision ${revision} are missing`);
  const { dateMs, user } = decodeStamp(head);
  const { elapsedMs } = decodeEvents(head);
  state.user = user;
  const then = changeCounters(counters, { revision: revision - 1, elapsedMs, dateMs });
  const changes = new KeyChanges(state, then, deletion.part);
  const { next, rows } = firstRows(state, rest, keysMax);
  yield* deleteRows(changes, rows);
  const { history, leases } = yield* changes.finishInSteps();
  const after = { ...counters, history: { ...counters.history, bytes: history.bytes }, leases };
  const keys = deletion.keys + rows.length;
  if (next === undefined) {
    end(state, { ...deletion, keys });
    return done(after, rows.length);
  }
  const left = { ...deletion, rest: { from: next, to: rest.to }, keys, part: changes.nextPart };
  return done({ ...after, deletion: left }, rows.length);
}

/** K192: the result is where the caller's node, and a retry in its session, will look for it. */
function end(state: PendingState, { form, keys, revision, sequence, session }: OpenDeletion): void {
  const result = resultOf(form, revision, keys);
  const kept = [encodeResult(result), ...keptResults(state)].slice(0, KEPT_RESULTS);
  state.put(DELETIONS_KEY, RESULTS_RECORD.encode(kept));
  replaceAnswer(state, session, sequence, result);
}

/** The result of the deletion that took this revision. Undefined while it is open, and after many later ones. */
export function resultOfDeletion(
  reader: PointReader,
  revision: number,
): ExecutedResult | undefined {
  const isMeant = (result: CommandResult): result is ExecutedResult =>
    "revision" in result && result.revision === revision;
  return keptResults(reader).map(decodeResult).find(isMeant);
}

function keptResults(reader: PointReader): readonly Uint8Array[] {
  const bytes = reader.get(DELETIONS_KEY);
  return bytes === undefined ? [] : RESULTS_RECORD.decode(bytes);
}

function resultOf(form: ResultForm, revision: number, count: number): ExecutedResult {
  if (form === "done") return { kind: "done", revision, count, previous: undefined };
  if (form === "consul")
    return { kind: "consul-txn", revision, outcomes: [{ failure: undefined, entries: [] }] };
  const results = [{ kind: "delete", count, previous: [] }] as const;
  return { kind: "transact", revision, succeeded: form === "success", results, isComplete: true };
}

/** At least one row if there is any, and the key after the last one unless the range ends there. */
function firstRows(
  state: StateReader,
  range: KeyRange,
  keysMax: number,
): { readonly rows: readonly StateRecord[]; readonly next: Uint8Array | undefined } {
  const rows: StateRecord[] = [];
  let bytes = 0;
  for (const row of findRows(state, range, keysMax + 1)) {
    if (rows.length === keysMax || bytes >= STEP_BYTES_MAX) return { rows, next: keyOf(row) };
    rows.push(row);
    bytes += row.key.length + row.value.length;
  }
  return { rows, next: undefined };
}

function* deleteRows(changes: KeyChanges, rows: readonly StateRecord[]): Steps<void> {
  for (const { key, value } of rows) {
    changes.deleteStored(userKey(key), value);
    yield deletionWork(key, value);
  }
}

/** A copy, because a view would keep the whole page of the scan. */
function keyOf({ key }: StateRecord): Uint8Array {
  return new Uint8Array(userKey(key));
}
