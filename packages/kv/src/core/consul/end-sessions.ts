/** K127: the end of a session is one revision, whatever has caused it. */
import type { Steps } from "@caucus/base";
import { leaseOfSession } from "../../model/consul-command.ts";
import { dataKey, leaseKey } from "../../model/key-layout.ts";
import { keyAfter } from "../../model/key-range.ts";
import { LEASE_TTL_MAX_MS } from "../../model/lease-command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { changeCounters, type StateCounters } from "../../model/state-records.ts";
import { keysOfLease } from "../auth/leased-keys.ts";
import { changeHoldings } from "../auth/quota-records.ts";
import { done, type Executed } from "../command-type.ts";
import { deletionWork, KeyChanges } from "../keys/key-changes.ts";
import { listLeaseKeys, readLease } from "../leases/lease-records.ts";
import type { PendingState } from "../pending-state.ts";
import { delayKey } from "./lock-delays.ts";
import {
  changeConsulHead,
  indexSession,
  listConsulSessions,
  type SessionLease,
} from "./session-records.ts";

const PAGE_SESSIONS = 64;
const PAGE_KEYS = 1_000;
/** What the records of one session count in a step, in `heldBytes`. */
const SESSION_WORK: number = 4 * 1_024;

/** A check that has turned critical or gone; without one, a node that has been removed. */
export interface LostDependency {
  readonly node: string;
  readonly check: string | undefined;
  /** Whether sessions with a time to live stay, for as long as somebody renews them. */
  readonly sparesRenewed?: boolean;
}

/** `kind` is that of the events, if the session deletes its keys. The caller finishes `shared`. */
export function* endSession(
  state: PendingState,
  counters: StateCounters,
  record: SessionLease,
  kind: "expired" | "revoked",
  shared?: KeyChanges,
): Steps<Executed> {
  const { consulSession: session, owner } = record;
  const lease = leaseOfSession(session.id);
  const changes = shared ?? new KeyChanges(state, counters);
  let delayed = 0;
  let keys = 0;
  for (const key of heldKeys(state, counters, record)) {
    const stored = state.get(dataKey(key)) as Uint8Array;
    if (session.behavior === "delete") changes.deleteStored(key, stored, kind);
    else changes.release(key, stored);
    delayed += delayKey(state, key, session, counters.elapsedMs);
    keys++;
    yield deletionWork(key, stored);
  }
  yield* changes.updateLeases();
  if (keys < record.keys) uncountRest(state, lease);
  const after = shared ? counters : changes.finish();
  state.delete(leaseKey(lease));
  changeHoldings(state, owner, "leases", -1);
  const leases = { count: after.leases.count, lastGrant: after.leases.lastGrant + 1 };
  indexSession(state, session, -1, leases.lastGrant + 1);
  if (delayed > 0) changeConsulHead(state, ({ delays }) => ({ delays: delays + delayed }));
  yield SESSION_WORK;
  // The count is that of deleted keys, as at the end of any lease.
  return done(changeCounters(after, { leases }), session.behavior === "delete" ? keys : 0);
}

/** K196: a key that the open deletion has yet to pass is gone already, so the session no longer holds it. */
function* heldKeys(
  state: PendingState,
  { deletion, level }: StateCounters,
  { consulSession, onlyKey }: SessionLease,
): Generator<Uint8Array> {
  const lease = leaseOfSession(consulSession.id);
  const rest = level >= STATE_LEVEL.promptHealth ? deletion?.rest : undefined;
  if (rest === undefined) return yield* onlyKey ? [onlyKey] : keysOfLease(state, lease);
  for (let from: Uint8Array | undefined = new Uint8Array(0); from !== undefined; ) {
    const page = listLeaseKeys(state, lease, from, PAGE_KEYS, rest.from);
    yield* page;
    const last = page[PAGE_KEYS - 1];
    from = last && keyAfter(last);
  }
  if (rest.to !== undefined) yield* keysOfLease(state, lease, rest.to);
}

/** The slices remove these attachments, but will find no session whose sums they could lower. */
function uncountRest(state: PendingState, lease: bigint): void {
  const { keyBytes, keys } = readLease(state, lease) as SessionLease;
  changeConsulHead(state, ({ heldKeyBytes, heldKeys }) => ({
    heldKeys: heldKeys - keys,
    heldKeyBytes: heldKeyBytes - keyBytes,
  }));
}

/** K128: ends the sessions that depend on any of these, and returns the counters. */
export function* endDependents(
  state: PendingState,
  before: StateCounters,
  lost: readonly LostDependency[],
): Steps<StateCounters> {
  let counters = before;
  // K151: a compaction keeps the events of one revision only, so the sessions then share one.
  const shared = state.meter?.copiesValues === false ? new KeyChanges(state, before) : undefined;
  for (const dependency of lost) {
    let from: Uint8Array | undefined;
    do {
      const page = listConsulSessions(state, dependency, PAGE_SESSIONS, from);
      for (const session of page.sessions) {
        if (dependency.sparesRenewed === true && session.ttlMs < LEASE_TTL_MAX_MS) continue;
        counters = (yield* endSession(state, counters, session, "revoked", shared)).counters;
        state.pack();
      }
      from = page.next;
      yield SESSION_WORK;
    } while (from !== undefined);
  }
  if (shared === undefined) return counters;
  const after = shared.finish();
  const leases = { count: after.leases.count, lastGrant: counters.leases.lastGrant };
  return changeCounters(after, { leases });
}
