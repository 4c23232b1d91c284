/**
 * Grants and ends leases. Deadlines are no part of the state: the leader measures them and proposes
 * the end of a lease. So only a committed entry ends one, and no replica looks at a clock.
 */

import type { Steps } from "@caucus/base";
import { attachmentKey, attachmentsEnd, dataKey, leaseKey } from "../../model/key-layout.ts";
import {
  type CheckpointLeases,
  type EndLease,
  EXPIRED_KEYS_MAX,
  type ExpireLeases,
  type GrantLease,
  type LeasedPut,
} from "../../model/lease-command.ts";
import type { RefusedResult } from "../../model/result.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { changeCounters, type StateCounters } from "../../model/state-records.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { pagesOfLease } from "../auth/leased-keys.ts";
import { changeHoldings } from "../auth/quota-records.ts";
import { done, type Executed, refused } from "../command-type.ts";
import { endSession } from "../consul/end-sessions.ts";
import type { SessionLease } from "../consul/session-records.ts";
import { checkLeasePassed, hasEndedWithKey } from "../deletions/open-deletion.ts";
import { deletionWork, KeyChanges } from "../keys/key-changes.ts";
import { reachAt } from "../keys/reach.ts";
import type { PendingState } from "../pending-state.ts";
import { adopted, disposableLeaseOf, readLease, writeLease } from "./lease-records.ts";

/** K50: maximum number of leases at a time. */
export const LEASES_MAX = 100_000;
/**
 * The state chooses ids above this number, 2^40. They keep out of the way of ids that people give,
 * and a program that reads them as a floating-point number does not lose a digit.
 */
const CHOSEN_IDS_BEGIN = 0x100_0000_0000n;

/** So many keys of a lease that ends are read at once. */
const PAGE_KEYS = 256;
const FIRST_KEY: Uint8Array = new Uint8Array(0);

/** Why a command can't have its lease. */
type Denial = Pick<RefusedResult, "reason" | "message">;

interface NewLease {
  readonly lease: bigint;
  readonly counters: StateCounters;
}

export function executeGrant(
  state: PendingState,
  counters: StateCounters,
  command: GrantLease,
): Executed {
  const granted = grantLease(state, counters, command);
  return "reason" in granted ? refused(counters, granted.reason, granted.message) : answer(granted);
}

function answer({ counters, lease }: NewLease): Executed {
  return { result: { kind: "lease", revision: counters.revision, lease }, counters };
}

/** Grants a lease, perhaps for a `key`. Changes nothing if there is a denial. */
function grantLease(
  state: PendingState,
  counters: StateCounters,
  { lease: wanted, ttlMs }: Pick<GrantLease, "lease" | "ttlMs">,
  key?: Uint8Array,
): NewLease | Denial {
  const { count, lastGrant } = counters.leases;
  if (count >= LEASES_MAX && (key === undefined || disposableLeaseOf(state, key) === undefined)) {
    const message = `${count} leases exist, allowed are ${LEASES_MAX}`;
    return { reason: "lease-limit", message };
  }
  if (wanted !== 0n && readLease(state, wanted) !== undefined) {
    return { reason: "lease-exists", message: `lease ${wanted} exists already` };
  }
  let grant = lastGrant + 1;
  // Only somebody who gave such an id himself can have taken it.
  while (wanted === 0n && readLease(state, chosenId(grant)) !== undefined) grant++;
  const lease = wanted === 0n ? chosenId(grant) : wanted;
  // K196: a slice would take the keys of an ended session from a new lease with its id.
  checkLeasePassed(state, lease);
  writeLease(state, lease, {
    ttlMs,
    remainingMs: ttlMs,
    grant,
    keys: 0,
    keyBytes: 0,
    onlyKey: undefined,
    owner: "",
    jwtRoles: [],
  });
  return {
    lease,
    counters: changeCounters(counters, { leases: { count: count + 1, lastGrant: grant } }),
  };
}

function chosenId(grant: number): bigint {
  return CHOSEN_IDS_BEGIN + BigInt(grant);
}

/** K52: deletes the keys in one revision, in byte order. */
export function* endLease(
  state: PendingState,
  counters: StateCounters,
  { expiredGrant, lease }: Omit<EndLease, "kind">,
): Steps<Executed> {
  const record = readLease(state, lease);
  // K53: the number of the grant tells two leases with the same id apart.
  if (record === undefined || (expiredGrant !== undefined && record.grant !== expiredGrant)) {
    return refused(counters, "lease-not-found", `lease ${lease} does not exist`);
  }
  const kind = expiredGrant === undefined ? "revoked" : "expired";
  if (record.consulSession !== undefined)
    return yield* endSession(state, counters, record as SessionLease, kind);
  const changes = new KeyChanges(state, counters);
  let keys = 0;
  const { onlyKey } = record;
  for (const page of onlyKey ? [[onlyKey]] : pagesOfLease(state, lease, FIRST_KEY, PAGE_KEYS)) {
    if (page.length > 1) state.prefetch(page, dataKey);
    for (const key of page) {
      const stored = state.get(dataKey(key));
      if (stored !== undefined) changes.deleteStored(key, stored, kind);
      yield deletionWork(key, stored);
    }
    keys += page.length;
  }
  state.cover({ from: attachmentKey(lease, FIRST_KEY), to: attachmentsEnd(lease) });
  state.delete(leaseKey(lease));
  changeHoldings(state, record.owner, "leases", -1);
  const after = yield* changes.finishInSteps();
  const leases = { count: after.leases.count - 1, lastGrant: after.leases.lastGrant };
  return done(changeCounters(after, { leases }), keys);
}

