import type { RateLimit, RateVerdict } from "@caucus/server/internal";
import type { RouteReply } from "@caucus/server/internal/http";

/** The clients of an agent share its address, and must not use up what keeps it present. */
const OF_AGENTS: readonly string[] = ["/api/registry/feed", "/api/registry/presence"];

/** H23: whether the requests for a route count towards the rate of their address. */
export function isRated(route: string | undefined): boolean {
  return route !== undefined && !OF_AGENTS.includes(route);
}

/** Tells the client what it has left. */
export function tellRate(reply: RouteReply, { max }: RateLimit, verdict: RateVerdict): void {
  reply.header("x-ratelimit-limit", max).header("x-ratelimit-remaining", verdict.remaining);
  reply.header("x-ratelimit-reset", verdict.resetSeconds);
}
