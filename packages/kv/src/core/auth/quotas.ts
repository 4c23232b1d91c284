/**
 * K84: quotas are judged by what a command does, not by what it says. It runs on a copy, and its
 * changes are taken over only if they fit. So no kind of command, present or future, escapes them.
 */

import type { Steps } from "@caucus/base";
import type { Quota } from "../../model/auth-command.ts";
import type { Command } from "../../model/command.ts";
import { isDataKey, userKey } from "../../model/key-layout.ts";
import { compareBytes, quoteKey } from "../../model/key-range.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { heldBytes, type StateChange } from "../../model/state-store.ts";
import { type Executed, inSteps, refused } from "../command-type.ts";
import { beginExecution } from "../commands.ts";
import { PendingState } from "../pending-state.ts";
import { quotaBytes, readQuotas, writeQuotas } from "./quota-records.ts";

export function executeWithinQuotas(
  state: PendingState,
  counters: StateCounters,
  command: Command,
): Steps<Executed> {
  return counters.auth.hasQuotas
    ? executeOnCopy(state, counters, command)
    : inSteps(beginExecution(state, counters, command));
}

function* executeOnCopy(
  state: PendingState,
  counters: StateCounters,
  command: Command,
): Steps<Executed> {
  const trial = new PendingState(state);
  const executed = yield* inSteps(beginExecution(trial, counters, command));
  const ofKeys = trial.changes().filter(({ key }) => isDataKey(key));
  const quotas: Quota[] = [];
  let hasChanged = false;
  for (const before of ofKeys.length === 0 ? [] : readQuotas(state)) {
    const after = yield* withChanges(state, before, ofKeys);
    const excess = excessOf(before, after, "bytes") ?? excessOf(before, after, "keys");
    if (excess !== undefined) return refused(counters, "quota", excess);
    quotas.push(after);
    hasChanged ||= after !== before;
  }
  if (hasChanged) writeQuotas(state, quotas);
  yield* state.takeOver(trial);
  return executed;
}

function* withChanges(
  state: PendingState,
  quota: Quota,
  changes: readonly StateChange[],
): Steps<Quota> {
  let { bytes, keys } = quota;
  for (const { key: stateKey, value } of changes) {
    const key = userKey(stateKey);
    if (!isCounted(quota, key)) {
      yield quota.prefix.length + 1;
      continue;
    }
    const before = state.get(stateKey);
    yield heldBytes(key, before);
    bytes += quotaBytes(key, value) - quotaBytes(key, before);
    keys += Number(value !== undefined) - Number(before !== undefined);
  }
  return bytes === quota.bytes && keys === quota.keys ? quota : { ...quota, bytes, keys };
}

function isCounted({ prefix, uncountedFrom }: Quota, key: Uint8Array): boolean {
  if (!prefix.every((byte, place) => key[place] === byte)) return false;
  return uncountedFrom === undefined || compareBytes(key, uncountedFrom) < 0;
}

/** A sum that does not grow may be above its limit, or nobody could make room. */
function excessOf(before: Quota, after: Quota, unit: "bytes" | "keys"): string | undefined {
  const max = after[`${unit}Max`];
  if (max === 0 || after[unit] <= Math.max(max, before[unit])) return undefined;
  return `the prefix ${quoteKey(after.prefix)} would have ${after[unit]} ${unit}, but its quota is ${max}; nothing was written`;
}
