import type { Server } from "@caucus/server";
import type { RateLimit } from "@caucus/server/internal";
import type { FastifyInstance, onRequestHookHandler } from "fastify";
import { isProbe } from "./urgent-requests.ts";

/** The clients of an agent share its address, and must not use up what keeps it present. */
const OF_AGENTS: readonly string[] = ["/api/registry/feed", "/api/registry/presence"];

/** H23: counts the requests for all routes that are registered later. Unknown paths are not counted. */
export function limitRequests(app: FastifyInstance, { rates }: Server, limit: RateLimit): void {
  const count: onRequestHookHandler = (request, reply, done) => {
    if (isProbe(request)) return done();
    const { refusal, remaining, resetSeconds } = rates.count(request.ip, limit);
    reply.header("x-ratelimit-limit", limit.max).header("x-ratelimit-remaining", remaining);
    reply.header("x-ratelimit-reset", resetSeconds);
    done(refusal);
  };
  app.addHook("onRoute", (route) => {
    if (!OF_AGENTS.includes(route.url)) route.onRequest = [route.onRequest ?? [], count].flat();
  });
}
