/** Puts and deletions for every protocol. Each chooses the cheapest command that does what is asked. */

import { CaucusError } from "@caucus/base";
import {
  type Command,
  guardedBy,
  type KeyCondition,
  type KeyEntry,
  type KeyOperation,
  type KeySelection,
} from "@caucus/kv";
import type { KeyValues, WriteResult } from "./key-values.ts";
import type { WriteOptions } from "./request-options.ts";

interface KeyChange {
  /** Nothing changes unless all of them hold. Default: none. */
  readonly conditions?: readonly KeyCondition[];
  /** Whether to return the records that are replaced or deleted. Default false. */
  readonly returnPrevious?: boolean;
}

export interface KeyPut extends KeyChange {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Default 0: none or, with `ttlMs`, whichever id the state chooses. */
  readonly lease?: bigint;
  /** Grants the lease along with the put. Such a put can't return the previous record, or give flags. */
  readonly ttlMs?: number | undefined;
  /** Consul's flags. Default 0. */
  readonly flags?: bigint;
}

export interface KeyDeletion extends KeyChange {
  readonly keys: KeySelection;
}

export interface KeysWritten extends Pick<WriteResult, "index" | "term"> {
  /** Whether the conditions held. If not, nothing has changed. */
  readonly succeeded: boolean;
  readonly revision: number;
  /** Number of keys that were written or deleted. */
  readonly count: number;
  /** The lease of the key that was written; 0 for none. */
  readonly lease: bigint;
  /**
   * The previous records, if they were asked for. If the conditions on a single key did not hold:
   * its record without the value, if it has one.
   */
  readonly previous: readonly KeyEntry[];
}

type Writer = Pick<KeyValues, "write">;

/** Rejects like {@link KeyValues.write}. */
export async function putKey(
  keyValues: Writer,
  put: KeyPut,
  options?: WriteOptions,
): Promise<KeysWritten> {
  return outcomeOf(await keyValues.write(putCommand(put), options), put.lease ?? 0n);
}

/** Rejects like {@link KeyValues.write}. */
export async function deleteKeys(
  keyValues: Writer,
  deletion: KeyDeletion,
  options?: WriteOptions,
): Promise<KeysWritten> {
  return outcomeOf(await keyValues.write(deleteCommand(deletion), options), 0n);
}

function putCommand(put: KeyPut): Command {
  const { conditions = [], flags, key, lease = 0n, returnPrevious = false, ttlMs, value } = put;
  if (!returnPrevious && !flags) {
    if (lease !== 0n || ttlMs !== undefined)
      return { kind: "leased-put", key, value, lease, ttlMs, conditions };
    if (conditions.length === 0) return { kind: "put", key, value };
  } else if (ttlMs !== undefined) {
    const message = "a put that grants a lease can't return the previous record, or give flags";
    throw new CaucusError("invalid_argument", message, { outcome: "not_applied" });
  }
  const operation = { kind: "put", key, value, lease, returnPrevious } as const;
  return transaction({ key }, conditions, flags ? { ...operation, flags } : operation);
}

function deleteCommand({ conditions = [], keys, returnPrevious = false }: KeyDeletion): Command {
  if ("key" in keys && conditions.length === 0 && !returnPrevious)
    return { kind: "delete", key: keys.key };
  return transaction(keys, conditions, { kind: "delete", keys, returnPrevious });
}

/** Without conditions it does not look at the key, which would need the right to read it. */
function transaction(
  keys: KeySelection,
  conditions: readonly KeyCondition[],
  operation: KeyOperation,
): Command {
  if ("key" in keys && conditions.length > 0)
    return guardedBy({ key: keys.key, conditions }, operation);
  return { kind: "transact", conditions, success: [operation], failure: [] };
}

function outcomeOf({ index, result, term }: WriteResult, named: bigint): KeysWritten {
  const succeeded = result.kind !== "transact" || result.succeeded;
  const part = result.kind === "transact" ? result.results[0] : undefined;
  const changed = part ?? result;
  const count = !succeeded ? 0 : "count" in changed ? changed.count : 1;
  const lease = result.kind === "lease" ? result.lease : succeeded ? named : 0n;
  const previous =
    part === undefined || part.kind === "transact"
      ? []
      : part.kind === "get"
        ? part.entries
        : part.previous;
  return { succeeded, revision: result.revision, index, term, count, lease, previous };
}
