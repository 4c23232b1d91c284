/** Reads leases from a state, and checks what the caller asks for. */
import { CaucusError } from "@caucus/base";
import {
  currentRevision,
  keysOfLease,
  LEASE_ID_MAX,
  listLeases,
  readLease,
  type StateReader,
} from "@caucus/kv";
import type { LeaseKeys, LeaseListing, LeaseReading } from "../api/lease-service.ts";

/** @throws CaucusError `invalid_argument` */
export function checkLease(lease: bigint, min = 1n): void {
  if (lease >= min && lease <= LEASE_ID_MAX) return;
  const message = `lease must be an integer from ${min} to 2^64 - 1, not ${lease}`;
  throw new CaucusError("invalid_argument", message);
}

export function unknownLease(lease: bigint): CaucusError {
  return new CaucusError("not_found", `lease ${lease} does not exist`, { reason: "unknown_lease" });
}

/** @throws CaucusError `not_found` */
export function leaseReading(
  state: StateReader,
  lease: bigint,
  { from, isShown = () => true, limit }: LeaseKeys,
): Omit<LeaseReading, "remainingMs"> {
  const record = readLease(state, lease);
  if (record === undefined) throw unknownLease(lease);
  const keys: Uint8Array[] = [];
  for (const key of limit === 0 ? [] : keysOfLease(state, lease, from, limit + 1)) {
    if (isShown(key) && keys.push(key) > limit) break;
  }
  return {
    lease,
    ttlMs: record.ttlMs,
    keyCount: record.keys,
    keys: keys.slice(0, limit),
    nextKey: keys[limit],
    ...(record.consulSession && { consulSession: record.consulSession }),
    revision: currentRevision(state),
  };
}

export function leaseListing(state: StateReader, after: bigint, limit: number): LeaseListing {
  const found = listLeases(state, after, limit + 1);
  return {
    leases: found.slice(0, limit).map(({ keys, lease, ttlMs }) => {
      return { lease, ttlMs, keyCount: keys };
    }),
    hasMore: found.length > limit,
    revision: currentRevision(state),
  };
}
