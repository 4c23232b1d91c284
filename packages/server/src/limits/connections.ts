/**
 * Limits the connections of one port. A connection is a newcomer until its first bytes show its
 * protocol, and then becomes a client. No kind of connection can crowd out another.
 */

import type { Socket } from "node:net";
import { ConnectionRoom, grantedOf, guarded, type RoomCounts } from "@caucus/base";
import type { Standing } from "@caucus/node";
import { ClientShares } from "./client-shares.ts";

/**
 * Maximum number of newcomers. A client that sends data immediately is a newcomer only until its
 * turn comes (H28), so these places are mostly for slow networks and silent connections.
 */
const NEWCOMERS_MAX = 1_024;

/** H265: so many more newcomers may be silent or wait for their TLS handshake, if there are files for them. */
const WAITING_MAX = 8_192;

/**
 * A client connection may be cut after it has been idle for this long, in ms. A busy client sends
 * its next request sooner, and a less busy one is unlikely to be sending at that very moment.
 */
export const QUIET_MS = 500;

/** Extra places for health checks, metrics and heartbeats when clients have taken all others. */
const WATCHING_MAX = 16;

/** Places for connections to the port for health checks. */
const HEALTH_MAX = 32;

/** H104: open requests of strangers. They keep at most a quarter of the clients' connections busy. */
const STRANGERS_MAX = 1_024;
const STRANGERS_MIN = 8;

/** One member must be able to take all agents of a registry. */
const FLEET_MAX = 16_384;

/** Warns when clients use at least this share of their places. */
const NEARLY_FULL = 0.9;

export interface ConnectionLimits {
  readonly clients: number;
  /** Places for newcomers, in addition to those that clients leave free; at most 1,024. */
  readonly newcomers: number;
  /** The open files that are left for agents without gossip. Default: enough. */
  readonly fleet?: number;
  /** The limit to raise for more clients, as named in messages. */
  readonly limit: string;
}

export class Connections {
  /** A further request ends the oldest, so that those which never end keep nobody from signing in. */
  readonly strangers: ConnectionRoom<{ destroy(): unknown }>;
  /** The relays of agents. They have places of their own, half as many as clients have. */
  readonly agents: ConnectionRoom<Socket>;
  /** Relays move here with the first call that needs an agent's right, so strangers get none of these. */
  readonly #fleet: ConnectionRoom<Socket>;
  readonly #agentShares: ClientShares;
  readonly #newcomers: ConnectionRoom<Socket>;
  /** Newcomers that have sent their first bytes, and wait for this node. No other one replaces them. */
  readonly #waiting = new Set<Socket>();
  /** Newcomers that have their answer, oldest first. They are the first to be replaced. */
  readonly #refused = new Set<Socket>();
  readonly #clients: ConnectionRoom<Socket>;
  readonly #watching: ConnectionRoom<Socket>;
  readonly #health: ConnectionRoom<Socket>;
  readonly #shares: ClientShares;
  readonly #ofUsers = new WeakSet<Socket>();
  #limits: ConnectionLimits;
  #waitingMax: number = WAITING_MAX;

  constructor(clientsMax: number, nowMs: () => number = () => performance.now()) {
    this.#limits = { clients: clientsMax, newcomers: NEWCOMERS_MAX, limit: "connections_max" };
    this.#newcomers = new ConnectionRoom({ max: NEWCOMERS_MAX, quietMs: 0, nowMs });
    // H35: a large request waits for its turn before it is parsed, and so before it counts as open.
    const hasUnread = (socket: Socket): boolean => socket.readableLength > 0;
    this.#clients = new ConnectionRoom({ max: clientsMax, quietMs: QUIET_MS, nowMs, hasUnread });
    this.strangers = new ConnectionRoom({ max: strangersMax(clientsMax), quietMs: 0, nowMs });
    this.agents = new ConnectionRoom({ max: Math.ceil(clientsMax / 2), quietMs: QUIET_MS, nowMs });
    this.#fleet = new ConnectionRoom({ max: FLEET_MAX, quietMs: QUIET_MS, nowMs });
    this.#agentShares = new ClientShares(this.agents);
    this.#shares = new ClientShares(this.#clients);
    this.#watching = new ConnectionRoom({ max: WATCHING_MAX, quietMs: 0, nowMs });
    this.#health = new ConnectionRoom({ max: HEALTH_MAX, quietMs: 0, nowMs });
  }

