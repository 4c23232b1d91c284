/** What readers must know of an open deletion: its keys are gone since its revision, but some are still stored. */
import type { Deferral, OpenDeletion } from "../../model/deletion.ts";
import { attachmentBounds } from "../../model/key-layout.ts";
import { commonPart, isInside, type KeyRange } from "../../model/key-range.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { LeaseRecord } from "../../model/state-records.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { readLease } from "../leases/lease-records.ts";
import { readCounters } from "../state-meta.ts";

/** Thrown by a read or a command that has touched what a deletion has yet to pass. */
export class DeletionInTheWay extends Error {
  readonly deferral: Deferral;

  constructor({ revision }: OpenDeletion, keys: KeyRange) {
    super(`the deletion of revision ${revision} has not passed these keys yet`);
    this.deferral = { cause: "touches", revision, keys };
  }
}

export function openDeletion(reader: PointReader): OpenDeletion | undefined {
  return readCounters(reader).deletion;
}

/** The latest revision up to which the history has all events. */
export function completeRevision(reader: PointReader): number {
  const { deletion, revision } = readCounters(reader);
  return deletion === undefined ? revision : deletion.revision - 1;
}

/** The open deletion, if it has yet to pass a part of the range. */
export function deletionIn(reader: PointReader, range: KeyRange): OpenDeletion | undefined {
  const deletion = openDeletion(reader);
  return deletion && commonPart(deletion.rest, range) && deletion;
}

/** The same for all of the deletion's range, also the part that it has passed. */
export function isWithinReach({ from, rest }: OpenDeletion, range: KeyRange): boolean {
  return commonPart({ from, to: rest.to }, range) !== undefined;
}

/** Whether the key counts as deleted, even if it is still stored. */
export function isBeingDeleted(reader: PointReader, key: Uint8Array): boolean {
  const deletion = openDeletion(reader);
  return deletion !== undefined && isInside(deletion.rest, key);
}

/**
 * K191: call this before reading a range. Revisions before the deletion's are complete.
 * @throws DeletionInTheWay
 */
export function checkPassed(reader: PointReader, range: KeyRange, revision?: number): void {
  const deletion = deletionIn(reader, range);
  if (deletion !== undefined && (revision === undefined || revision >= deletion.revision))
    throw new DeletionInTheWay(deletion, range);
}

/** For a read that has made sure that an open deletion can't change its answer. */
export function unguarded(reader: StateReader): StateReader {
  return reader.unguarded ?? reader;
}

/** What to read the keys of `revision` from. Revisions before an open deletion's are complete, and need no guard. */
export function readerAt(reader: StateReader, revision: number | undefined): StateReader {
  if (revision === undefined || reader.unguarded === undefined) return reader;
  return revision <= completeRevision(reader) ? reader.unguarded : reader;
}

/** Whether the open deletion has yet to take a key from the lease. */
export function isLosingKeys(reader: StateReader, lease: bigint): boolean {
  const rest = openDeletion(reader)?.rest;
  if (rest === undefined) return false;
  return unguarded(reader).scan({ ...attachmentBounds(lease, rest), limit: 1 }).length > 0;
}

/** Whether the end of the lease must wait for the open deletion. That of a session need not (K196). */
export function mustEndLater(reader: StateReader, lease: bigint): boolean {
  if (!isLosingKeys(reader, lease)) return false;
  const isSession = readLease(reader, lease)?.consulSession !== undefined;
  return !isSession || readCounters(reader).level < STATE_LEVEL.promptHealth;
}

/** K55: a disposable lease has ended with the revision that deleted its key, though its record remains. */
export function hasEndedWithKey(reader: StateReader, lease: bigint, record: LeaseRecord): boolean {
  return record.isDisposable === true && isLosingKeys(reader, lease);
}

/**
 * Call this before reading the keys of a lease, or their number.
 * @throws DeletionInTheWay
 */
export function checkLeasePassed(reader: StateReader, lease: bigint): void {
  const deletion = openDeletion(reader);
  if (deletion === undefined || !isLosingKeys(reader, lease)) return;
  const { rest } = deletion;
  throw new DeletionInTheWay(deletion, rest);
}
