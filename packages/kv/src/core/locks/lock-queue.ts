/**
 * K71: an index of the claims to each lock, in the order of their creation. It follows the keys,
 * whichever command writes them. It is a doubly linked list, so that everything takes a few point
 * reads: a scan from the front would have to pass what all earlier holders have left in storage.
 */

import { DecodeError, encodeUtf8, latin1 } from "@caucus/base";
import { placeKey, QUEUE_BOUNDS, queueKey, queueLock } from "../../model/key-layout.ts";
import { type KeyRange, keyAfter, prefixEnd, rangeOf } from "../../model/key-range.ts";
import type { FencingToken } from "../../model/lock-command.ts";
import type { KeyEntry } from "../../model/record.ts";
import type { PlaceRecord, QueueRecord } from "../../model/state-records.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { PLACE_RECORD, QUEUE_RECORD } from "../../wire/lock-codec.ts";
import { checkPassed, isBeingDeleted, openDeletion } from "../deletions/open-deletion.ts";
import { getRecord } from "../keys/key-records.ts";
import type { PendingState } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";

const SLASH = 0x2f;
const EMPTY: QueueRecord = { first: 0n, last: 0n, length: 0 };

export function readQueue(reader: PointReader, lock: Uint8Array): QueueRecord {
  const bytes = reader.get(queueKey(lock));
  return bytes === undefined ? EMPTY : QUEUE_RECORD.decode(bytes);
}

/** Undefined if the lease has no claim to the lock. */
export function readPlace(
  reader: PointReader,
  lock: Uint8Array,
  lease: bigint,
): PlaceRecord | undefined {
  const bytes = reader.get(placeKey(lease, lock));
  return bytes === undefined ? undefined : PLACE_RECORD.decode(bytes);
}

/** The claim must exist. */
export function changePlace(
  state: PendingState,
  lock: Uint8Array,
  lease: bigint,
  change: Partial<PlaceRecord>,
): void {
  const place = readPlace(state, lock, lease);
  if (place === undefined) throw new DecodeError(`the queue of a lock has lost lease ${lease}`);
  state.put(placeKey(lease, lock), PLACE_RECORD.encode({ ...place, ...change }));
}

/** Call this when `revision` has created a key of `lease`. Does nothing unless it is a claim. */
export function enqueue(
  state: PendingState,
  key: Uint8Array,
  lease: bigint,
  revision: number,
): void {
  const lock = claimedLock(key, lease);
  if (lock === undefined) return;
  const { first, last, length } = readQueue(state, lock);
  if (length > 0) {
    // No two claims to a lock may have the same token. A transaction could create them.
    if (readPlace(state, lock, last)?.token === revision) return;
    changePlace(state, lock, last, { next: lease });
  }
  const place = { token: revision, previous: last, next: 0n, attempt: 0, isConfirmed: false };
  state.put(placeKey(lease, lock), PLACE_RECORD.encode(place));
  writeQueue(state, lock, { first: length > 0 ? first : lease, last: lease, length: length + 1 });
}

/** Call this when a key of `lease` is deleted or leaves the lease. Does nothing unless it is a claim. */
export function dequeue(state: PendingState, key: Uint8Array, lease: bigint): void {
  const lock = claimedLock(key, lease);
  const place = lock && readPlace(state, lock, lease);
  if (lock === undefined || place === undefined) return;
  const { next, previous } = place;
  const { first, last, length } = readQueue(state, lock);
  state.delete(placeKey(lease, lock));
  if (previous !== 0n) changePlace(state, lock, previous, { next });
  if (next !== 0n) changePlace(state, lock, next, { previous });
  writeQueue(state, lock, {
    first: first === lease ? next : first,
    last: last === lease ? previous : last,
    length: length - 1,
  });
}

function writeQueue(state: PendingState, lock: Uint8Array, queue: QueueRecord): void {
  if (queue.length === 0) state.delete(queueKey(lock));
  else state.put(queueKey(lock), QUEUE_RECORD.encode(queue));
}