  /** A request begins. Returns the {@link openRequests} of its connection. */
  begin(socket: Socket): number {
    const room = this.#roomOf(socket);
    room.begin(socket);
    return room.openOn(socket);
  }

  /** An answer has been sent. Returns the {@link openRequests} that are left. */
  end(socket: Socket): number {
    const room = this.#roomOf(socket);
    room.end(socket);
    return room.openOn(socket);
  }

  /** H104: a connection that serves no user gives way to a new one when the port is full. */
  serves(socket: Socket, standing: Standing): void {
    const connections = this.agents.has(socket) ? this.agents : this.#clients;
    connections.setPreemptible(socket, standing !== "user");
  }

  /** Like `serves`, for a connection with many calls at once. It is safe once it has served a user. */
  multiplexes(socket: Socket, standing: Standing): void {
    if (this.#ofUsers.has(socket)) return;
    if (standing === "user") this.#ofUsers.add(socket);
    this.serves(socket, standing);
  }

  counts(): ConnectionCounts {
    return {
      undecided: this.#newcomers.counts(),
      http: this.#clients.counts(),
      watching: this.#watching.counts(),
      health: this.#health.counts(),
      agents: this.agents.counts(),
      fleet: this.#fleet.counts(),
    };
  }

  setMax(limits: ConnectionLimits): void {
    this.#limits = { ...limits, newcomers: Math.min(limits.newcomers, NEWCOMERS_MAX) };
    this.#waitingMax = Math.max(0, Math.min(limits.newcomers - NEWCOMERS_MAX, WAITING_MAX));
    this.#clients.setMax(limits.clients);
    this.agents.setMax(Math.ceil(limits.clients / 2));
    this.#fleet.setMax(Math.min(limits.fleet ?? FLEET_MAX, FLEET_MAX));
    this.strangers.setMax(strangersMax(limits.clients));
    this.#makeRoomForNewcomers();
  }

  /** Cuts `count` clients, idle ones first. */
  cut(count: number): void {
    this.#clients.cut(count);
  }

  cutNewcomers(): void {
    this.#newcomers.cut(this.#newcomers.size);
  }

  /** Returns a warning when the places for clients are nearly all taken. */
  warnings(): readonly string[] {
    const { max, open } = this.#clients.counts();
    if (open < NEARLY_FULL * max) return [];
    const what = `${open} of ${max} client connections are open`;
    return [
      `${what}: new ones replace idle ones, or are refused. The maximum is set by ${this.#limits.limit}`,
    ];
  }

  get #furtherMax(): number {
    return Math.min(this.#waitingMax, guarded(1) === 0 ? WAITING_MAX / 4 : WAITING_MAX);
  }

  /** Whether newcomers exceed their limit because some wait for their turn, which must then come soon. */
  get isBehind(): boolean {
    return this.#waiting.size > 0 && this.#newcomers.size > this.#newcomersMax;
  }

  arrived(socket: Socket): void {
    for (const answered of this.#refused) {
      if (this.#newcomers.size < this.#newcomersMax) break;
      this.#forget(answered);
      answered.destroy();
    }
    this.#makeRoomForNewcomers();
    this.#newcomers.enter(socket);
    socket.once("close", () => this.#forget(socket));
  }

  /** H263: a newcomer has sent its first bytes. It keeps its place until `hasTurn`. */
  awaitsTurn(socket: Socket): void {
    this.#waiting.add(socket);
    this.#newcomers.begin(socket);
  }

  /** H265: like `awaitsTurn`, for a wait that can be long. Those beyond the limit wait too, but give way to later ones. */
  awaitsHandshake(socket: Socket): void {
    if (this.#waiting.size < Math.max(1, this.#furtherMax)) this.awaitsTurn(socket);
  }

  hasTurn(socket: Socket): void {
    this.#waiting.delete(socket);
    this.#newcomers.end(socket);
  }

  /** A newcomer has been told why it is not served. */
  refused(socket: Socket): void {
    if (this.#newcomers.has(socket)) this.#refused.add(socket);
  }

  /** Returns false if all places for health checks are in use. */
  arrivedForHealth(socket: Socket): boolean {
    socket.once("close", () => this.#health.leave(socket));
    return this.#health.enter(socket);
  }

  /** The rpc server owns the connection from now on, or the TLS connection on top of it does. */
  handedOver(socket: Socket): void {
    this.#newcomers.leave(socket);
  }

  /**
   * H35: turns a newcomer into a client. If there is no room, returns the reason. The connection then
   * stays a newcomer, and the caller must close it.
   */
  admit(socket: Socket, isVital: boolean): string | undefined {
    // H261: a node that is nearly full takes no more than it has, or than it grants now.
    const { clients } = this.#limits;
    this.#clients.setMax(Math.min(clients, Math.max(this.#clients.size, grantedOf(clients))));
    if (this.#shares.enter(socket) || (isVital && this.#watching.enter(socket))) {
      this.#newcomers.leave(socket);
      return undefined;
    }
    const { max } = this.#clients.counts();
    if (max < clients)
      return `${max} client connections may be open now with this node's memory_mb; use another node, or give this one more memory`;
    return this.#shares.hasShare(socket)
      ? `this client already has ${this.#shares.countOf(socket)} connections, all in use; the rest of the ${max} that ${this.#limits.limit} allows is reserved for others`
      : `all ${max} client connections are in use; the maximum is set by ${this.#limits.limit}`;
  }

  /** Turns a client into the relay of an agent. Returns false if there is no place for that. */
  admitAgent(socket: Socket): boolean {
    if (!this.#agentShares.enter(socket)) return false;
    this.#shares.leave(socket);
    this.#watching.leave(socket);
    return true;
  }

  /** Where a relay counts. `isOfFleet`: it carries a call of an agent that doesn't gossip. */
  relaysOf(socket: Socket, isOfFleet: boolean): ConnectionRoom<Socket> {
    if (isOfFleet && this.agents.has(socket) && this.#fleet.enter(socket)) {
      this.#agentShares.leave(socket);
      socket.once("close", () => this.#fleet.leave(socket));
    }
    return this.#fleet.has(socket) ? this.#fleet : this.agents;
  }

  /** Whether the connection has one of the extra places, which no other request may keep busy. */
  isExtra(socket: Socket): boolean {
    return this.#watching.has(socket);
  }

  /** Requests without a complete answer; more than one when the client pipelines. */
  openRequests(socket: Socket): number {
    return this.#roomOf(socket).openOn(socket);
  }

  /** Whether no request is open and most likely none is on its way. */
  isQuiet(socket: Socket): boolean {
    const rooms = [
      this.#newcomers,
      this.#clients,
      this.#watching,
      this.#health,
      this.agents,
      this.#fleet,
    ];
    return rooms.every((room) => room.silentMs(socket) >= QUIET_MS);
  }

  all(): readonly Socket[] {
    return [
      ...this.#newcomers,
      ...this.#clients,
      ...this.#watching,
      ...this.#health,
      ...this.agents,
      ...this.#fleet,
    ];
  }

  #roomOf(socket: Socket): ConnectionRoom<Socket> {
    if (this.#clients.has(socket)) return this.#clients;
    return this.#watching.has(socket) ? this.#watching : this.#health;
  }

  #forget(socket: Socket): void {
    this.#newcomers.leave(socket);
    this.#waiting.delete(socket);
    this.#refused.delete(socket);
    this.#watching.leave(socket);
  }

  /** Newcomers may also use the places that clients leave free, so that many can connect at once. */
  get #newcomersMax(): number {
    const { clients, newcomers } = this.#limits;
    return newcomers + Math.max(0, clients - this.#clients.size);
  }

  #makeRoomForNewcomers(): void {
    // A program may open thousands of connections before it writes to the first.
    this.#newcomers.setMax(this.#newcomersMax + Math.max(this.#furtherMax, this.#waiting.size));
  }
}

function strangersMax(clientsMax: number): number {
  return Math.min(Math.max(Math.floor(clientsMax / 4), STRANGERS_MIN), STRANGERS_MAX);
}

export type ConnectionCounts = {
  /** Newcomers, whose protocol is not known yet. */
  readonly undecided: RoomCounts;
  readonly http: RoomCounts;
  /** Connections for health checks, metrics and heartbeats that found no place among the clients. */
  readonly watching: RoomCounts;
  /** Connections to the port for health checks. */
  readonly health: RoomCounts;
  /** The relays of agents. */
  readonly agents?: RoomCounts;
  /** Those of agents that don't gossip. */
  readonly fleet?: RoomCounts;
};
