import { declared, type OptionSchema } from "@caucus/cli-base/internal";
import { DIALECTS, type DialectName, HTTP_OPTIONS, type HttpLimits } from "@caucus/http/defaults";

/** The flags of `caucus node` for its HTTP server. */
export interface HttpFlags extends HttpLimits {
  readonly dialects: readonly DialectName[];
  readonly forwardWrites: boolean;
  readonly healthAddr: string | undefined;
  readonly httpHosts: readonly string[];
  readonly corsOrigins: readonly string[];
  readonly rateLimitMax: number | undefined;
  readonly rateLimitWindowMs: number | undefined;
}

const MINUTE_MS = 60_000;

export const RATE_LIMIT_WINDOW_MS: number = MINUTE_MS;

export const HTTP_SCHEMA: OptionSchema<HttpFlags> = {
  dialects: {
    type: "choice-list",
    choices: DIALECTS,
    default: DIALECTS,
    doc: "The other APIs to serve besides /api, at the root and under /dialects.",
  },
  forwardWrites: {
    type: "flag",
    default: true,
    doc: "Whether a follower forwards writes to the leader. If false, it refuses them and names the leader.",
  },
  healthAddr: {
    type: "address",
    defaultText: "none",
    doc: "The address of a second port that serves only health checks and metrics. They are answered quickly there even while thousands of clients connect to the other port.",
  },
  httpHosts: {
    type: "host-list",
    doc: "Names that clients use for this node in URLs, besides localhost, IP addresses and the names in its own addresses. Requests for other names get 421, which protects against DNS rebinding.",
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
    doc: "The most requests that one client (an IPv4 address or an IPv6 /64 network) can send per window; more get 429. Requests for health and metrics, and agents' own calls, don't count.",
  },
  rateLimitWindowMs: {
    type: "integer",
    min: 1,
    max: 24 * 60 * MINUTE_MS,
    unit: "ms",
    defaultText: `${RATE_LIMIT_WINDOW_MS} ms`,
    doc: "The length of the window of --rate-limit-max.",
  },
  eventClientsMax: declared(
    HTTP_OPTIONS.eventClientsMax,
    "The most clients that can follow /api/cluster/events at once; more get 503.",
  ),
  eventPingMs: declared(
    HTTP_OPTIONS.eventPingMs,
    "How often to ping the clients of /api/cluster/events and /api/socket.",
  ),
  bodyLimitBytes: declared(
    HTTP_OPTIONS.bodyLimitBytes,
    "The largest request body. JSON can need six bytes for each byte of a value. Requests above 32 KiB share a budget of four times this, and wait while it is full. Unless this is set, that budget shrinks with --memory-mb.",
  ),
  connectionsMax: declared(
    HTTP_OPTIONS.connectionsMax,
    "The most open connections of HTTP clients. A further client replaces the connection that has been idle for longest; if none is idle, it gets 503. Connections between nodes don't count. The limit on open files can lower this.",
  ),
  sniffTimeoutMs: declared(
    HTTP_OPTIONS.sniffTimeoutMs,
    "How long to wait for the first bytes of a connection, which tell HTTP from gRPC.",
  ),
  headersTimeoutMs: declared(
    HTTP_OPTIONS.headersTimeoutMs,
    "How long to wait for the whole head of a request.",
  ),
  requestTimeoutMs: declared(
    HTTP_OPTIONS.requestTimeoutMs,
    "How long to wait for a whole request with its body.",
  ),
  connectionTimeoutMs: declared(
    HTTP_OPTIONS.connectionTimeoutMs,
    "Closes a connection after this time without traffic.",
  ),
  slowRequestMs: declared(
    HTTP_OPTIONS.slowRequestMs,
    "Logs a warning for a request that takes this long, with where its time went.",
  ),
  closeGraceMs: declared(
    HTTP_OPTIONS.closeGraceMs,
    "How long a stopping node waits for requests in progress before it closes their connections.",
  ),
};
