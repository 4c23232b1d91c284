/**
 * Client sessions (Raft thesis §6.3): a retried write returns the result of its first execution.
 * The session table is part of the state and uses replicated time (replicated-time.ts), so all
 * replicas make the same decision about each request.
 */

import type { CloseSession, OpenSession, SessionTag } from "../model/command.ts";
import { EXPIRY_BOUNDS, expiryKey, parseExpiryKey, sessionKey } from "../model/key-layout.ts";
import { type CommandResult, withoutRecords } from "../model/result.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { SessionAnswer, SessionRecord, StateCounters } from "../model/state-records.ts";
import type { PointReader } from "../model/state-store.ts";
import { VARINT } from "../wire/field-codec.ts";
import { decodeResult, encodeResult } from "../wire/result-codec.ts";
import { decodeSession, encodeSession } from "../wire/session-codec.ts";
import { changeHoldings } from "./auth/quota-records.ts";
import { type CommandFamily, done, type Executed, refused } from "./command-type.ts";
import type { PendingState } from "./pending-state.ts";
import { numberProblem } from "./validate-fields.ts";

export const SESSIONS_MAX = 10_000;
/**
 * How far `sequence` may be ahead of `lowestUnanswered`. Also limits the results kept per session.
 */
export const SESSION_WINDOW = 64;
/** A session expires after this long without use. */
export const SESSION_TTL_MS = 600_000;
/**
 * Maximum size of the results kept per session. Of a result that does not fit, a transaction keeps
 * everything but the records, and a marker replaces any other one.
 */
export const SESSION_ANSWER_BYTES_MAX = 65_536;
/** Maximum number of rows of the expiry index that one command processes. */
const SWEEP_MAX = 4;
const EXECUTED = new Uint8Array(0);

/** What the session table decides about a command with a session tag. */
export type SessionDecision =
  | { readonly kind: "execute"; readonly session: SessionRecord }
  | { readonly kind: "answer"; readonly result: CommandResult };

/** Also returns a session that has expired, until it is removed. */
export function readSession(reader: PointReader, session: number): SessionRecord | undefined {
  const bytes = reader.get(sessionKey(session));
  return bytes === undefined ? undefined : decodeSession(bytes);
}

export function writeSession(state: PendingState, session: number, record: SessionRecord): void {
  state.put(sessionKey(session), encodeSession(record, state.counters.level));
}

/** `request`: the fingerprint of the command. */
export function admit(
  state: PendingState,
  { elapsedMs: nowMs }: StateCounters,
  tag: SessionTag,
  request: number,
): SessionDecision {
  const stored = readSession(state, tag.session);
  if (stored === undefined || expiresAtMs(stored) <= nowMs) {
    return refuse(
      "session-expired",
      `session ${tag.session} does not exist or has expired after ${SESSION_TTL_MS / 60_000} minutes without use; nothing was executed`,
    );
  }
  const session = use(stored, nowMs, tag.lowestUnanswered);
  if (tag.sequence < session.lowestUnanswered) {
    return refuse(
      "sequence-gone",
      `sequence must be at least ${session.lowestUnanswered}, the session's lowest unanswered one, not ${tag.sequence}`,
    );
  }
  const answer = session.answers.get(tag.sequence);
  if (answer !== undefined) {
    writeSession(state, tag.session, session);
    if (answer.request !== 0 && answer.request !== request) {
      return refuse(
        "sequence-reused",
        `sequence ${tag.sequence} belongs to another request of this session; nothing was executed`,
      );
    }
    if (answer.result.length > 0) return { kind: "answer", result: decodeResult(answer.result) };
    return refuse(
      "sequence-gone",
      `sequence ${tag.sequence} has already been executed, but its result is gone: a session keeps at most ${SESSION_ANSWER_BYTES_MAX} bytes of results`,
    );
  }
  if (tag.sequence >= session.lowestUnanswered + SESSION_WINDOW) {
    return refuse(
      "session-limit",
      `sequence must be less than ${session.lowestUnanswered + SESSION_WINDOW}, which is ${SESSION_WINDOW} above the session's lowest unanswered one, not ${tag.sequence}`,
    );
  }
  return { kind: "execute", session };
}

/** Stores the result of a command that `admit` allowed to execute. */
export function remember(
  state: PendingState,
  { sequence, session: id }: SessionTag,
  session: SessionRecord,
  request: number,
  result: CommandResult,
): void {
  let left = SESSION_ANSWER_BYTES_MAX;
  for (const answer of session.answers.values()) left -= answer.result.length;
  let encoded = encodeResult(result);
  if (encoded.length > left && result.kind === "transact") {
    encoded = encodeResult(withoutRecords(result));
  }
  const answer = { request, result: encoded.length > left ? EXECUTED : encoded };
  const answers = new Map(session.answers).set(sequence, answer);
  writeSession(state, id, { ...session, answers });
}

/** Stores the final result of a command that was answered with a deferral, unless its client has left it behind. */
export function replaceAnswer(
  state: PendingState,
  id: number,
  sequence: number,
  result: CommandResult,
): void {
  const session = readSession(state, id);
  const answer = session?.answers.get(sequence);
  if (session === undefined || answer === undefined) return;
  const answers = new Map(session.answers).set(sequence, { ...answer, result: EXECUTED });
  const tag = { session: id, sequence, lowestUnanswered: session.lowestUnanswered };
  remember(state, tag, { ...session, answers }, answer.request, result);
}

