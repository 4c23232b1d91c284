/** Reads the options of reads and writes from a query. */
import { type ListQuery, STALE_MS_MAX, type WriteQuery } from "@caucus/api";
import type { FencingToken, ReadOptions, SessionTag, WriteOptions } from "@caucus/node";
import { invalid, lockBytes, positiveInteger, quote } from "@caucus/server/internal/http";
import type { FastifyRequest } from "fastify";

const TIMEOUT_MS_MAX = 60_000;

export function writeOptions(
  request: Pick<FastifyRequest, "room" | "ticket"> & { readonly query: WriteQuery },
  config: { readonly forwardWrites: boolean },
): WriteOptions {
  const { query } = request;
  const forward = query.forward === undefined ? config.forwardWrites : query.forward === "true";
  return {
    forward,
    ticket: request.ticket,
    room: request.room,
    session: sessionTag(query),
    fencing: fencingToken(query),
    timeoutMs: timeoutOf(query.timeout_ms),
  };
}

/** H70: a write is never executed without the session that its client has asked for. */
function sessionTag(query: WriteQuery): SessionTag | undefined {
  const { lowest_unanswered: lowest, sequence, session } = query;
  if (session === undefined && sequence === undefined && lowest === undefined) return undefined;
  if (session === undefined) throw invalid("session is missing; sequence needs one");
  if (sequence === undefined) throw invalid("sequence is missing; session needs one");
  return {
    session: positiveInteger("session", session),
    sequence: positiveInteger("sequence", sequence),
    lowestUnanswered: positiveInteger("lowest_unanswered", lowest ?? sequence),
  };
}

/** H90: nor is it executed without the check of the lock that its client has asked for. */
function fencingToken({ lock, token }: WriteQuery): FencingToken | undefined {
  if (lock === undefined && token === undefined) return undefined;
  if (lock === undefined) throw invalid("lock is missing; token needs one");
  if (token === undefined) throw invalid("token is missing; lock needs one");
  return { lock: lockBytes(lock, "lock"), token: positiveInteger("token", token) };
}

export function readOptions(
  consistency: "local" | "linearizable",
  timeoutMs: string | undefined,
): ReadOptions {
  return timeoutMs === undefined
    ? { consistency }
    : { consistency, timeoutMs: timeoutOf(timeoutMs) };
}

/** The options of a read whose client chooses the consistency. */
export function chosenReadOptions({
  consistency,
  max_stale_ms: text,
  timeout_ms,
}: Pick<ListQuery, "consistency" | "max_stale_ms" | "timeout_ms">): ReadOptions {
  if (text === undefined) return readOptions(consistency ?? "linearizable", timeout_ms);
  if (consistency === "linearizable") {
    throw invalid("max_stale_ms can't be combined with consistency=linearizable");
  }
  const maxStaleMs = /^\d{1,8}$/.test(text) ? Number(text) : Number.NaN;
  if (!(maxStaleMs >= 1 && maxStaleMs <= STALE_MS_MAX)) {
    throw invalid(`max_stale_ms must be an integer from 1 to ${STALE_MS_MAX}, not ${quote(text)}`);
  }
  return { ...readOptions("local", timeout_ms), maxStaleMs };
}

export function timeoutOptions(text: string | undefined): { readonly timeoutMs?: number } {
  const timeoutMs = timeoutOf(text);
  return timeoutMs === undefined ? {} : { timeoutMs };
}

export function timeoutOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const timeoutMs = /^\d{1,6}$/.test(text) ? Number(text) : Number.NaN;
  if (!(timeoutMs >= 1 && timeoutMs <= TIMEOUT_MS_MAX)) {
    throw invalid(`timeout_ms must be an integer from 1 to ${TIMEOUT_MS_MAX}, not ${quote(text)}`);
  }
  return timeoutMs;
}
