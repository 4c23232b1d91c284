import { getRecord } from "../keys/key-records.ts";
import type { KeyEntry } from "../keys/query.ts";
import { type PointReader, readCounters } from "../state-meta.ts";
import type { FencingToken } from "./lock-command.ts";
import { claimKey, readPlace, readQueue } from "./lock-queue.ts";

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

/** K72: whether exactly this claim holds this lock. Takes two point reads. */
export function holdsLock(reader: PointReader, { lock, token }: FencingToken): boolean {
  return readPlace(reader, lock, readQueue(reader, lock).first)?.token === token;
}
