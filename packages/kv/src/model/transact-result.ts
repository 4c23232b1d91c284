import { assertNever } from "@caucus/base";
import type { KeyEntry } from "./record.ts";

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
