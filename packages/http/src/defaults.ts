/**
 * The default and range of each option, for programs that read options but run no server. Loading
 * the rest of this package takes longer than most commands.
 */
import type { NumberDeclaration, NumberOptions } from "@caucus/base";
import { REQUEST_BYTES_MAX, SLOW_REQUEST_MS } from "@caucus/server/defaults";

export { DIALECTS, type DialectName } from "./schemas/dialect-names.ts";

const MIB = 1_024 * 1_024;

/** The limits and timeouts of the server. {@link HTTP_OPTIONS} describes each. */
export interface HttpLimits {
  readonly bodyLimitBytes: number;
  readonly eventClientsMax: number;
  readonly eventPingMs: number;
  readonly connectionsMax: number;
  readonly sniffTimeoutMs: number;
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly connectionTimeoutMs: number;
  readonly closeGraceMs: number;
  readonly slowRequestMs: number;
}

/** The default, the range and the help of each limit and timeout. Each is a flag of `caucus node`. */
export const HTTP_OPTIONS: NumberOptions<HttpLimits, keyof HttpLimits> = {
  bodyLimitBytes: {
    default: REQUEST_BYTES_MAX,
    min: 1_024,
    max: 1_024 * MIB,
    unit: "bytes",
    doc: "The largest request body. JSON can need six bytes for each byte of a value. Requests above 32 KiB share a memory budget of four times this.",
  },
  eventClientsMax: {
    default: 64,
    max: 100_000,
    unit: "clients",
    doc: "The maximum number of clients that can follow /api/cluster/events at once; more get 503.",
  },
  eventPingMs: timeout(
    30_000,
    "How often to ping the clients of /api/cluster/events and /api/socket.",
  ),
  connectionsMax: {
    default: 4_096,
    max: 1_000_000,
    unit: "connections",
    doc: "The maximum number of open HTTP connections, not counting those between nodes. The default is lower if --memory-mb is below 2048, or 640 for an agent, and the limit on open files can lower it too. A further client replaces the connection that has been idle for longest, or gets 503 if none is idle.",
  },
  sniffTimeoutMs: timeout(
    10_000,
    "How long to wait for the first bytes of a connection, which tell HTTP from gRPC.",
  ),
  headersTimeoutMs: timeout(10_000, "How long to wait for all headers of a request."),
  requestTimeoutMs: timeout(30_000, "How long to wait for a whole request with its body."),
  connectionTimeoutMs: timeout(
    75_000,
    "Closes a connection after this time without traffic, unless it waits for an answer.",
  ),
  closeGraceMs: timeout(
    3_000,
    "How long a stopping node waits for requests in progress before it closes their connections.",
  ),
  slowRequestMs: timeout(
    SLOW_REQUEST_MS,
    "Logs a warning for a request that takes this long, with a breakdown of its time.",
  ),
};

function timeout(fallbackMs: number, doc: string): NumberDeclaration & { readonly doc: string } {
  return { default: fallbackMs, max: 600_000, unit: "ms", doc };
}
