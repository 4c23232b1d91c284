/**
 * K191: while a deletion is open, a command runs on a copy that notices what it reads. Every change of a key
 * begins by reading it. So no kind of command, present or future, sees or changes a key that counts as deleted.
 */
import type { Steps } from "@caucus/base";
import type { Deferral, OpenDeletion } from "../../model/deletion.ts";
import {
  attachmentBounds,
  dataBounds,
  leaseId,
  recordKind,
  userKey,
} from "../../model/key-layout.ts";
import { commonPart, isInside, prefixEnd, rangeOf } from "../../model/key-range.ts";
import { type CommandResult, deferredResult } from "../../model/result.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { StateReader } from "../../model/state-store.ts";
import { decodeLease } from "../../wire/lease-codec.ts";
import { readQuotas } from "../auth/quota-records.ts";
import type { RequiredPermission } from "../auth/required-permission.ts";
import { type Executed, type Execution, inSteps } from "../command-type.ts";
import { PendingState } from "../pending-state.ts";
import { checkLeasePassed, DeletionInTheWay, openDeletion } from "./open-deletion.ts";

/** A copy of the state whose reads throw {@link DeletionInTheWay}. */
export function guardedCopy(state: StateReader): PendingState {
  const copy = new PendingState(state);
  const deletion = openDeletion(state);
  if (deletion === undefined) return copy;
  const { rest } = deletion;
  const restRows = dataBounds(rest.from, rest.to);
  copy.guard = {
    got(key, value) {
      if (isInside(restRows, key))
        throw new DeletionInTheWay(deletion, rangeOf({ key: userKey(key) }));
      if (value && recordKind(key) === "lease" && decodeLease(value).isDisposable === true)
        checkLeasePassed(state, leaseId(key));
    },
    scans(range) {
      const rows = commonPart(restRows, range);
      if (rows !== undefined) {
        const to = rows.to === restRows.to ? rest.to : rows.to && userKey(rows.to);
        throw new DeletionInTheWay(deletion, { from: userKey(rows.from), to });
      }
      if (recordKind(range.from) !== "attachment") return;
      const lease = leaseId(range.from);
      if (commonPart(attachmentBounds(lease, rest), range)) checkLeasePassed(state, lease);
    },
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
  const defer = (deferral: Deferral): Executed => ({ result: deferredResult(deferral), counters });
  const copy = guardedCopy(state);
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
