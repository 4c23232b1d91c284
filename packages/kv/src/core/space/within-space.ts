/**
 * K150: keeps a deletion within the disk space that the leader has stamped on its entry. The state sums
 * up what deletions have taken, and a stamp is a limit to that sum. So the entries that were not applied
 * when the disks were measured count too, although no leader knew what they would delete.
 */
import type { Steps } from "@caucus/base";
import type { LeaderStamps } from "../../model/command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { authorize } from "../auth/authorize.ts";
import { type Allowed, executeAllowed } from "../auth/owners.ts";
import { toHave } from "../auth/required-permission.ts";
import { type Executed, type Execution, inSteps } from "../command-type.ts";
import { compact } from "../history/compaction.ts";
import { PendingState } from "../pending-state.ts";
import { isBulkDeletion, mayEndSessions } from "./bulk-deletions.ts";
import { SpaceMeter, UNMETERED_KEYS } from "./space-meter.ts";
import { readSpaceUse, spendSpace } from "./space-use.ts";

export function executeWithinSpace(
  state: PendingState,
  counters: StateCounters,
  allowed: Allowed,
  stamps: LeaderStamps,
): Execution {
  const isLimited = stamps.copyingBytesMax !== undefined && counters.level >= STATE_LEVEL.diskSpace;
  return isLimited && isBulkDeletion(state, allowed.command)
    ? executeLimited(state, counters, allowed, stamps)
    : executeAllowed(state, counters, allowed);
}

function* executeLimited(
  state: PendingState,
  counters: StateCounters,
  allowed: Allowed,
  stamps: LeaderStamps,
): Steps<Executed> {
  const { command, principal } = allowed;
  const { compactingBytesMax, copyingBytesMax = 0 } = stamps;
  const { spentBytes } = readSpaceUse(state);
  const copying = new SpaceMeter(copyingBytesMax - spentBytes, true);
  const executed = yield* executeMetered(state, counters, allowed, copying);
  if (!copying.isExceeded) return executed;
  if (command.kind === "expire-leases" && command.leases.length > 1) {
    // Each lease is a revision, and a compaction at the last would hide the others from watches.
    // The leader proposes the remaining leases again (K114).
    const half = { ...command, leases: command.leases.slice(0, command.leases.length >> 1) };
    return yield* executeLimited(state, counters, { ...allowed, command: half }, stamps);
  }
  // K196: a compaction would have to wait for the open deletion, and a change of health must not.
  const isPrompt = counters.deletion !== undefined && counters.level >= STATE_LEVEL.promptHealth;
  if (isPrompt && mayEndSessions(command))
    return yield* executeMetered(state, counters, allowed, new SpaceMeter(Infinity, true));
  // K151: the two cases in which the history gives way.
  const isInevitable = principal?.kind === "member" || mayEndSessions(command);
  const denial = authorize({ state, ...counters }, principal, [toHave("history:compact")]);
  const allowedBytes = denial === undefined ? compactingBytesMax : undefined;
  const bytesMax = isInevitable ? Infinity : allowedBytes;
  if (bytesMax === undefined) return executed;
  const compacting = new SpaceMeter(bytesMax - spentBytes, false);
  return yield* executeMetered(state, counters, allowed, compacting);
}

/** Works on a copy, which is dropped if the meter is exceeded. */
function* executeMetered(
  state: PendingState,
  counters: StateCounters,
  allowed: Allowed,
  meter: SpaceMeter,
): Steps<Executed> {
  const copy = new PendingState(state);
  copy.meter = meter;
  const steps = inSteps(executeAllowed(copy, counters, allowed));
  let step = steps.next();
  for (; step.done !== true && !meter.isExceeded; step = steps.next()) yield step.value;
  // This refusal wins over any other, so the result does not depend on where a step ends.
  if (step.done !== true || meter.isExceeded) return { result: meter.refusal, counters };
  yield* state.takeOver(copy);
  const { counters: after, result } = step.value;
  if (after.revision === counters.revision || meter.keys <= UNMETERED_KEYS) return step.value;
  spendSpace(state, meter.bytes, meter.copiesValues ? undefined : after.revision);
  return { result, counters: meter.copiesValues ? after : compact(after, after.revision) };
}
