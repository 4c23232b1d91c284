/** The commands on leases. Ids are unsigned 64-bit numbers from 1; they exist since state level 3. */
import type { KeyCondition } from "./txn.ts";

/** The largest id of a lease. */
export const LEASE_ID_MAX = 0xffff_ffff_ffff_ffffn;
/** Returns the id that a decimal text names; undefined if it is none from 1 to LEASE_ID_MAX. */
export function parseLeaseId(text: string): bigint | undefined {
  if (!/^[1-9][0-9]{0,19}$/.test(text)) return undefined;
  const lease = BigInt(text);
  return lease <= LEASE_ID_MAX ? lease : undefined;
}

/** Minimum and maximum time to live of a lease, in ms. */
export const LEASE_TTL_MIN_MS = 1_000;
export const LEASE_TTL_MAX_MS = 9_000_000_000_000;
/** Maximum length of a key that the record of its lease names. Each checkpoint writes it again. */
export const ONLY_KEY_BYTES_MAX = 256;
/** Maximum number of leases in one checkpoint. */
export const CHECKPOINT_LEASES_MAX = 1_000;
/** Maximum number of leases in one {@link ExpireLeases}, and the number of keys at which it stops. */
export const EXPIRED_LEASES_MAX = 1_000;
export const EXPIRED_KEYS_MAX = 1_000;

/** Grants a lease. Refused if there is one with the same id. */
export interface GrantLease {
  readonly kind: "grant-lease";
  /** 0: the state chooses an id that it has never chosen before. */
  readonly lease: bigint;
  readonly ttlMs: number;
}

/** Ends a lease and deletes its keys, as one revision in which they are sorted. */
export interface EndLease {
  readonly kind: "end-lease";
  readonly lease: bigint;
  /**
   * The `grant` of the lease that has expired, since its id may have been granted again in the
   * meantime. Undefined if somebody revokes the lease.
   */
  readonly expiredGrant: number | undefined;
}

/**
 * Since state level 8: does what an {@link EndLease} for each of the expired leases would do, so it
 * makes several revisions. It stops after the lease with which it has deleted EXPIRED_KEYS_MAX keys.
 * The result counts the leases that it has dealt with, including those that had already ended.
 */
export interface ExpireLeases {
  readonly kind: "expire-leases";
  /** 1 to EXPIRED_LEASES_MAX. */
  readonly leases: readonly GrantedLease[];
}

/** Names one lease, even if its id is granted again. */
export interface GrantedLease {
  readonly lease: bigint;
  /** The `grant` of the lease. */
  readonly grant: number;
}

/**
 * Records how much time leases have left, for the next leader. Leases that have ended or been
 * granted again are skipped.
 */
export interface CheckpointLeases {
  readonly kind: "checkpoint-leases";
  /** 1 to CHECKPOINT_LEASES_MAX. */
  readonly leases: readonly LeaseCheckpoint[];
}

export interface LeaseCheckpoint extends GrantedLease {
  readonly remainingMs: number;
}

/** Sets a key that dies with its lease. Any other write of the key detaches it. */
export interface LeasedPut {
  readonly kind: "leased-put";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** A lease that exists or, with `ttlMs`, one to be granted, as in {@link GrantLease}. */
  readonly lease: bigint;
  /** Undefined if the lease exists already. */
  readonly ttlMs: number | undefined;
  /**
   * If one does not hold, nothing is granted or written, and the result is that of a transaction
   * that failed and got the key without its value.
   */
  readonly conditions: readonly KeyCondition[];
}

export type LeaseCommand = GrantLease | EndLease | ExpireLeases | CheckpointLeases | LeasedPut;
