/**
 * The connections of a gRPC server, in two groups with separate limits: strangers and peers. Every
 * new connection belongs to the strangers. Once a member has completed its handshake on a
 * connection, that connection moves to the peers, so strangers can't crowd it out. If a group is
 * full, the connection that has been silent for longest is closed to make room. Members ping every
 * second, so idle strangers go first.
 */

import type { Duplex } from "node:stream";
import { ConnectionRoom, everySecond, type RoomCounts } from "@caucus/base";
import { MEMBERS_MAX } from "@caucus/raft";
import { identityOf } from "@caucus/security";

/** Twice the members, because the old connection of a returning member may still be open. */
const PEERS_MAX = 2 * MEMBERS_MAX;

/**
 * Limit on strangers. These include connections that members open for forwarded
 * writes, snapshots and single calls.
 */
const STRANGERS_MAX = 4 * MEMBERS_MAX;

/** A TCP socket, or another stream that lacks these fields. */
type Connection = Duplex & {
  readonly bytesRead?: number;
  readonly remoteAddress?: string;
};

export interface RpcConnectionCounts {
  /** Strangers, and connections of members for anything but Raft messages. */
  readonly grpc: RoomCounts;
  readonly peers: RoomCounts;
}

export class RpcConnections {
  readonly #strangers: ConnectionRoom<Connection>;
  readonly #peers: ConnectionRoom<Connection>;
  readonly #welcomed: WeakSet<Duplex> = new WeakSet();
  readonly #bytesRead: WeakMap<Connection, number> = new WeakMap();
  readonly #stopListening: () => void = everySecond(() => this.#listen());

  constructor() {
    const options = { quietMs: 0, nowMs: () => performance.now() };
    this.#strangers = new ConnectionRoom({ ...options, max: STRANGERS_MAX });
    this.#peers = new ConnectionRoom({ ...options, max: PEERS_MAX });
  }

  counts(): RpcConnectionCounts {
    return { grpc: this.#strangers.counts(), peers: this.#peers.counts() };
  }

  /**
   * Lowers the limit on strangers, for a process that may open only few files.
   * Can't raise it above the default.
   */
  setStrangersMax(max: number): void {
    this.#strangers.setMax(Math.min(max, STRANGERS_MAX));
  }

  /** Returns false if there is no room, because proved members have taken it all. */
  enter(connection: Connection): boolean {
    connection.once("close", () => {
      if (!this.#strangers.leave(connection)) this.#peers.leave(connection);
    });
    if (!this.#strangers.enter(connection)) return false;
    // No stranger can replace a connection with a member's certificate.
    if (identityOf(connection).kind === "member") this.#strangers.begin(connection);
    return true;
  }

  /** Call when the TLS connection on top of `connection` is about to enter in its place. */
  leave(connection: Connection): void {
    this.#strangers.leave(connection);
  }

  isPeer(connection: Duplex): boolean {
    return this.#welcomed.has(connection) || identityOf(connection).kind === "member";
  }

  /** Remote address of a call. */
  addressOf(call: object): string | undefined {
    return this.of(call)?.remoteAddress;
  }

  /** N68: call when a member has proved its identity on the connection of `call`. */
  welcome(call: object): void {
    const connection = this.of(call);
    if (connection !== undefined && this.#strangers.leave(connection)) {
      this.#welcomed.add(connection);
      this.#peers.enter(connection);
    }
  }

  /** All open connections. */
  all(): readonly Connection[] {
    return [...this.#strangers, ...this.#peers];
  }

  close(): void {
    this.#stopListening();
  }

  /** The connection on which a call arrived. */
  of(call: object): Connection | undefined {
    return (call as { readonly connection?: Duplex }).connection;
  }

  #listen(): void {
    for (const connection of this.all()) {
      const { bytesRead = 0 } = connection;
      if (this.#bytesRead.get(connection) === bytesRead) continue;
      this.#bytesRead.set(connection, bytesRead);
      this.#strangers.heard(connection);
      this.#peers.heard(connection);
    }
  }
}
