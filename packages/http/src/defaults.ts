/**
 * The default and range of each option, for programs that read options but run no server. Loading
 * the rest of this package takes longer than most commands.
 */
import type { NumberDeclaration, NumberOptions } from "@caucus/base";

export { DIALECTS, type DialectName } from "./schemas/dialect-names.ts";

const MIB = 1_024 * 1_024;

/** The limits and timeouts of the server. */
export interface HttpLimits {
  /** Largest request body. Default 10 MiB: in JSON, each byte of a value may take 6 bytes. */
  readonly bodyLimitBytes: number;
  /** Maximum number of clients of `/api/cluster/events`; any more get 503. Default 64. */
  readonly eventClientsMax: number;
  /**
   * Interval between pings to the clients of WebSockets. The client must answer within it. Default
   * 30,000.
   */
  readonly eventPingMs: number;
  /**
   * Maximum number of open client connections. At the limit, a new connection replaces an idle one.
   * gRPC connections and those whose protocol is not known yet do not count. Default 4,096.
   */
  readonly connectionsMax: number;
  /** Timeout for the first bytes of a connection, which tell HTTP from gRPC. Default 5,000. */
  readonly sniffTimeoutMs: number;
  /** Timeout for the head of a request. Default 10,000. */
  readonly headersTimeoutMs: number;
  /** Timeout for a whole request, including its body. Default 30,000. */
  readonly requestTimeoutMs: number;
  /** Idle timeout of a connection. Waiting for a slow answer counts as idle. Default 75,000. */
  readonly connectionTimeoutMs: number;
  /** How long `close` waits for requests in progress before it cuts them. Default 3,000. */
  readonly closeGraceMs: number;
  /** A request that takes this long is logged, with where its time went. Default 500. */
  readonly slowRequestMs: number;
}

/** The default and the range of each limit and timeout. */
export const HTTP_OPTIONS: NumberOptions<HttpLimits> = {
  bodyLimitBytes: { default: 10 * MIB, min: 1_024, max: 1_024 * MIB, unit: "bytes" },
  eventClientsMax: { default: 64, max: 100_000, unit: "clients" },
  eventPingMs: timeout(30_000),
  connectionsMax: { default: 4_096, max: 1_000_000, unit: "connections" },
  sniffTimeoutMs: timeout(5_000),
  headersTimeoutMs: timeout(10_000),
  requestTimeoutMs: timeout(30_000),
  connectionTimeoutMs: timeout(75_000),
  closeGraceMs: timeout(3_000),
  slowRequestMs: timeout(500),
};

function timeout(fallbackMs: number): NumberDeclaration {
  return { default: fallbackMs, max: 600_000, unit: "ms" };
}
