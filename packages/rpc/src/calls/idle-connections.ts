import { type Allowance, TokenBucket } from "@caucus/base";
import type { TlsIdentity } from "@caucus/security";
import type { Connection } from "../grpc/connection.ts";
import { CALLS_AT_ONCE, OWN_CALLS } from "../limits/connection-pacer.ts";

/** Twice the pause between the regular calls of members, which compare their clocks and histories. */
const IDLE_MS_MAX = 10_000;
/** For a connection beside which another is idle. The callee has only a few slots for each member. */
const SPARE_MS_MAX = 2_000;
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
 *
 * With TLS, those of calls that overlapped are kept too. Calls overlap when the leader is slow, and a
 * handshake for each would make it slower still.
 */
export class IdleConnections {
  readonly #idle = new Map<CallConnection, { address: string; timer: NodeJS.Timeout }>();
  #isClosed: boolean = false;

  /** The caller owns what it gets. A connection that is old or has broken is not returned. */
  take(address: string): CallConnection | undefined {
    for (const connection of this.#connectionsTo(address)) {
      const { client, dialedMs } = this.#remove(connection);
      if (client.isConnected && performance.now() - dialedMs < AGE_MS_MAX) return connection;
      client.close();
    }
    return undefined;
  }

  /** Keeps or closes a connection whose call has succeeded. */
  release(address: string, connection: CallConnection, allowanceMs: number): void {
    const isSpare = this.#connectionsTo(address).length > 0;
    const hasRoom =
      this.#idle.size < CONNECTIONS_MAX && (!isSpare || connection.callee !== undefined);
    connection.calls ??= new TokenBucket(PLAIN_CALLS, () => performance.now());
    const isWorthIt =
      connection.callee !== undefined ||
      allowanceMs >= FAR_MS ||
      connection.calls.spendIfCovered(1);
    if (this.#isClosed || !hasRoom || !isWorthIt) {
      connection.client.close();
      return;
    }
    const idleMs = isSpare ? SPARE_MS_MAX : IDLE_MS_MAX;
    const timer = setTimeout(() => this.#remove(connection).client.close(), idleMs).unref();
    this.#idle.set(connection, { address, timer });
  }

  /** Also closes those that are released later. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#idle.keys()) this.#remove(connection).client.close();
  }

  /** The last used comes first, so that the others expire once calls no longer overlap. */
  #connectionsTo(address: string): CallConnection[] {
    return [...this.#idle.keys()]
      .filter((each) => this.#idle.get(each)?.address === address)
      .reverse();
  }

  #remove(connection: CallConnection): CallConnection {
    clearTimeout(this.#idle.get(connection)?.timer);
    this.#idle.delete(connection);
    return connection;
  }
}
