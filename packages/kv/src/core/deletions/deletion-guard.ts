/**
 * K191: while a deletion is open, a command runs on a copy that notices what it reads. Every change of a key
 * begins by reading it. So no kind of command, present or future, sees or changes a key that counts as deleted.
 */
import type { Steps } from "@caucus/base";
import type { Deferral, OpenDeletion } from "../../model/deletion.ts";
import {
  attachmentBounds,
  dataBounds,
  isDataKey,
  leaseId,
  recordKind,
  userKey,
} from "../../model/key-layout.ts";
import { commonPart, isInside, type KeyRange, prefixEnd, rangeOf } from "../../model/key-range.ts";
import type { CommandResult } from "../../model/result.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { StateReader } from "../../model/state-store.ts";
import { decodeLease } from "../../wire/lease-codec.ts";
import { readQuotas } from "../auth/quota-records.ts";
import type { RequiredPermission } from "../auth/required-permission.ts";
import { type Executed, type Execution, inSteps } from "../command-type.ts";
import { PendingState } from "../pending-state.ts";
import { checkLeasePassed, DeletionInTheWay } from "./open-deletion.ts";

/** @throws DeletionInTheWay if this is the record of a key that the deletion has yet to pass */
export function checkKeyRow(deletion: OpenDeletion, key: Uint8Array): void {
  if (isDataKey(key) && isInside(deletion.rest, userKey(key)))
    throw new DeletionInTheWay(deletion, rangeOf({ key: userKey(key) }));
}

/** @throws DeletionInTheWay if a scan could find such keys, or their attachments to a lease */
export function checkKeyRows(state: StateReader, deletion: OpenDeletion, range: KeyRange): void {
  const { rest } = deletion;
  const restRows = dataBounds(rest.from, rest.to);
  const rows = commonPart(restRows, range);
  if (rows !== undefined) {
    const to = rows.to === restRows.to ? rest.to : rows.to && userKey(rows.to);
    throw new DeletionInTheWay(deletion, { from: userKey(rows.from), to });
  }
  if (recordKind(range.from) !== "attachment") return;
  const lease = leaseId(range.from);
  if (commonPart(attachmentBounds(lease, rest), range)) checkLeasePassed(state, lease);
}

/** A copy of the state whose reads throw {@link DeletionInTheWay}. */
function guardedCopy(state: StateReader, deletion: OpenDeletion): PendingState {
  const copy = new PendingState(state);
  copy.guard = {
    got(key, value) {
      checkKeyRow(deletion, key);
      if (value && recordKind(key) === "lease" && decodeLease(value).isDisposable === true)
        checkLeasePassed(state, leaseId(key));
    },
    scans: (range) => checkKeyRows(state, deletion, range),
  };
  return copy;
}

export function* executeGuarded(
  state: PendingState,
  counters: StateCounters,
  required: readonly RequiredPermission[],
  execute: (copy: PendingState) => Execution,
): Steps<Executed> {
  const deletion = counters.deletion as OpenDeletion;
  const defer = (deferral: Deferral): Executed => ({
    result: { kind: "deferred", deferral },
    counters,
  });
  const copy = guardedCopy(state, deletion);
  let executed: Executed;
  try {
    executed = yield* inSteps(execute(copy));
  } catch (thrown) {
    if (thrown instanceof DeletionInTheWay) return defer(thrown.deferral);
    throw thrown;
  }
  // K193: the remaining slices write history at the deletion's revision.
  const compacts = executed.counters.history.compactedRevision >= deletion.revision;
  if (compacts || mayFitLater(state, deletion, required, executed.result))
    return defer({ cause: "touches", revision: deletion.revision, keys: deletion.rest });
  yield* state.takeOver(copy);
  return executed;
}

/** K194: whether a refusal may rest on a sum that the remaining slices will lower. */
function mayFitLater(
  state: StateReader,
  { rest }: OpenDeletion,
  required: readonly RequiredPermission[],
  result: CommandResult,
): boolean {
  if (result.kind !== "refused") return false;
  if (result.reason === "lease-limit" || result.reason === "too-many-keys") return true;
  if (result.reason !== "quota") return false;
  const shrinking = readQuotas(state)
    .map(({ prefix }) => ({ from: prefix, to: prefixEnd(prefix) }))
    .filter((range) => commonPart(range, rest));
  return required.some((each) =>
    each.kind === "keys"
      ? shrinking.some((range) => commonPart(range, rangeOf(each.keys)))
      : each.kind === "another" && each.of === "leases",
  );
}