/** K114. The records of all leases are read together, and so are the keys that they name. */
export function* expireLeases(
  state: PendingState,
  before: StateCounters,
  { leases }: ExpireLeases,
): Steps<Executed> {
  state.prefetch(leases, ({ lease }) => leaseKey(lease));
  state.prefetch(leases, ({ lease }) => {
    const key = readLease(state, lease)?.onlyKey;
    return key && dataKey(key);
  });
  let counters = before;
  let count = 0;
  let keys = 0;
  for (const { grant, lease } of leases) {
    const ended = yield* endLease(state, counters, { lease, expiredGrant: grant });
    counters = ended.counters;
    count++;
    if (ended.result.kind === "done") keys += ended.result.count;
    if (keys >= EXPIRED_KEYS_MAX) break;
  }
  return done(counters, count);
}

/**
 * Returns the number of leases that it has changed. K55: only a renewal returns the full time to a
 * lease, so such a lease is not disposable.
 */
export function checkpoint(state: PendingState, { leases }: CheckpointLeases): number {
  let changed = 0;
  for (const { grant, lease, remainingMs } of leases) {
    const record = readLease(state, lease);
    if (record?.grant !== grant || hasEndedWithKey(state, lease, record)) continue;
    const limited = Math.min(remainingMs, record.ttlMs);
    const kept = limited === record.ttlMs ? adopted(record) : record;
    if (kept === record && record.remainingMs === limited) continue;
    writeLease(state, lease, { ...kept, remainingMs: limited });
    changed++;
  }
  return changed;
}

export function putLeased(
  state: PendingState,
  counters: StateCounters,
  command: LeasedPut,
): Executed {
  const { key, lease, ttlMs, value } = command;
  const granted =
    ttlMs === undefined
      ? (denialOfPuts(state, [command]) ?? { lease, counters })
      : grantLease(state, counters, { lease, ttlMs }, key);
  if ("reason" in granted) return refused(counters, granted.reason, granted.message);
  const changes = new KeyChanges(state, granted.counters);
  changes.put(key, value, granted.lease);
  const after = changes.finish();
  // K55: whoever gives a lease its id has plans for it.
  const made =
    counters.level >= STATE_LEVEL.leasedKeys && lease === 0n
      ? readLease(state, granted.lease)
      : undefined;
  if (made !== undefined) writeLease(state, granted.lease, { ...made, isDisposable: true });
  return answer({ lease: granted.lease, counters: after });
}

/**
 * Returns why keys can't be attached to their leases, or undefined if they can. A command with
 * several puts must ask before its first change. Each key may occur only once.
 */
export function denialOfPuts(
  state: PendingState,
  puts: readonly { readonly key: Uint8Array; readonly lease: bigint }[],
): Denial | undefined {
  const added = new Map<bigint, KeySum>();
  if (puts.length > 1)
    state.prefetch(puts, ({ key, lease }) => (lease === 0n ? undefined : dataKey(key)));
  for (const { key, lease } of puts) {
    if (lease === 0n) continue;
    const more = added.get(lease) ?? { keys: 0, keyBytes: 0 };
    added.set(lease, more);
    const stored = state.get(dataKey(key));
    if (stored !== undefined && decodeStoredRecord(stored).lease === lease) continue;
    more.keys++;
    more.keyBytes += key.length;
  }
  for (const [lease, more] of added) {
    const denial = denialOfKeys(state, lease, more);
    if (denial !== undefined) return denial;
  }
  return undefined;
}

interface KeySum {
  keys: number;
  keyBytes: number;
}

function denialOfKeys(state: PendingState, lease: bigint, more: KeySum): Denial | undefined {
  const record = readLease(state, lease);
  if (record === undefined) {
    return { reason: "lease-not-found", message: `lease ${lease} does not exist` };
  }
  if (record.consulSession !== undefined) {
    return {
      reason: "invalid",
      message: `lease ${lease} is a session of Consul, and takes no keys`,
    };
  }
  const reach = reachAt(state.counters.level);
  const keys = record.keys + more.keys;
  if (keys > reach.leaseKeys) {
    const message = `lease ${lease} would have ${keys} keys, allowed are ${reach.leaseKeys}`;
    return { reason: "too-many-keys", message };
  }
  // Below state level 7, the record counts no bytes, and no single command has as many.
  const keyBytes = record.keyBytes + more.keyBytes;
  if (keyBytes <= reach.keyBytes) return undefined;
  const message = `the keys of lease ${lease} would have ${keyBytes} bytes together, allowed are ${reach.keyBytes}`;
  return { reason: "too-many-keys", message };
}