export const SESSION_COMMANDS: CommandFamily<OpenSession | CloseSession> = {
  "open-session": {
    number: 9,
    level: STATE_LEVEL.first,
    isStandalone: true,
    fields: {},
    problem: () => undefined,
    permissions: () => [{ kind: "another", of: "sessions" }],
    needsDiskSpace: false,
    execute: openSession,
  },
  "close-session": {
    number: 21,
    level: STATE_LEVEL.history,
    isStandalone: true,
    fields: { session: VARINT },
    problem: ({ session }) => numberProblem("session", session, 1),
    permissions: ({ session }) => [{ kind: "session", session }],
    needsDiskSpace: false,
    execute: (state, counters, { session }) => closeSession(state, counters, session),
  },
};

/**
 * Adds a session with the next id. Below state level 3, opening a session makes a revision, which is
 * its id.
 */
function openSession(state: PendingState, counters: StateCounters): Executed {
  if (counters.sessions >= SESSIONS_MAX) {
    const message = `${SESSIONS_MAX} sessions are open, allowed are ${SESSIONS_MAX}`;
    return refused(counters, "session-limit", message);
  }
  const session =
    (counters.level < STATE_LEVEL.history ? counters.revision : counters.lastSession) + 1;
  const lastUsedMs = counters.elapsedMs;
  const expiryMs = expiresAtMs({ lastUsedMs });
  const record = { lastUsedMs, lowestUnanswered: 1, expiryRowMs: expiryMs, answers: new Map() };
  writeSession(state, session, { ...record, owner: "" });
  state.put(expiryKey(expiryMs, session), EXECUTED);
  const opened: StateCounters = {
    ...counters,
    ...(counters.level < STATE_LEVEL.history ? { revision: session } : { lastSession: session }),
    sessions: counters.sessions + 1,
    sweepAtMs: counters.sweepAtMs === 0 ? expiryMs : Math.min(counters.sweepAtMs, expiryMs),
  };
  return { result: { kind: "session", revision: opened.revision, session }, counters: opened };
}

function closeSession(state: PendingState, counters: StateCounters, session: number): Executed {
  const record = readSession(state, session);
  if (record === undefined) return done(counters, 0);
  const { expiryRowMs, owner } = record;
  state.delete(sessionKey(session));
  changeHoldings(state, owner, "sessions", -1);
  // The sweep finds the row of a session from below state level 3, and counts it then.
  if (expiryRowMs === 0) return done(counters, 1);
  state.delete(expiryKey(expiryRowMs, session));
  return done({ ...counters, sessions: counters.sessions - 1 }, 1);
}

/**
 * Removes expired sessions, a bounded number per command. The expiry index has one row per session,
 * with a time at or before the session's expiry. If the session was used in the meantime, the sweep
 * moves the row to the new expiry. This way, using a session does not write to the index.
 */
export function sweepSessions(state: PendingState, counters: StateCounters): StateCounters {
  const nowMs = counters.elapsedMs;
  if (counters.sweepAtMs === 0 || counters.sweepAtMs > nowMs) return counters;
  const rows = state.scan({ ...EXPIRY_BOUNDS, limit: SWEEP_MAX + 1 });
  let sessions = counters.sessions;
  let sweepAtMs = 0;
  for (const [place, row] of rows.entries()) {
    const { expiresAtMs: rowMs, session } = parseExpiryKey(row.key);
    let nextMs = rowMs;
    if (rowMs <= nowMs && place < SWEEP_MAX) {
      state.delete(row.key);
      const record = readSession(state, session);
      const expiryMs = record === undefined ? 0 : expiresAtMs(record);
      if (record === undefined || expiryMs <= nowMs) {
        state.delete(sessionKey(session));
        changeHoldings(state, record?.owner ?? "", "sessions", -1);
        sessions--;
        continue;
      }
      state.put(expiryKey(expiryMs, session), EXECUTED);
      if (counters.level >= STATE_LEVEL.history)
        writeSession(state, session, { ...record, expiryRowMs: expiryMs });
      nextMs = expiryMs;
    }
    sweepAtMs = sweepAtMs === 0 ? nextMs : Math.min(sweepAtMs, nextMs);
  }
  return { ...counters, sessions, sweepAtMs };
}

function use(session: SessionRecord, nowMs: number, lowest: number): SessionRecord {
  const lowestUnanswered = Math.max(session.lowestUnanswered, lowest);
  const answers = new Map<number, SessionAnswer>();
  for (const [sequence, answer] of session.answers) {
    if (sequence >= lowestUnanswered) answers.set(sequence, answer);
  }
  return { ...session, lastUsedMs: nowMs, lowestUnanswered, answers };
}

function expiresAtMs(session: Pick<SessionRecord, "lastUsedMs">): number {
  return session.lastUsedMs + SESSION_TTL_MS;
}

function refuse(
  reason: "session-expired" | "session-limit" | "sequence-gone" | "sequence-reused",
  message: string,
): SessionDecision {
  return { kind: "answer", result: { kind: "refused", reason, message } };
}
