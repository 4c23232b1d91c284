/**
 * K60: finds out whether a transaction could write a key twice, which would give it two events in one
 * revision. Two deletions of the same key are allowed, because the second one does nothing. `success`
 * and `failure` of the same transaction never both run. All others count as if both did.
 */
import { latin1, lowerBound } from "@caucus/base";
import { rangeOf } from "../../model/key-range.ts";
import type { DeleteKeys, KeyOperation, PutKey, Txn } from "../../model/txn.ts";

/** Keys that are put, and those of them that are deleted, by their places in the sorted list. */
interface Written {
  readonly put: Set<number>;
  readonly deleted: Set<number>;
}

export function hasDuplicateKey(command: Txn): boolean {
  const puts: Uint8Array[] = [];
  const deletions = collectPuts(command, puts);
  if (puts.length === 0 || puts.length + deletions === 1) return false;
  const texts = new Set(puts.map(latin1));
  if (deletions === 0 && texts.size === puts.length) return false;
  return writtenBy(command, [...texts].sort()) === undefined;
}

/** Adds the keys of all puts, and returns the number of deletions. */
function collectPuts({ failure, success }: Txn, keys: Uint8Array[]): number {
  let deletions = 0;
  for (const operation of success.concat(failure)) {
    if (operation.kind === "put") keys.push(operation.key);
    else if (operation.kind === "delete") deletions++;
    else if (operation.kind === "transact") deletions += collectPuts(operation, keys);
  }
  return deletions;
}

/** Returns what either branch writes, or undefined if one of them writes a key twice. */
function writtenBy({ failure, success }: Txn, keys: readonly string[]): Written | undefined {
  const first = writtenInBranch(success, keys);
  const second = first === undefined ? undefined : writtenInBranch(failure, keys);
  if (first === undefined || second === undefined) return undefined;
  add(first, second);
  return first;
}

function writtenInBranch(
  operations: readonly KeyOperation[],
  keys: readonly string[],
): Written | undefined {
  const all: Written = { put: new Set(), deleted: new Set() };
  for (const operation of operations) {
    if (operation.kind === "get") continue;
    const written =
      operation.kind === "transact" ? writtenBy(operation, keys) : writtenAlone(operation, keys);
    if (written === undefined || conflict(all, written)) return undefined;
    add(all, written);
  }
  return all;
}

function writtenAlone(operation: PutKey | DeleteKeys, keys: readonly string[]): Written {
  if (operation.kind === "put") {
    return { put: new Set([lowerBound(keys, latin1(operation.key))]), deleted: new Set() };
  }
  const { from, to } = rangeOf(operation.keys);
  const end = to === undefined ? keys.length : lowerBound(keys, latin1(to));
  const deleted = new Set<number>();
  for (let place = lowerBound(keys, latin1(from)); place < end; place++) deleted.add(place);
  return { put: new Set(), deleted };
}

function conflict(earlier: Written, later: Written): boolean {
  for (const place of later.put) {
    if (earlier.put.has(place) || earlier.deleted.has(place)) return true;
  }
  for (const place of later.deleted) if (earlier.put.has(place)) return true;
  return false;
}

function add(all: Written, more: Written): void {
  for (const place of more.put) all.put.add(place);
  for (const place of more.deleted) all.deleted.add(place);
}
