/** Turns the state of one cluster into the first state of another. */

import { finishSteps } from "@caucus/base";
import { AUTH_RECORDS_MAX } from "../../model/auth-command.ts";
import { ANONYMOUS_TOKEN, BOOTSTRAPPED } from "../../model/consul-acl.ts";
import { SLICE_KEYS_MAX } from "../../model/deletion.ts";
import {
  BACKUPS_KEY,
  CLIENT_ADDRESSES_KEY,
  EXPIRY_BOUNDS,
  LEVELS_KEY,
  MEMBERSHIP_KEY,
  nodeKey,
  ORIGINS_KEY,
  PLACEMENTS_KEY,
  parseExpiryKey,
} from "../../model/key-layout.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { PointReader } from "../../model/state-store.ts";
import { MEMBERSHIP_RECORD, ORIGINS_RECORD } from "../../wire/state-codec.ts";
import { listAuthRecords } from "../auth/auth-records.ts";
import { executeWithinQuotas } from "../auth/quotas.ts";
import { inSteps } from "../command-type.ts";
import { execute } from "../commands.ts";
import { compact } from "../history/compaction.ts";
import { listNodes } from "../keys/query.ts";
import { readMembershipPolicy } from "../membership-commands.ts";
import type { PendingState } from "../pending-state.ts";
import { raiseRegistryIndexes } from "../registry/registry-changes.ts";
import { SESSIONS_MAX } from "../sessions.ts";

const ORIGINS_MAX = 32;

/**
 * Nobody knows how far the old cluster has counted, or another one that was restored before. So the
 * numbers go on where 100,000 a second since 2025 would be. The gap is for a clock that is behind.
 */
const COUNTED_FROM_MS = 1_735_689_600_000;
const NUMBERS_PER_MS = 100;
const GAP_MIN = 1_000_000_000;

export interface Restoration {
  /** The cluster whose state this was. */
  readonly origin: string;
  /** The date, in ms since the epoch. */
  readonly nowMs: number;
  readonly revokesTokens: boolean;
}

/** The clusters from which this one was restored, directly or not. The latest comes first. */
export function readOrigins(reader: PointReader): readonly string[] {
  const bytes = reader.get(ORIGINS_KEY);
  return bytes === undefined ? [] : ORIGINS_RECORD.decode(bytes);
}

/** Takes the open deletion one large slice further, outside the log. */
export function finishSlice(state: PendingState): void {
  const command = { kind: "continue-deletion", keysMax: SLICE_KEYS_MAX } as const;
  state.counters = finishSteps(
    inSteps(executeWithinQuotas(state, state.counters, command)),
  ).counters;
}

/** Changes no key, so no deletion may be open. Returns the number of tokens that are kept. */
export function restoreState(
  state: PendingState,
  { nowMs, origin, revokesTokens }: Restoration,
): number {
  state.put(
    ORIGINS_KEY,
    ORIGINS_RECORD.encode([origin, ...readOrigins(state)].slice(0, ORIGINS_MAX)),
  );
  forgetMembers(state);
  closeSessions(state);
  skipNumbers(state, nowMs);
  const tokens = listAuthRecords(state, "token", "", AUTH_RECORDS_MAX);
  // An invitation that was used after the backup would be good for the secret once more.
  const revoked = tokens.filter(({ isInvitation }) => revokesTokens || isInvitation);
  for (const { name } of revoked) {
    const command = { kind: "delete-auth-record", table: "token", name } as const;
    state.counters = execute(state, state.counters, command).counters;
  }
  const ofConsul = listAuthRecords(state, "acl", "token/", AUTH_RECORDS_MAX).filter(
    ({ name }) => name !== ANONYMOUS_TOKEN,
  );
  if (!revokesTokens) return tokens.length - revoked.length + ofConsul.length;
  for (const { name } of [...ofConsul, { name: BOOTSTRAPPED }]) {
    const command = { kind: "delete-auth-record", table: "acl", name } as const;
    state.counters = execute(state, state.counters, command).counters;
  }
  endSignIns(state, nowMs);
  return 0;
}

/** The token of a sign-in names the id of its password. The passwords themselves stay. */
function endSignIns(state: PendingState, nowMs: number): void {
  const id = Math.floor(nowMs).toString(16).padStart(16, "0");
  for (const user of listAuthRecords(state, "user", "", AUTH_RECORDS_MAX)) {
    if (user.password === undefined) continue;
    const record = { ...user, password: { id, hash: user.password.hash } };
    state.counters = execute(state, state.counters, { kind: "put-auth-record", record }).counters;
  }
}

function forgetMembers(state: PendingState): void {
  for (const { label } of listNodes(state)) state.delete(nodeKey(label));
  state.counters = { ...state.counters, nodes: 0 };
  state.put(
    MEMBERSHIP_KEY,
    MEMBERSHIP_RECORD.encode({ ...readMembershipPolicy(state), paused: [] }),
  );
  state.delete(LEVELS_KEY);
  state.delete(PLACEMENTS_KEY);
  state.delete(BACKUPS_KEY);
  state.delete(CLIENT_ADDRESSES_KEY);
}

/** A session that lacks its latest writes can't promise to execute each of them once. */
function closeSessions(state: PendingState): void {
  for (const { key } of state.scan({ ...EXPIRY_BOUNDS, limit: SESSIONS_MAX })) {
    execute(state, state.counters, { kind: "close-session", session: parseExpiryKey(key).session });
    state.delete(key);
  }
  state.counters = { ...state.counters, sessions: 0, sweepAtMs: 0 };
}

/** A number above all that a cluster which had counted to `last` may have given out since. */
export function skippedNumber(last: number, nowMs: number): number {
  return Math.max(last + GAP_MIN, (nowMs - COUNTED_FROM_MS) * NUMBERS_PER_MS);
}

/** No number is given out twice. Whoever asks for an older revision is told to read everything anew. */
function skipNumbers(state: PendingState, nowMs: number): void {
  const skip = (last: number): number => skippedNumber(last, nowMs);
  const { lastSession, leases, level } = state.counters;
  const revision = skip(state.counters.revision);
  state.counters = { ...state.counters, revision };
  if (level >= STATE_LEVEL.registry) raiseRegistryIndexes(state, skip);
  if (level < STATE_LEVEL.history) return;
  state.counters = {
    ...compact(state.counters, revision),
    lastSession: skip(lastSession),
    leases: { ...leases, lastGrant: skip(leases.lastGrant) },
  };
}
