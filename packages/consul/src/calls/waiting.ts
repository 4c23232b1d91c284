/** What blocking queries on the registry and on keys have in common. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { WAIT_MS_MAX } from "./query.ts";

/** Longer than any wait with its random part. */
export const BEYOND_WAIT_MS: number = 1.1 * WAIT_MS_MAX;

/**
 * A connection counts as idle while its request waits, also on an agent that passes it on. A client
 * that does not read its answer gets no more time than others.
 */
export function outlastIdleTimeout(app: FastifyInstance, idleMs: number): void {
  const allow = ({ query, raw: { socket } }: FastifyRequest, timeoutMs: number): void => {
    // An injected request has no connection.
    if (socket.timeout !== undefined && "index" in Object(query)) socket.setTimeout(timeoutMs);
  };
  app.addHook("onRequest", (request, _reply, done) => {
    allow(request, idleMs + BEYOND_WAIT_MS);
    done();
  });
  app.addHook("onSend", (request, _reply, _payload, done) => {
    allow(request, idleMs);
    done();
  });
}

/**
 * Runs `wait` with a signal that is aborted after `waitMs`, when the client goes, or when the server
 * stops. Resolves with whether it has ended before that.
 */
export async function waitWithin(
  { raw: answer }: FastifyReply,
  stopping: AbortSignal,
  waitMs: number,
  wait: (signal: AbortSignal) => Promise<void>,
): Promise<boolean> {
  const ended = new AbortController();
  const end = (): void => ended.abort("ended");
  const timer = setTimeout(end, waitMs);
  const ends = endsAt(stopping).add(end);
  answer.once("close", end);
  if (stopping.aborted || answer.destroyed) end();
  try {
    await wait(ended.signal);
    return !ended.signal.aborted;
  } finally {
    clearTimeout(timer);
    ends.delete(end);
    answer.off("close", end);
  }
}

const waits = new WeakMap<AbortSignal, Set<() => void>>();

/** A signal keeps its listeners in a list, which it searches for each that comes or goes. */
function endsAt(stopping: AbortSignal): Set<() => void> {
  const known = waits.get(stopping);
  if (known !== undefined) return known;
  const ends = new Set<() => void>();
  waits.set(stopping, ends);
  stopping.addEventListener("abort", () => {
    for (const end of ends) end();
  });
  return ends;
}
