import { CaucusError } from "@caucus/base";
import type { FastifyInstance, FastifyRequest } from "fastify";

/**
 * Maximum requests of each client per window. A client is an IPv4 address or an IPv6 /64 network.
 */
export interface RateLimit {
  readonly max: number;
  readonly windowMs: number;
}

/**
 * Number of clients remembered. Beyond it, the least recently seen one is forgotten and starts
 * afresh.
 */
const CLIENTS_MAX = 10_000;

/** Routes for health checks and metrics. They must work especially when a node is overloaded. */
const PROBES: ReadonlySet<string | undefined> = new Set([
  "/livez",
  "/healthz",
  "/readyz",
  "/leader",
  "/health",
  "/metrics",
  "/metrics/prometheus",
]);

const OF_AGENTS: ReadonlySet<string | undefined> = new Set([
  "/api/registry/feed",
  "/api/registry/presence",
]);

export function isProbe({ routeOptions }: FastifyRequest): boolean {
  return PROBES.has(routeOptions.url);
}

/** Like {@link isProbe}, but judges by the first bytes of a connection. */
export function beginsProbe(bytes: Buffer): boolean {
  const [, path] = /^(?:GET|HEAD) ([^ ?]+)[ ?]/.exec(bytes.toString("latin1", 0, 64)) ?? [];
  return PROBES.has(path);
}

/** The requests by which instances, leases and agents stay alive. */
const RENEWAL =
  /^(PUT (\/dialects\/consul)?\/v1\/agent\/check\/(pass|warn|fail|update)\/|POST \/api\/(services\/[^ ?]+\/heartbeat|leases\/\w+\/keep-alive|registry\/presence)[ ?])/;

/** Judges by the first bytes of a request: its method, a space, its URL and a space. */
export function beginsRenewal(head: string): boolean {
  return RENEWAL.test(head);
}

/**
 * Call this before the routes are registered. Requests for unknown paths are refused without being
 * counted.
 */
export async function limitRequests(
  app: FastifyInstance,
  limit: RateLimit | undefined,
): Promise<void> {
  if (limit === undefined) return;
  const { max, windowMs } = limit;
  await app.register(import("@fastify/rate-limit"), {
    max,
    timeWindow: windowMs,
    cache: CLIENTS_MAX,
    // The clients of an agent share its address, and must not use up what keeps it present.
    allowList: (request) => isProbe(request) || OF_AGENTS.has(request.routeOptions.url),
    errorResponseBuilder: (_request, { ttl }) => tooMany(limit, ttl),
  });
}

/** Rejects if the client that opened a WebSocket with `request` has sent too much. */
export type MessageLimit = (request: FastifyRequest) => Promise<void>;

/** H23: a message over a WebSocket counts like a request. Call this after {@link limitRequests}. */
export function limitMessages(app: FastifyInstance, limit: RateLimit | undefined): MessageLimit {
  if (limit === undefined) return async () => {};
  const count = app.createRateLimit();
  return async (request) => {
    const counted = await count(request);
    if (!counted.isAllowed && counted.isExceeded) throw tooMany(limit, counted.ttl);
  };
}

/** `ttlMs`: how long the current window still lasts. */
function tooMany({ max, windowMs }: RateLimit, ttlMs: number): Error {
  const seconds = Math.ceil(ttlMs / 1_000);
  const message = `this client sent more than ${max} requests within ${windowMs} ms; try again in ${seconds} s`;
  return new CaucusError("rate_limited", message, { retryAfterSeconds: seconds });
}
