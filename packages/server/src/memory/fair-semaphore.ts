import { EventEmitter } from "node:events";
import { ByteBudget, guarded, type Logger, noteLargeMessage } from "@caucus/base";
import { clientNetwork } from "../limits/client-network.ts";
import { type Channel, ReadProgress } from "./read-progress.ts";

/** Minimum time between two log messages, in ms. */
const LOG_EVERY_MS = 10_000;
/** Smaller messages leave too little garbage for the guard to collect it. */
const LARGE_BYTES: number = 32 * 1_024;

export interface SemaphoreOptions {
  /** What it admits, as named in messages: `large requests`. */
  readonly of: string;
  /** For all clients together, and for one. While nothing else is held, a single holder may exceed either. */
  readonly max: number;
  readonly clientMax: number;
  /** It then counts things that each take about so much memory. Default: it counts bytes. */
  readonly bytesEach?: number;
  /**
   * A connection that has read nothing for this long is closed when others need what it holds, once it has
   * had time to read what the system has accepted. Default: never.
   */
  readonly idleMsMax?: number;
  /** H260: whether the total shrinks while the process is near its limit. */
  readonly isGuarded?: boolean;
  readonly logger: Logger;
  /** Monotonic. */
  readonly nowMs: () => number;
}

type Limit = "client" | "total";

interface Waiter {
  readonly size: number;
  /** Called when its size fits, or the connection has closed. It may only `add` that. */
  grant(): void;
}

interface Connection {
  readonly client: string;
  held: number;
  readonly progress: ReadProgress;
  readonly waiters: Set<Waiter>;
}

/**
 * A weighted semaphore with a limit in total and one for each client, whose clients take turns. Whatever a
 * connection still holds is freed when it closes. That covers pipelined answers whose turn never came:
 * Node emits no event for them.
 */