/**
 * The key of a claim: the name of the lock, a slash, and the id of the lease in hexadecimal. The
 * clients of etcd use the same keys. They read ids as signed numbers, so large ones have a minus.
 */
export function claimKey(lock: Uint8Array, lease: bigint): Uint8Array {
  const suffix = encodeUtf8(suffixOf(lease));
  const key = new Uint8Array(lock.length + suffix.length);
  key.set(lock);
  key.set(suffix, lock.length);
  return key;
}

/** The range that has all claims to a lock. */
export function claimRange(lock: Uint8Array): KeyRange {
  const from = Uint8Array.of(...lock, SLASH);
  return { from, to: prefixEnd(from) };
}

/** Returns the lock that a key of this lease would claim, as a view; undefined for other keys. */
export function claimedLock(key: Uint8Array, lease: bigint): Uint8Array | undefined {
  if (lease === 0n) return undefined;
  const suffix = suffixOf(lease);
  const end = key.length - suffix.length;
  return end > 0 && latin1(key.subarray(end)) === suffix ? key.subarray(0, end) : undefined;
}

function suffixOf(lease: bigint): string {
  return `/${BigInt.asIntN(64, lease).toString(16)}`;
}

export interface LockReading {
  /** The claim that holds the lock; undefined while it is free. */
  readonly holder: KeyEntry | undefined;
  /** Number of claims behind it. */
  readonly waiters: number;
  /** The revision of the state in which this was read. */
  readonly revision: number;
}

export function readLock(reader: PointReader, lock: Uint8Array): LockReading {
  const { first, length } = readQueue(reader, lock);
  const { revision } = readCounters(reader);
  if (length === 0) return { holder: undefined, waiters: 0, revision };
  const key = claimKey(lock, first);
  const record = getRecord(reader, key);
  return { holder: record && { key, record }, waiters: length - 1, revision };
}

/** Whether this claim leads the queue, even if an open deletion has deleted it. Never throws for a deletion. */
export function isFirstClaim(reader: PointReader, { lock, token }: FencingToken): boolean {
  return readPlace(reader, lock, readQueue(reader, lock).first)?.token === token;
}

/**
 * K72: whether exactly this claim holds this lock. Takes two point reads.
 * @throws DeletionInTheWay
 */
export function holdsLock(reader: PointReader, { lock, token }: FencingToken): boolean {
  const { first } = readQueue(reader, lock);
  const isFirst = readPlace(reader, lock, first)?.token === token;
  if (isFirst) return !(openDeletion(reader) && isBeingDeleted(reader, claimKey(lock, first)));
  checkClaimPassed(reader, lock, first);
  return false;
}

/**
 * K191: a claim stays in the queue until a slice deletes its key, so call this before relying on its place.
 * @throws DeletionInTheWay
 */
export function checkClaimPassed(reader: PointReader, lock: Uint8Array, lease: bigint): void {
  if (lease !== 0n && openDeletion(reader))
    checkPassed(reader, rangeOf({ key: claimKey(lock, lease) }));
}

export interface LockListing {
  readonly locks: readonly {
    readonly lock: Uint8Array;
    readonly lease: bigint;
    readonly waiters: number;
  }[];
  /** Undefined on the last page; otherwise the `after` of the next one. */
  readonly next: Uint8Array | undefined;
}

/** The first locks that are held, of those with names above `after`. */
export function listLocks(reader: StateReader, after: Uint8Array, limit: number): LockListing {
  const rows = reader.scan({
    from: keyAfter(queueKey(after)),
    to: QUEUE_BOUNDS.to,
    limit: limit + 1,
  });
  const locks = rows.slice(0, limit).map(({ key, value }) => {
    const { first, length } = QUEUE_RECORD.decode(value);
    return { lock: queueLock(key), lease: first, waiters: length - 1 };
  });
  return { locks, next: rows.length > limit ? locks.at(-1)?.lock : undefined };
}
