/**
 * K84: quotas are judged by what a command does, not by what it says. It runs on a copy, and its
 * changes are taken over only if they fit. So no kind of command, present or future, escapes them.
 */

import type { Quota } from "../../model/auth-command.ts";
import type { Command } from "../../model/command.ts";
import { isDataKey, userKey } from "../../model/key-layout.ts";
import { compareBytes, quoteKey } from "../../model/key-range.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { StateChange } from "../../model/state-store.ts";
import { type Executed, refused } from "../command-type.ts";
import { execute } from "../commands.ts";
import { PendingState } from "../pending-state.ts";
import { quotaBytes, readQuotas, writeQuotas } from "./quota-records.ts";

export function executeWithinQuotas(
  state: PendingState,
  counters: StateCounters,
  command: Command,
): Executed {
  if (!counters.auth.hasQuotas) return execute(state, counters, command);
  const trial = new PendingState(state);
  const executed = execute(trial, counters, command);
  const changes = trial.changes();
  const ofKeys = changes.filter(({ key }) => isDataKey(key));
  const quotas: Quota[] = [];
  let hasChanged = false;
  for (const before of ofKeys.length === 0 ? [] : readQuotas(state)) {
    const after = withChanges(state, before, ofKeys);
    const excess = excessOf(before, after, "bytes") ?? excessOf(before, after, "keys");
    if (excess !== undefined) return refused(counters, "quota", excess);
    quotas.push(after);
    hasChanged ||= after !== before;
  }
  if (hasChanged) writeQuotas(state, quotas);
  for (const { key, value } of changes) {
    if (value === undefined) state.delete(key);
    else state.put(key, value);
  }
  return executed;
}

function withChanges(state: PendingState, quota: Quota, changes: readonly StateChange[]): Quota {
  let { bytes, keys } = quota;
  for (const { key: stateKey, value } of changes) {
    const key = userKey(stateKey);
    if (!isCounted(quota, key)) continue;
    const before = state.get(stateKey);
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
