import { type AnySchema, type FlagsOf, flagsOfTable } from "@caucus/cli-base";
import { DIALECTS, HTTP_OPTIONS } from "@caucus/http/defaults";

const MINUTE_MS = 60_000;

export const RATE_LIMIT_WINDOW_MS: number = MINUTE_MS;

export const HTTP_SCHEMA = {
  dialects: {
    type: "choice-list",
    choices: DIALECTS,
    default: DIALECTS,
    doc: "The HTTP APIs of other systems to serve, at the root and under /dialects.",
  },
  healthAddr: {
    type: "address",
    defaultText: "none",
    doc: "The address of a second port that serves only health checks and metrics. It responds quickly even while thousands of clients connect to the other one.",
  },
  httpHosts: {
    type: "host-list",
    doc: "Names that clients use for this node in URLs, besides localhost, IP addresses and the names in its own addresses. A listener beyond loopback also accepts names without a dot, and those below .consul, .internal and .cluster.local. Requests for other names get 421, which protects against DNS rebinding.",
  },
  corsOrigins: {
    type: "origin-list",
    doc: "Web origins whose pages may call this API, besides the node's own pages. Requests from all other pages are refused.",
  },
  rateLimitMax: {
    type: "integer",
    min: 1,
    max: 1_000_000_000,
    unit: "requests",
    defaultText: "no limit",
    doc: "The maximum number of requests that one client (an IPv4 address or an IPv6 /64 network) can send per window; more get 429. Requests for health and metrics, and agents' own calls, don't count.",
  },
  rateLimitWindowMs: {
    type: "integer",
    min: 1,
    max: 24 * 60 * MINUTE_MS,
    unit: "ms",
    defaultText: `${RATE_LIMIT_WINDOW_MS} ms`,
    requires: ["rateLimitMax"],
    doc: "The length of the window of --rate-limit-max.",
  },
  ...flagsOfTable(HTTP_OPTIONS),
} as const satisfies AnySchema;

export type HttpFlags = FlagsOf<typeof HTTP_SCHEMA>;
