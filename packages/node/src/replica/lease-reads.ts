/** Reads leases from a state, and checks what the caller asks for. */
import { CaucusError } from "@caucus/base";
import {
  currentRevision,
  hasEndedWithKey,
  keysOfLease,
  leaseEndedBy,
  leaseIdProblem,
  listLeases,
  readLease,
  type StateReader,
  unguarded,
} from "@caucus/kv";
import type { LeaseIds, LeaseKeys, LeaseListing, LeaseReading } from "../api/lease-service.ts";

/** @throws CaucusError `invalid_argument` */
export function checkLease(lease: bigint, min = 1n): void {
  const problem = leaseIdProblem(lease, min);
  if (problem !== undefined) throw new CaucusError("invalid_argument", problem);
}

export function unknownLease(lease: bigint): CaucusError {
  return new CaucusError("not_found", `lease ${lease} does not exist`, { reason: "unknown_lease" });
}

/** Looking at so many keys of a lease takes about 10 ms. */
const HIDDEN_KEYS_MAX = 4_000;

/**
 * After many keys that are not shown, it stops with `isCut` and one of them as `nextKey`. Call it
 * again from there, with the keys that it has `found`.
 * @throws CaucusError `not_found`
 */
export function leaseReading(
  state: StateReader,
  lease: bigint,
  { from, isShown = () => true, limit }: LeaseKeys,
  found: readonly Uint8Array[] = [],
): Omit<LeaseReading, "remainingMs"> & { readonly isCut?: true } {
  const record = readLease(state, lease);
  if (record === undefined) throw unknownLease(lease);
  const keys = [...found];
  let hidden = 0;
  let cutKey: Uint8Array | undefined;
  for (const key of limit === 0 ? [] : keysOfLease(state, lease, from, limit + 1)) {
    if (isShown(key)) keys.push(key);
    else if (++hidden > HIDDEN_KEYS_MAX) cutKey = key;
    if (keys.length > limit || cutKey !== undefined) break;
  }
  return {
    lease,
    ttlMs: record.ttlMs,
    keyCount: record.keys,
    keys: keys.slice(0, limit),
    nextKey: cutKey ?? keys[limit],
    ...(cutKey && { isCut: true }),
    ...(record.consulSession && { consulSession: record.consulSession }),
    revision: currentRevision(state),
  };
}

export function leaseListing(state: StateReader, after: bigint, limit: number): LeaseListing {
  const found = listLeases(state, after, limit + 1);
  return {
    leases: found
      .slice(0, limit)
      .map(({ keys, lease, ttlMs }) => ({ lease, ttlMs, keyCount: keys })),
    hasMore: found.length > limit,
    revision: currentRevision(state),
  };
}

/**
 * An open deletion changes only the keys of a lease, or ends it with its key (K55).
 * @throws CaucusError `not_found`
 */
export function leaseTtlMs(guarded: StateReader, lease: bigint): number {
  const state = unguarded(guarded);
  const record = readLease(state, lease);
  if (record === undefined || hasEndedWithKey(state, lease, record)) throw unknownLease(lease);
  return record.ttlMs;
}

/** Like {@link leaseTtlMs}, this never waits for a deletion. */
export function leaseIds(guarded: StateReader, after: bigint, limit: number): LeaseIds {
  const state = unguarded(guarded);
  const found = listLeases(state, after, limit);
  const living = found.filter((record) => !hasEndedWithKey(state, record.lease, record));
  const revision = currentRevision(state);
  return { leases: living.map(({ lease }) => lease), next: found[limit - 1]?.lease, revision };
}

/** Deleting so many keys takes about 50 ms. */
const LARGE_LEASE_KEYS = 4_096;

/** Whether an encoded command revokes a lease with many keys. */
export function endsLargeLease(state: StateReader, command: Uint8Array): boolean {
  const lease = leaseEndedBy(command);
  return lease !== undefined && (readLease(state, lease)?.keys ?? 0) >= LARGE_LEASE_KEYS;
}
