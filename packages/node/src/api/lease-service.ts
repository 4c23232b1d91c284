import type { ConsulSession, LockListing } from "@caucus/kv";
import type { RequestContext } from "./request-context.ts";

/** What clients can do with leases, apart from the commands `grant-lease` and `end-lease`. */
export interface Leases {
  /**
   * Begins the time to live anew, and returns it. After this answer, the lease lives at least that
   * long, counted from the call, whatever happens to the cluster.
   * @throws CaucusError `not_found` with reason `unknown_lease`, or as for reads
   */
  renewLease(lease: bigint, options?: LeaseOptions): Promise<LeaseRenewal>;
  /** @throws CaucusError `not_found` with reason `unknown_lease`, or as for reads */
  getLease(lease: bigint, keys: LeaseKeys, options?: LeaseOptions): Promise<LeaseReading>;
  /** The first leases with ids above `after`, in ascending order; at most `limit` (1 to 1,000). */
  listLeases(after: bigint, limit: number, options?: LeaseOptions): Promise<LeaseListing>;
  /** Like `listLeases` without the numbers of keys, so it never waits for a deletion. */
  listLeaseIds(after: bigint, limit: number, options?: LeaseOptions): Promise<LeaseIds>;
  /** Like `getLease` without the keys, so it never waits for a deletion. */
  getLeaseTime(lease: bigint, options?: LeaseOptions): Promise<LeaseTimes>;
  /** Like `listLeases`, for the locks that leases hold, in the order of their names. */
  listLocks(after: Uint8Array, limit: number, options?: LockListOptions): Promise<LockListing>;
}

export interface LockListOptions extends LeaseOptions {
  /** Lists instead the keys that Consul's sessions hold. */
  readonly ofSessions?: boolean;
}

export interface LeaseOptions {
  /** Default 5,000, range 1 to 60,000. */
  readonly timeoutMs?: number | undefined;
  /** The request that this is a step of. */
  readonly context?: RequestContext | undefined;
}

export interface LeaseRenewal {
  readonly ttlMs: number;
}

/** Which keys of a lease to return: the first ones from `from` on. */
export interface LeaseKeys {
  readonly from: Uint8Array;
  /** 0 to 1,000. */
  readonly limit: number;
  /** Other keys are passed over, as if the lease did not have them. Default: all are shown. */
  readonly isShown?: (key: Uint8Array) => boolean;
}

export interface LeaseReading {
  readonly lease: bigint;
  readonly ttlMs: number;
  /** How long the lease still lives unless it is renewed. */
  readonly remainingMs: number;
  /** Number of all keys. */
  readonly keyCount: number;
  readonly keys: readonly Uint8Array[];
  /** Where the next page of keys begins; undefined if this is the last one. */
  readonly nextKey: Uint8Array | undefined;
  /** The revision in which the lease had these keys. */
  readonly revision: number;
  /** Only if the lease is a session of Consul. Its keys are then those that the session holds. */
  readonly consulSession?: ConsulSession;
}

export type LeaseTimes = Pick<LeaseReading, "remainingMs" | "ttlMs">;

export interface LeaseIds {
  readonly leases: readonly bigint[];
  /** The `after` of the next page; undefined if this is the last one. */
  readonly next: bigint | undefined;
  readonly revision: number;
}

export interface ListedLease {
  readonly lease: bigint;
  readonly ttlMs: number;
  readonly keyCount: number;
}

export interface LeaseListing {
  readonly leases: readonly ListedLease[];
  /** Whether there are more leases after the last one. */
  readonly hasMore: boolean;
  readonly revision: number;
}
