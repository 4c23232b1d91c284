/** The requests that must work especially when a node is overloaded. */

import { RELAY_PATH } from "@caucus/agent/internal";
import { UNTHROTTLED_RIGHTS } from "@caucus/server/internal";
import type { RouteRequest } from "@caucus/server/internal/http";

/** Enough for the path of a heartbeat, whose names may be percent-encoded. */
const REQUEST_LINE_BYTES = 2_048;

/** Routes for health checks and metrics. */
const PROBES: ReadonlySet<string | undefined> = new Set([
  "/livez",
  "/healthz",
  "/readyz",
  "/leader",
  "/health",
  "/metrics",
  "/metrics/prometheus",
]);

/** The requests by which instances, leases, sessions and agents stay alive. */
const RENEWAL =
  /^(PUT (\/dialects\/consul)?\/v1\/(agent\/check\/(pass|warn|fail|update)|session\/renew)\/|POST \/api\/(services\/[^ ?]+\/heartbeat|leases\/\w+\/keep-alive|registry\/presence)[ ?])/;

export function isProbe({ routeOptions }: Pick<RouteRequest, "routeOptions">): boolean {
  return PROBES.has(routeOptions.url);
}

export function isRenewal({ method, url }: RouteRequest): boolean {
  return RENEWAL.test(`${method} ${url} `);
}

/** What a client, or its agent, may have to ask before it can renew something or report a check. */
const BEFORE_RENEWAL = /^\/api\/(socket|auth\/(sign-in|can|whoami)|registry\/(grants|commands))$/;

export function isNeverThrottled(request: RouteRequest): boolean {
  const { config, url = "" } = request.routeOptions;
  return UNTHROTTLED_RIGHTS.has(config.access) || BEFORE_RENEWAL.test(url) || isRenewal(request);
}

/** Like `isProbe` and `isRenewal`, but judges by the first bytes of a connection. */
export function urgencyOf(bytes: Buffer): "probe" | "renewal" | undefined {
  const line = bytes.toString("latin1", 0, REQUEST_LINE_BYTES);
  if (PROBES.has(/^(?:GET|HEAD) ([^ ?]+)[ ?]/.exec(line)?.[1])) return "probe";
  // The relay of an agent carries the renewals of its clients' sessions.
  return RENEWAL.test(line) || line.startsWith(`GET ${RELAY_PATH} `) ? "renewal" : undefined;
}
