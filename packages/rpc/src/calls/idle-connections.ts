import { type Allowance, TokenBucket } from "@caucus/base";
import type { TlsIdentity } from "@caucus/security";
import type { Connection } from "../grpc/connection.ts";
import { CALLS_AT_ONCE, OWN_CALLS } from "../limits/connection-pacer.ts";

/** Twice the pause between the regular calls of members, which compare their clocks and histories. */
const IDLE_MS_MAX = 10_000;
/** Only a handshake notices that a certificate has expired. */
const AGE_MS_MAX = 60_000;
const CONNECTIONS_MAX = 16;
/** From this allowance on, in ms, a new connection for each call would cost too much time. */
const FAR_MS = 400;
/** What a plain connection can do without being slowed down like a stranger's (T23). */
const PLAIN_CALLS: Allowance = {
  perSecond: OWN_CALLS.perSecond,
  burst: OWN_CALLS.burst - CALLS_AT_ONCE,
};

export interface CallConnection {
  readonly client: Connection;
  /** By `performance.now`. */
  readonly dialedMs: number;
  /** Who is at the other end, once TLS has proved it. */
  callee?: TlsIdentity;
  /** What is left of {@link PLAIN_CALLS}. */
  calls?: TokenBucket;
}

/**
 * T33: keeps one connection to each address for the next call. A new one costs both nodes
 * milliseconds, and a follower calls its leader every second. A plain connection is kept only while
 * its calls are rare, or to an address that is far away.
 */
export class IdleConnections {
  readonly #idle = new Map<string, { connection: CallConnection; timer: NodeJS.Timeout }>();
  #isClosed: boolean = false;

  /** The caller owns what it gets. A connection that is old or has broken is not returned. */
  take(address: string): CallConnection | undefined {
    const idle = this.#idle.get(address);
    if (idle === undefined) return undefined;
    this.#idle.delete(address);
    clearTimeout(idle.timer);
    const { client, dialedMs } = idle.connection;
    if (client.isConnected && performance.now() - dialedMs < AGE_MS_MAX) return idle.connection;
    client.close();
    return undefined;
  }

  /** Keeps or closes a connection whose call has succeeded. */
  release(address: string, connection: CallConnection, allowanceMs: number): void {
    const hasRoom = this.#idle.size < CONNECTIONS_MAX && !this.#idle.has(address);
    connection.calls ??= new TokenBucket(PLAIN_CALLS, () => performance.now());
    const isWorthIt =
      connection.callee !== undefined ||
      allowanceMs >= FAR_MS ||
      connection.calls.spendIfCovered(1);
    if (this.#isClosed || !hasRoom || !isWorthIt) {
      connection.client.close();
      return;
    }
    const timer = setTimeout(() => this.take(address)?.client.close(), IDLE_MS_MAX).unref();
    this.#idle.set(address, { connection, timer });
  }

  /** Also closes those that are released later. */
  close(): void {
    this.#isClosed = true;
    for (const address of this.#idle.keys()) this.take(address)?.client.close();
  }
}
