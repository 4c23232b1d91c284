/** Reads and writes leases. Their keys are an index beside the records, which name the lease. */

import {
  attachedKey,
  attachmentBounds,
  dataKey,
  LEASE_BOUNDS,
  leaseId,
  leaseKey,
} from "../../model/key-layout.ts";
import { LEASE_ID_MAX } from "../../model/lease-command.ts";
import type { LeaseRecord } from "../../model/state-records.ts";
import type { PointReader, StateChange, StateReader } from "../../model/state-store.ts";
import { decodeLease, encodeLease } from "../../wire/lease-codec.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import type { PendingState } from "../pending-state.ts";

/** A lease and its id. */
export interface LeaseEntry extends LeaseRecord {
  readonly lease: bigint;
}

/** Like all readers of this package, throws DecodeError if the state is damaged. */
export function readLease(reader: PointReader, lease: bigint): LeaseRecord | undefined {
  const bytes = reader.get(leaseKey(lease));
  return bytes === undefined ? undefined : decodeLease(bytes);
}

export function writeLease(state: PendingState, lease: bigint, record: LeaseRecord): void {
  state.put(leaseKey(lease), encodeLease(record));
}

/** K55: the record of a lease that somebody has put to use, so that it outlives its keys. */
export function adopted(record: LeaseRecord): LeaseRecord {
  return record.isDisposable === true ? { ...record, isDisposable: false } : record;
}

/** The disposable lease that ends if this key gets another one; undefined if there is none. */
export function disposableLeaseOf(reader: PointReader, key: Uint8Array): LeaseRecord | undefined {
  const stored = reader.get(dataKey(key));
  const lease = stored === undefined ? 0n : decodeStoredRecord(stored).lease;
  const record = lease === 0n ? undefined : readLease(reader, lease);
  return record?.isDisposable === true ? record : undefined;
}

/** What a change of the state does to a lease; undefined if it does not concern one. */
export function changeOfLease({ key, value }: StateChange):
  | {
      readonly lease: bigint;
      /** Undefined if the lease has ended. */
      readonly record: LeaseRecord | undefined;
    }
  | undefined {
  if (key[0] !== LEASE_BOUNDS.from[0]) return undefined;
  return { lease: leaseId(key), record: value === undefined ? undefined : decodeLease(value) };
}

/** Returns changes among which are all that concern a lease, and at most some thousand others. */
export function changesOfLeases(state: PendingState): Iterable<StateChange> {
  return state.isPacked ? state.changeSet().between(LEASE_BOUNDS) : state.changeSet();
}

/** Returns the first leases with ids above `after`, at most `limit`, in ascending order. */
export function listLeases(
  reader: StateReader,
  after: bigint,
  limit: number,
): readonly LeaseEntry[] {
  if (after === LEASE_ID_MAX) return [];
  const rows = reader.scan({ from: leaseKey(after + 1n), to: LEASE_BOUNDS.to, limit });
  return rows.map(({ key, value }) => ({ lease: leaseId(key), ...decodeLease(value) }));
}

/** Returns the first keys of a lease from `from` on, at most `limit`, in byte order. */
export function listLeaseKeys(
  reader: StateReader,
  lease: bigint,
  from: Uint8Array,
  limit: number,
  to?: Uint8Array,
): readonly Uint8Array[] {
  const bounds = attachmentBounds(lease, { from, to });
  return reader.scan({ ...bounds, limit }).map(({ key }) => attachedKey(key));
}
