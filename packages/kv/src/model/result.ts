/** What commands answer. */

import { assertNever } from "@caucus/base";
import type { ConsulTxnResult } from "./consul-command.ts";
import type { Deferral } from "./deletion.ts";
import type { ClaimResult } from "./lock-command.ts";
import type { KeyEntry, KeyRecord } from "./record.ts";

/** The result of a command that was executed. */
export type ExecutedResult =
  | {
      readonly kind: "done";
      /** The revision of this command or, if it wrote nothing, the previous revision. */
      readonly revision: number;
      /**
       * Number of keys that a delete or delete-range removed, or of operations that a batch ran.
       */
      readonly count: number;
      /** The previous record of the key; only for get-and-set. */
      readonly previous: KeyRecord | undefined;
    }
  | {
      readonly kind: "transaction";
      readonly revision: number;
      readonly succeeded: boolean;
      /**
       * The previous record for each operation of the branch that ran, in
       * order; empty unless requested.
       */
      readonly previous: readonly (KeyRecord | undefined)[];
    }
  | TransactResult
  | ClaimResult
  | ConsulTxnResult
  | {
      readonly kind: "compare-and-set";
      readonly revision: number;
      readonly succeeded: boolean;
      /** The record of the key after the command. */
      readonly current: KeyRecord | undefined;
    }
  | { readonly kind: "session"; readonly revision: number; readonly session: number }
  | {
      /** A lease was granted. */
      readonly kind: "lease";
      readonly revision: number;
      readonly lease: bigint;
    };

/** The command was refused, and nothing was executed. */
export interface RefusedResult {
  readonly kind: "refused";
  readonly reason:
    | "session-expired"
    | "session-limit"
    | "sequence-gone"
    /** The sequence belongs to a request with other content. */
    | "sequence-reused"
    | "too-many-keys"
    /** The command needs a higher state level, or a member does not know the requested level. */
    | "state-level"
    /** A compaction names a revision that is compacted already. */
    | "compacted"
    /** A compaction names a revision that has not been made yet. */
    | "future-revision"
    | "lease-not-found"
    /** The id of a new lease is taken. */
    | "lease-exists"
    /** There are too many leases. */
    | "lease-limit"
    /** The command keeps the value or lease of a key that does not exist. */
    | "missing-key"
    /** Another lease holds the lock, and the command must not wait. */
    | "lock-held"
    /** The token does not hold the lock, or its claim is gone. */
    | "lock-lost"
    /** A release names a lease that has no claim. */
    | "no-claim"
    /** A release names a token that belongs to another claim. */
    | "wrong-token"
    | "no-credential"
    /** The token does not exist, or the user is disabled. */
    | "invalid-credential"
    | "expired-credential"
    | "permission-denied"
    /** A prefix or a user has as much as it may. */
    | "quota"
    | "invalid";
  readonly message: string;
}

/** No final answer: the command waits for a large deletion, or has begun one. */
export interface DeferredResult {
  readonly kind: "deferred";
  readonly deferral: Deferral;
}

/** The result of an applied command. */
export type CommandResult = ExecutedResult | RefusedResult | DeferredResult;

/** The result of a whole transaction. */
export interface TransactResult extends BranchResult {
  /** The revision that it made or, if it changed nothing, the latest one. */
  readonly revision: number;
  /**
   * False only in the answer to a retry within a session, if the first answer was too large to keep:
   * the results then have no records, only counts.
   */
  readonly isComplete: boolean;
}

/** Results of the operations of the branch that ran, in order. */
export interface BranchResult {
  readonly kind: "transact";
  /** Whether the conditions held, so that `success` ran. */
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
}

export type OperationResult = GetResult | PutResult | DeleteResult | BranchResult;

export interface GetResult {
  readonly kind: "get";
  /** Number of all selected keys, including those that the limit left out. */
  readonly count: number;
  /** In the order of the keys. */
  readonly entries: readonly KeyEntry[];
  /** If not, the values in `entries` are empty, because they were not asked for. */
  readonly hasValues: boolean;
}

export interface PutResult {
  readonly kind: "put";
  /** The record that the put replaced. Empty unless asked for, or if the key did not exist. */
  readonly previous: readonly KeyEntry[];
}

export interface DeleteResult {
  readonly kind: "delete";
  /** Number of keys that were deleted. */
  readonly count: number;
  /** Their records, in the order of the keys. Empty unless asked for. */
  readonly previous: readonly KeyEntry[];
}

/** What a session keeps of a result that is too large. */
export function withoutRecords(result: TransactResult): TransactResult {
  return { ...result, isComplete: false, results: result.results.map(stripRecords) };
}

function stripRecords(result: OperationResult): OperationResult {
  switch (result.kind) {
    case "get":
      return { ...result, entries: [] };
    case "put":
    case "delete":
      return { ...result, previous: [] };
    case "transact":
      return { ...result, results: result.results.map(stripRecords) };
    default:
      return assertNever(result);
  }
}
