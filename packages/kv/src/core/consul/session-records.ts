/** Reads and writes Consul's sessions, and their rows by node and by check. */
import {
  type ConsulHead,
  type ConsulSession,
  isSessionId,
  leaseOfSession,
} from "../../model/consul-command.ts";
import {
  CONSUL_KEY,
  dependentKey,
  dependentLease,
  dependentsPrefix,
} from "../../model/key-layout.ts";
import { keyAfter, prefixEnd } from "../../model/key-range.ts";
import type { LeaseRecord } from "../../model/state-records.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { CONSUL_RECORD } from "../../wire/consul-codec.ts";
import { listLeaseKeys, readLease } from "../leases/lease-records.ts";
import type { LockListing } from "../locks/lock-queue.ts";
import type { PendingState } from "../pending-state.ts";

const NOTHING: Uint8Array = new Uint8Array(0);
const HELD_KEYS_LISTED = 1_000;
const EMPTY: ConsulHead = {
  index: 1,
  sessions: 0,
  heldKeys: 0,
  heldKeyBytes: 0,
  delays: 0,
  sweptKey: NOTHING,
};

/** The lease of a session. The index at which the session was created is `grant` + 1. */
export type SessionLease = LeaseRecord & { readonly consulSession: ConsulSession };

export interface SessionPage {
  readonly sessions: readonly SessionLease[];
  /** Pass it as `from` to go on; undefined after the last page. */
  readonly next: Uint8Array | undefined;
}

export function readConsulHead(reader: PointReader): ConsulHead {
  const bytes = reader.get(CONSUL_KEY);
  return bytes === undefined ? EMPTY : CONSUL_RECORD.decode(bytes);
}

export function changeConsulHead(
  state: PendingState,
  changesOf: (before: ConsulHead) => Partial<ConsulHead>,
): void {
  const before = readConsulHead(state);
  state.put(CONSUL_KEY, CONSUL_RECORD.encode({ ...before, ...changesOf(before) }));
}

/** `id` may be any text. */
export function readConsulSession(reader: PointReader, id: string): SessionLease | undefined {
  const record = isSessionId(id) ? readLease(reader, leaseOfSession(id)) : undefined;
  return record?.consulSession?.id === id ? (record as SessionLease) : undefined;
}

/** All sessions, those on a node, or those that name one of its checks: by node, and then by id. */
export function listConsulSessions(
  reader: StateReader,
  of: { readonly node?: string | undefined; readonly check?: string | undefined },
  limit: number,
  from?: Uint8Array,
): SessionPage {
  const prefix = dependentsPrefix(of.node, of.check);
  const rows = reader.scan({ from: from ?? prefix, to: prefixEnd(prefix), limit });
  const last = rows[limit - 1];
  return {
    sessions: rows.map(({ key }) => readLease(reader, dependentLease(key)) as SessionLease),
    next: last && keyAfter(last.key),
  };
}

/**
 * The keys that the next `limit` sessions hold, by node and session. A page ends with the session that
 * takes it to `limit` keys, and has no more than {@link HELD_KEYS_LISTED} of one session.
 */
export function listSessionLocks(
  reader: StateReader,
  after: Uint8Array,
  limit: number,
): LockListing {
  // `after` comes from a client, so it must not lead out of the rows of sessions.
  const prefix = dependentsPrefix();
  const from = Uint8Array.of(...prefix, ...after, 0);
  const rows = reader.scan({ from, to: prefixEnd(prefix), limit });
  const locks: LockListing["locks"][number][] = [];
  for (const [at, { key }] of rows.entries()) {
    const lease = dependentLease(key);
    for (const lock of listLeaseKeys(reader, lease, NOTHING, HELD_KEYS_LISTED))
      locks.push({ lock, lease, waiters: 0 });
    if (locks.length >= limit || at === limit - 1) return { locks, next: key.slice(prefix.length) };
  }
  return { locks, next: undefined };
}

/** The `from` with which a list of all sessions, or of those on the node, goes on after this one. */
export function sessionsAfter(node: string, id: string): Uint8Array {
  return keyAfter(dependentKey(leaseOfSession(id), node));
}

/** Adds (1) or removes (-1) the rows of a session, and counts it. `index` is that of this change. */
export function indexSession(
  state: PendingState,
  { id, node, nodeChecks, serviceChecks }: ConsulSession,
  change: 1 | -1,
  index: number,
): void {
  for (const check of [undefined, ...nodeChecks, ...serviceChecks]) {
    const key = dependentKey(leaseOfSession(id), node, check);
    if (change > 0) state.put(key, NOTHING);
    else state.delete(key);
  }
  changeConsulHead(state, ({ sessions }) => ({ index, sessions: sessions + change }));
}
