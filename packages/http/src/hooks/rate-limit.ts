import type { Server } from "@caucus/server";
import type { RateLimit } from "@caucus/server/internal";
import type { RouteReply } from "@caucus/server/internal/http";
import type { FastifyInstance, onRequestHookHandler } from "fastify";
import { isProbe } from "./urgent-requests.ts";

/** The clients of an agent share its address, and must not use up what keeps it present. */
const OF_AGENTS: readonly string[] = ["/api/registry/feed", "/api/registry/presence"];

/** H23: counts the requests for all routes that are registered later. Unknown paths are not counted. */
export function limitRequests(app: FastifyInstance, server: Server, limit: RateLimit): void {
  const count: onRequestHookHandler = (request, reply, done) => {
    done(isProbe(request) ? undefined : countRequest(server, limit, reply));
  };
  app.addHook("onRoute", (route) => {
    if (!OF_AGENTS.includes(route.url)) route.onRequest = [route.onRequest ?? [], count].flat();
  });
}

/** Tells the client what it has left. Returns the refusal if that is nothing. */
export function countRequest(
  { rates }: Server,
  limit: RateLimit,
  reply: RouteReply,
): Error | undefined {
  const { refusal, remaining, resetSeconds } = rates.count(
    reply.request.raw.socket.remoteAddress,
    limit,
  );
  reply.header("x-ratelimit-limit", limit.max).header("x-ratelimit-remaining", remaining);
  reply.header("x-ratelimit-reset", resetSeconds);
  return refusal;
}
