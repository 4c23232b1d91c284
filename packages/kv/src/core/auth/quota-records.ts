import type { Holdings, Quota, SetQuota } from "../../model/auth-command.ts";
import { holdingsKey, QUOTAS_KEY, userKey } from "../../model/key-layout.ts";
import { compareBytes, prefixEnd } from "../../model/key-range.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { PointReader } from "../../model/state-store.ts";
import { HOLDINGS_RECORD, QUOTAS_RECORD } from "../../wire/auth-codec.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { done, type Executed, refused } from "../command-type.ts";
import { findRows } from "../keys/find-keys.ts";
import type { PendingState } from "../pending-state.ts";

/** All quotas are one record, which each write under a quota changes. */
export const QUOTAS_MAX = 100;
/** Maximum number of keys that one `set-quota` counts. Changing it needs a new state level. */
export const COUNTED_KEYS_MAX = 2_000;

/** Returns the quotas in order of their prefixes. */
export function readQuotas(reader: PointReader): readonly Quota[] {
  const bytes = reader.get(QUOTAS_KEY);
  return bytes === undefined ? [] : QUOTAS_RECORD.decode(bytes);
}

export function writeQuotas(state: PendingState, quotas: readonly Quota[]): void {
  state.put(QUOTAS_KEY, QUOTAS_RECORD.encode(quotas));
}

/** What a key takes of a quota. `stored` is its record; undefined if there is none. */
export function quotaBytes(key: Uint8Array, stored: Uint8Array | undefined): number {
  return stored === undefined ? 0 : key.length + decodeStoredRecord(stored).valueBytes;
}

export function setQuota(
  state: PendingState,
  counters: StateCounters,
  command: SetQuota,
): Executed {
  const { prefix } = command;
  const before = readQuotas(state);
  const known = before.find((quota) => compareBytes(quota.prefix, prefix) === 0);
  const { bytesMax = known?.bytesMax ?? 0, keysMax = known?.keysMax ?? 0 } = command;
  const quotas = before.filter((quota) => quota !== known);
  let isCounted = true;
  if (bytesMax > 0 || keysMax > 0) {
    if (quotas.length >= QUOTAS_MAX) {
      return refused(counters, "quota", `${quotas.length} quotas exist, allowed are ${QUOTAS_MAX}`);
    }
    const sums = known ?? { prefix, bytes: 0, keys: 0, uncountedFrom: prefix };
    const quota = countMore(state, { ...sums, bytesMax, keysMax });
    isCounted = quota.uncountedFrom === undefined;
    quotas.push(quota);
  }
  writeQuotas(
    state,
    quotas.sort((a, b) => compareBytes(a.prefix, b.prefix)),
  );
  const auth = { ...counters.auth, hasQuotas: quotas.length > 0 };
  return done({ ...counters, auth }, isCounted ? 0 : 1);
}

function countMore(state: PendingState, quota: Quota): Quota {
  const { prefix, uncountedFrom: from } = quota;
  if (from === undefined) return quota;
  let { bytes, keys } = quota;
  for (const row of findRows(state, { from, to: prefixEnd(prefix) })) {
    const key = userKey(row.key);
    if (keys - quota.keys === COUNTED_KEYS_MAX)
      return { ...quota, bytes, keys, uncountedFrom: key };
    bytes += quotaBytes(key, row.value);
    keys++;
  }
  return { ...quota, bytes, keys, uncountedFrom: undefined };
}

/** The leases and sessions of a user. One that has neither has no record. */
export function readHoldings(reader: PointReader, user: string): Holdings {
  const bytes = reader.get(holdingsKey(user));
  return bytes === undefined ? { leases: 0, sessions: 0 } : HOLDINGS_RECORD.decode(bytes);
}

/** `owner` is empty for what was made without a credential. */
export function changeHoldings(
  state: PendingState,
  owner: string,
  of: keyof Holdings,
  change: 1 | -1,
): void {
  if (owner === "") return;
  const before = readHoldings(state, owner);
  const after = { ...before, [of]: before[of] + change };
  if (after.leases + after.sessions === 0) state.delete(holdingsKey(owner));
  else state.put(holdingsKey(owner), HOLDINGS_RECORD.encode(after));
}
