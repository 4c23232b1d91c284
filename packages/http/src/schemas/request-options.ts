/** Reads the options of reads and writes from a query. */
import type { ListQuery, WriteQuery } from "@caucus/api";
import type { FencingToken, ReadOptions, SessionTag, WriteOptions } from "@caucus/node";
import type { RequestContext } from "@caucus/server";
import { invalid, lockBytes, positiveInteger } from "@caucus/server/http";

interface Asking<Query> {
  readonly context: RequestContext;
  readonly query: Query;
}

export function writeOptions(
  { context, query }: Asking<WriteQuery>,
  config: { readonly forwardWrites: boolean },
): WriteOptions {
  const { timeoutMs } = context.options;
  const forward = query.forward === undefined ? config.forwardWrites : query.forward === "true";
  return {
    forward,
    context,
    session: sessionTag(query),
    fencing: fencingToken(query),
    timeoutMs,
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

/** `usual` holds unless the client chooses the consistency. */
export function readOptions(
  { context, query }: Asking<unknown>,
  usual: "local" | "linearizable" = "linearizable",
): ReadOptions {
  const { consistency, max_stale_ms: text } = query as ListQuery;
  const { timeoutMs } = context.options;
  if (text === undefined) return { consistency: consistency ?? usual, context, timeoutMs };
  if (consistency !== "linearizable")
    return { consistency: "local", context, timeoutMs, maxStaleMs: Number(text) };
  throw invalid("max_stale_ms can't be combined with consistency=linearizable");
}