export class FairSemaphore {
  held = 0;
  waiting = 0;
  refused = 0;
  /** How many connections were closed because others needed what they held. */
  ended = 0;
  readonly max: number;
  readonly #options: SemaphoreOptions;
  readonly #connections = new Map<Channel, Connection>();
  readonly #clients = new Map<string, number>();
  /** The part that waits for a client to read. The rest waits for this node, which is no client's fault. */
  readonly #unread: ByteBudget<Channel>;
  /** The clients that wait and their connections, both in the order of their turns. */
  readonly #turns = new Map<string, Set<Channel>>();
  /** Whether a waiter lacks room in the total, so that nobody may overtake it. */
  #isFull = false;
  #nextLook: NodeJS.Timeout | undefined;
  #nextLogMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: SemaphoreOptions) {
    this.max = options.max;
    this.#options = options;
    this.#unread = new ByteBudget(options.nowMs);
  }

  get bytes(): number {
    return this.held * (this.#options.bytesEach ?? 1);
  }

  /** Unlike a budget, it has no classes of sizes. */
  poolFor(): FairSemaphore {
    return this;
  }

  /** Whether `size` fits now into that `part` of the total, without overtaking a waiter. */
  hasRoom(socket: Channel, size: number, part = 1): boolean {
    if (socket.destroyed) return true;
    const isBehind = this.#isFull || this.#turns.has(this.#connectionOf(socket).client);
    return !isBehind && this.#makeRoom(socket, size, part) === undefined;
  }

  /** Whether `size` more would leave half of each limit free. */
  canLend({ remoteAddress }: Channel, size: number): boolean {
    const ofClient = this.#clients.get(clientNetwork(remoteAddress)) ?? 0;
    return (
      this.waiting === 0 &&
      this.held + size <= this.#maxNow / 2 &&
      ofClient + size <= this.#options.clientMax / 2
    );
  }

  /** Counts and logs a refusal, and returns its limit as text. */
  refuse(socket: Channel, size: number): string {
    const client = clientNetwork(socket.remoteAddress);
    const text = this.#describe(this.#limitReached(client, size, 1) ?? "total");
    this.refused++;
    this.#warn(`there is no room for ${this.#options.of}`, client, text);
    return text;
  }

  /** Changes what a connection holds, and the unread part of that, whatever the limits say. */
  add(socket: Channel, size: number, unreadSize: number): void {
    // Its `close` frees everything.
    if (socket.destroyed) return;
    const connection = this.#connectionOf(socket);
    const unread = this.#unread.bytesOf(socket);
    const hasProgressed = unreadSize < 0 || (size === 0 && unreadSize === 0);
    if (hasProgressed || unread === 0) connection.progress.look(this.#options.nowMs());
    this.#unread.set(socket, unread + unreadSize, hasProgressed);
    this.#count(connection, size);
    if (size * (this.#options.bytesEach ?? 1) > LARGE_BYTES) noteLargeMessage();
    if (size < 0) this.#serve();
    else this.#lookLater();
  }

  /** Returns the function that withdraws the waiter. The limits on connections and calls bound their number. */
  enqueue(socket: Channel, waiter: Waiter): () => void {
    const { client, waiters } = this.#connectionOf(socket);
    waiters.add(waiter);
    this.waiting++;
    this.#turns.set(client, (this.#turns.get(client) ?? new Set<Channel>()).add(socket));
    this.#serve();
    return () => {
      if (!waiters.delete(waiter)) return;
      this.waiting--;
      this.#serve();
    };
  }

  #serve(): void {
    this.#isFull = false;
    // Whoever has had a turn is added again, and so comes last in this same loop.
    for (const [client, sockets] of this.#turns) {
      const socket = sockets.values().next().value as Channel;
      const { waiters = new Set<Waiter>() } = this.#connections.get(socket) ?? {};
      const [waiter] = waiters;
      const limit = waiter && this.#makeRoom(socket, waiter.size, 1);
      this.#isFull = limit === "total";
      if (this.#isFull) break;
      if (limit !== undefined) continue;
      if (waiter !== undefined && waiters.delete(waiter)) {
        this.waiting--;
        waiter.grant();
      }
      sockets.delete(socket);
      this.#turns.delete(client);
      if (waiters.size > 0) sockets.add(socket);
      if (sockets.size > 0) this.#turns.set(client, sockets);
    }
    this.#lookLater();
  }

  /**
   * No event says that a connection has become idle, so a timer runs while anything is unread. If it ran only
   * for waiters, a client that stopped long ago would get its time to read at their expense.
   */
  #lookLater(): void {
    const { idleMsMax, nowMs } = this.#options;
    if (idleMsMax === undefined || (this.#turns.size === 0 && this.#unread.bytes === 0)) return;
    this.#nextLook ??= setTimeout(() => {
      this.#nextLook = undefined;
      for (const socket of this.#unread.stalled(idleMsMax))
        if (this.#connectionOf(socket).progress.keepsUp(nowMs())) this.add(socket, 0, 0);
      this.#serve();
    }, idleMsMax / 10).unref();
  }

  /** Closes idle connections if that helps. Returns the limit that `size` more would still exceed. */
  #makeRoom(socket: Channel, size: number, part: number): Limit | undefined {
    if (socket.destroyed) return undefined;
    const { client } = this.#connectionOf(socket);
    let limit = this.#limitReached(client, size, part);
    while (limit !== undefined && this.#endIdlest(client, limit))
      limit = this.#limitReached(client, size, part);
    return limit;
  }

  #limitReached(client: string, size: number, part: number): Limit | undefined {
    const ofClient = this.#clients.get(client) ?? 0;
    if (ofClient > 0 && ofClient + size > this.#options.clientMax) return "client";
    return this.held === 0 || this.held + size <= part * this.#maxNow ? undefined : "total";
  }

  get #maxNow(): number {
    return this.#options.isGuarded === true ? guarded(this.max) : this.max;
  }

  #describe(limit: Limit): string {
    const { bytesEach, clientMax, of } = this.#options;
    const most = (max: number): string =>
      bytesEach === undefined
        ? `${of} can use at most ${max > 0 ? `${max} bytes` : "one message's memory"}`
        : `there can be at most ${Math.max(1, Math.floor(max))} ${of}`;
    if (limit === "client") return `${most(clientMax)} per client`;
    const why = this.#maxNow < this.max ? " while the node is near its limit of memory_mb" : "";
    return `${most(this.#maxNow)} in total${why}`;
  }

  /**
   * Of the connections that count towards the limit, closes the one that has read nothing for the
   * longest time. Returns false if none has been idle for long enough.
   */
  #endIdlest(client: string, limit: Limit): boolean {
    const { idleMsMax = Number.POSITIVE_INFINITY } = this.#options;
    const nowMs = this.#options.nowMs();
    for (const socket of this.#unread.stalled(idleMsMax)) {
      const connection = this.#connectionOf(socket);
      if (limit === "client" && client !== connection.client) continue;
      const keepsUp = connection.progress.keepsUp(nowMs);
      if (keepsUp) this.add(socket, 0, 0);
      if (keepsUp || connection.progress.mayBeReading(nowMs)) continue;
      this.ended++;
      const message = "closed a connection because its client reads nothing";
      this.#warn(message, connection.client, this.#describe(limit));
      socket.destroy();
      this.#drop(socket);
      return true;
    }
    return false;
  }

  #connectionOf(socket: Channel): Connection {
    const known = this.#connections.get(socket);
    if (known !== undefined) return known;
    const client = clientNetwork(socket.remoteAddress);
    const progress = new ReadProgress(socket);
    const connection = { client, held: 0, progress, waiters: new Set<Waiter>() };
    this.#connections.set(socket, connection);
    if (socket instanceof EventEmitter) socket.setMaxListeners(socket.getMaxListeners() + 1);
    socket.once("close", () => this.#drop(socket) && this.#serve());
    return connection;
  }

  #drop(socket: Channel): boolean {
    const connection = this.#connections.get(socket);
    if (connection === undefined) return false;
    this.#connections.delete(socket);
    this.#unread.set(socket, 0, false);
    this.#count(connection, -connection.held);
    const waiters = [...connection.waiters];
    connection.waiters.clear();
    this.waiting -= waiters.length;
    for (const waiter of waiters) waiter.grant();
    return true;
  }

  #count(connection: Connection, size: number): void {
    const ofClient = (this.#clients.get(connection.client) ?? 0) + size;
    connection.held += size;
    this.held += size;
    if (ofClient > 0) this.#clients.set(connection.client, ofClient);
    else this.#clients.delete(connection.client);
  }

  #warn(message: string, client: string, limit: string): void {
    const nowMs = this.#options.nowMs();
    if (nowMs < this.#nextLogMs) return;
    this.#nextLogMs = nowMs + LOG_EVERY_MS;
    this.#options.logger.warn(message, {
      client,
      limit,
      refused: this.refused,
      closed: this.ended,
    });
  }
}
