/**
 * The commands on locks, since state level 4. A *claim* is the key with which a lease holds a lock or
 * waits for it (lock-queue.ts). The oldest claim holds the lock. The revision that created a claim is
 * its *fencing token*. An election is a lock whose claims have values.
 */

/** Maximum length of the name of a lock, and of the value of a claim, in bytes. */
export const LOCK_NAME_BYTES_MAX = 1_024;
export const CLAIM_VALUE_BYTES_MAX = 4_096;

/** Names one claim to one lock. */
export interface FencingToken {
  readonly lock: Uint8Array;
  readonly token: number;
}

/** Makes a claim. If the lease has one already, that keeps its place and its value. */
export interface AcquireLock {
  readonly kind: "acquire-lock";
  readonly lock: Uint8Array;
  readonly lease: bigint;
  readonly value: Uint8Array;
  /** If false, the command is refused while another lease holds the lock. */
  readonly mayWait: boolean;
}

/** Finds out whether a claim that had to wait holds the lock now. Refused if it is gone. */
export interface ConfirmClaim extends FencingToken {
  readonly kind: "confirm-claim";
  readonly lease: bigint;
}

/**
 * Deletes a claim for which nobody waits any more. Does nothing if its client has asked again since
 * `attempt`, or may have been told that it holds the lock.
 */
export interface WithdrawClaim extends FencingToken {
  readonly kind: "withdraw-claim";
  readonly lease: bigint;
  readonly attempt: number;
}

/** Deletes a claim, whether it holds the lock or waits for it. */
export interface ReleaseLock extends FencingToken {
  readonly kind: "release-lock";
  readonly lease: bigint;
}

/** Changes the value of the claim that holds the lock. */
export interface Proclaim extends FencingToken {
  readonly kind: "proclaim";
  readonly value: Uint8Array;
}

export type LockCommand = AcquireLock | ConfirmClaim | WithdrawClaim | ReleaseLock | Proclaim;

/** The result of `acquire-lock` and `confirm-claim`. */
export interface ClaimResult {
  readonly kind: "claim";
  readonly revision: number;
  readonly token: number;
  readonly isHolder: boolean;
  /** How often `acquire-lock` has asked for this claim. */
  readonly attempt: number;
}
