/**
 * The command behind `/api/txn`, modelled on a transaction of etcd. How it differs from that, and from
 * the older command `transaction`, is in docs/reference/http-api.md.
 *
 * A put or delete with one condition:
 *
 *     {
 *       kind: "transact",
 *       conditions: [{ keys: { key }, field: "modRevision", comparison: "equal", operand: 7 }],
 *       success: [{ kind: "put", key, value, lease: 0n, returnPrevious: false }],
 *       failure: [],
 *     }
 */

import { assertNever } from "@caucus/base";
import type { KeySelection } from "./key-range.ts";

/** Maximum depth of transactions within each other. One without others has depth 1. */
export const TRANSACT_DEPTH_MAX = 32;

/**
 * If all conditions hold, or there are none, `success` runs, and otherwise `failure`: in order, and
 * as one revision. All conditions, also those of transactions within it, see the state before it.
 * No key may be written twice.
 */
export interface Txn {
  readonly kind: "transact";
  readonly conditions: readonly KeyCondition[];
  readonly success: readonly KeyOperation[];
  readonly failure: readonly KeyOperation[];
}

/**
 * Compares a field of each selected key with the operand, and holds if it holds for all of them. If
 * there are none, that counts as one missing key: its numbers are 0, and no comparison of its value
 * holds.
 */
export type KeyCondition = {
  readonly keys: KeySelection;
  readonly comparison: Comparison;
} & (
  | { readonly field: "value"; readonly operand: Uint8Array }
  | { readonly field: "version" | "createRevision" | "modRevision"; readonly operand: number }
  | { readonly field: "lease"; readonly operand: bigint }
);

export type KeyOperation = GetKeys | PutKey | DeleteKeys | Txn;

export interface GetKeys {
  readonly kind: "get";
  readonly keys: KeySelection;
  /**
   * Reads the state as it was after this revision. Undefined reads what the transaction has left so
   * far.
   */
  readonly revision: number | undefined;
  /** `count` returns only the number of keys, `keys` everything but the values. */
  readonly returns: "records" | "keys" | "count";
  /** Maximum number of records to return; 0 for all. The count includes those that are left out. */
  readonly limit: number;
}

export interface PutKey {
  readonly kind: "put";
  readonly key: Uint8Array;
  /** Undefined keeps the value. The key must exist then. */
  readonly value: Uint8Array | undefined;
  /** 0 for none. Undefined keeps the lease, and the key must exist then. */
  readonly lease: bigint | undefined;
  readonly returnPrevious: boolean;
  /** Consul's flags, since state level 10. Without them, the key has the flags 0. */
  readonly flags?: bigint | undefined;
}

export interface DeleteKeys {
  readonly kind: "delete";
  readonly keys: KeySelection;
  readonly returnPrevious: boolean;
}

/**
 * Returns a transaction that performs `success` if the conditions hold. Otherwise it gets the key
 * without its value, so that the caller learns what the key is like.
 */
export function guardedBy(
  { conditions, key }: { readonly conditions: readonly KeyCondition[]; readonly key: Uint8Array },
  ...success: readonly KeyOperation[]
): Txn {
  const look = {
    kind: "get",
    keys: { key },
    revision: undefined,
    returns: "keys",
    limit: 1,
  } as const;
  return { kind: "transact", conditions, success, failure: [look] };
}

export type Comparison =
  | "equal"
  | "not-equal"
  | "greater"
  | "less"
  | "greater-equal"
  | "less-equal";

/** Whether a comparison holds; `order` is what comparing the two values returned, like `compareBytes`. */
export function isTrue(comparison: Comparison, order: number): boolean {
  switch (comparison) {
    case "equal":
      return order === 0;
    case "not-equal":
      return order !== 0;
    case "greater":
      return order > 0;
    case "less":
      return order < 0;
    case "greater-equal":
      return order >= 0;
    case "less-equal":
      return order <= 0;
    default:
      return assertNever(comparison);
  }
}
