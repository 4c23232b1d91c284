/**
 * K85: owning a lease gives no right to its keys. Others may have attached them, or its owner with a
 * stronger credential, or with rights that have ended since.
 */
import type { Steps } from "@caucus/base";
import { leaseOfSession } from "../../model/consul-command.ts";
import { covers, keyAfter, rangeReaching } from "../../model/key-range.ts";
import type { Verb } from "../../model/rights.ts";
import { heldBytes, type StateReader } from "../../model/state-store.ts";
import type { SessionLease } from "../consul/session-records.ts";
import { listLeaseKeys, readLease } from "../leases/lease-records.ts";
import { claimedLock, claimRange } from "../locks/lock-queue.ts";
import type { Permissions } from "./permissions.ts";

const PAGE_KEYS = 1_000;

/** Whether the key may be named among those of a lease: its user could list it, or attach it. */
export function mayKnowLeasedKey({ ranges }: Permissions, key: Uint8Array): boolean {
  const may = (verb: Verb): boolean => covers(ranges[verb], { key });
  return may("read") || (may("write") && may("delete"));
}

/** Whether the user may delete each key of the lease, or release it as a claim. */
export function* mayRevoke(
  state: StateReader,
  permissions: Permissions,
  lease: bigint,
): Steps<boolean> {
  const { ranges, rights } = permissions;
  if (rights.has("leases:manage")) return true;
  const mayDelete = (key: Uint8Array): boolean => {
    if (covers(ranges.delete, { key })) return true;
    const lock = claimedLock(key, lease);
    return lock !== undefined && covers(ranges.lock, claimRange(lock));
  };
  for (const key of keysOfLease(state, lease)) {
    if (!mayDelete(key)) return false;
    yield heldBytes(key, undefined);
  }
  return true;
}

/**
 * K140: as in etcd, a user may attach a key only to a lease all of whose keys it may write. This looks at
 * one key of the lease for each of the user's ranges.
 */
export function* mayAttach(
  state: StateReader,
  { ranges, rights }: Permissions,
  lease: bigint,
): Steps<boolean> {
  if (rights.has("leases:manage") || (readLease(state, lease)?.keys ?? 0) === 0) return true;
  for (let from: Uint8Array | undefined = new Uint8Array(0); from !== undefined; ) {
    const [key] = listLeaseKeys(state, lease, from, 1);
    if (key === undefined) break;
    if (!covers(ranges.write, { key })) return false;
    from = rangeReaching(ranges.write, key)?.to;
    yield heldBytes(key, undefined);
  }
  return true;
}

/**
 * K130: whether the user may destroy a session: its own, or one that holds keys, if the user could do to
 * each of them what the end of the session does.
 */
export function* mayDestroy(
  state: StateReader,
  { acl, ranges, rights, user }: Permissions,
  { consulSession: { behavior, id }, keys, owner }: SessionLease,
): Steps<boolean> {
  // `authorize` has judged a token of Consul by its rules for sessions.
  if (acl !== undefined || owner === user || rights.has("leases:manage")) return true;
  for (const key of keysOfLease(state, leaseOfSession(id))) {
    const mayDelete = behavior === "release" || covers(ranges.delete, { key });
    if (!mayDelete || !covers(ranges.write, { key })) return false;
    yield heldBytes(key, undefined);
  }
  return keys > 0;
}

/** The keys of a lease from `from` on, in byte order. They are read page by page. */
export function* keysOfLease(
  state: StateReader,
  lease: bigint,
  from: Uint8Array = new Uint8Array(0),
  pageKeys: number = PAGE_KEYS,
): Generator<Uint8Array> {
  for (const page of pagesOfLease(state, lease, from, pageKeys, PAGE_KEYS)) yield* page;
}

/** The same in pages: one of `firstKeys`, then those of `laterKeys`. */
export function* pagesOfLease(
  state: StateReader,
  lease: bigint,
  from: Uint8Array,
  firstKeys: number,
  laterKeys: number = firstKeys,
): Generator<readonly Uint8Array[]> {
  let next = from;
  // The exact limit ends the scan before it meets what is left of leases that have ended.
  let left = readLease(state, lease)?.keys ?? 0;
  for (let size = firstKeys; left > 0; size = laterKeys) {
    const page = listLeaseKeys(state, lease, next, Math.min(left, size));
    yield page;
    const last = page[size - 1];
    if (last === undefined) return;
    left -= size;
    next = keyAfter(last);
  }
}
