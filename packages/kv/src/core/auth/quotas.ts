/**
 * K84: quotas are judged by what a command does, not by what it says. It runs on a copy, and its
 * changes are taken over only if they fit. So no kind of command, present or future, escapes them.
 */

import type { Steps } from "@caucus/base";
import type { Quota } from "../../model/auth-command.ts";
import type { Command } from "../../model/command.ts";
import { dataBounds, type KeyBounds, userKey } from "../../model/key-layout.ts";
import { prefixEnd, quoteKey } from "../../model/key-range.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { type ChangeSet, heldBytes } from "../../model/state-store.ts";
import { type Executed, type Execution, inSteps, refused } from "../command-type.ts";
import { beginExecution } from "../commands.ts";
import { PendingState } from "../pending-state.ts";
import { quotaBytes, readQuotas, writeQuotas } from "./quota-records.ts";

const ALL_KEYS: KeyBounds = dataBounds(new Uint8Array(0), undefined);

export function executeWithinQuotas(
  state: PendingState,
  counters: StateCounters,
  command: Command,
): Execution {
  return counters.auth.hasQuotas
    ? executeOnCopy(state, counters, command)
    : beginExecution(state, counters, command);
}

function* executeOnCopy(
  state: PendingState,
  counters: StateCounters,
  command: Command,
): Steps<Executed> {
  const trial = new PendingState(state);
  const executed = yield* inSteps(beginExecution(trial, counters, command));
  const changes = trial.changeSet();
  const changesKeys = changes.between(ALL_KEYS).next().done !== true;
  const quotas: Quota[] = [];
  let hasChanged = false;
  for (const before of changesKeys ? readQuotas(state) : []) {
    const after = yield* withChanges(state, before, changes);
    const excess = excessOf(before, after, "bytes") ?? excessOf(before, after, "keys");
    if (excess !== undefined) return refused(counters, "quota", excess);
    quotas.push(after);
    hasChanged ||= after !== before;
  }
  if (hasChanged) writeQuotas(state, quotas);
  yield* state.takeOver(trial);
  return executed;
}

function* withChanges(state: PendingState, quota: Quota, changes: ChangeSet): Steps<Quota> {
  let { bytes, keys } = quota;
  const counted = dataBounds(quota.prefix, quota.uncountedFrom ?? prefixEnd(quota.prefix));
  for (const { key: stateKey, value } of changes.between(counted)) {
    const key = userKey(stateKey);
    const before = state.get(stateKey);
    yield heldBytes(key, before);
    bytes += quotaBytes(key, value) - quotaBytes(key, before);
    keys += Number(value !== undefined) - Number(before !== undefined);
  }
  return bytes === quota.bytes && keys === quota.keys ? quota : { ...quota, bytes, keys };
}

/** A sum that does not grow may be above its limit, or nobody could make room. */
function excessOf(before: Quota, after: Quota, unit: "bytes" | "keys"): string | undefined {
  const max = after[`${unit}Max`];
  if (max === 0 || after[unit] <= Math.max(max, before[unit])) return undefined;
  return `the prefix ${quoteKey(after.prefix)} would have ${after[unit]} ${unit}, but its quota is ${max}; nothing was written`;
}
