import { ByteBudget, guarded, type Logger, noteLargeMessage } from "@caucus/base";
import { clientNetwork } from "../limits/client-network.ts";
import { type Channel, ReadProgress } from "./read-progress.ts";

/** Minimum time between two log messages, in ms. */
const LOG_EVERY_MS = 10_000;
/** Smaller messages leave too little garbage for the guard to collect it. */
const LARGE_BYTES: number = 32 * 1_024;

export interface MemoryBudgetOptions {
  /** What the memory is for, as named in messages: `large requests`. */
  readonly of: string;
  /**
   * Limit for all clients together. While nothing else is held, a single answer or body may exceed
   * it; the same applies to the limit for one client.
   */
  readonly bytesMax: number;
  readonly clientBytesMax: number;
  /**
   * A connection that has read nothing for this long is closed when others need the memory, once it has
   * had time to read what the system has accepted. Default: never.
   */
  readonly idleMsMax?: number;
  /** Whether all sizes share one pool. */
  readonly hasOnePool?: boolean;
  /** H260: whether the total shrinks while the process is near its limit. */
  readonly isGuarded?: boolean;
  readonly logger: Logger;
  /** Monotonic. */
  readonly nowMs: () => number;
}

interface Waiter {
  readonly bytes: number;
  /** Called when the bytes fit, or the connection has closed. It may only `add` them. */
  grant(): void;
}

interface Connection {
  readonly client: string;
  bytes: number;
  readonly progress: ReadProgress;
  readonly waiters: Set<Waiter>;
}

interface Limit {
  /** Undefined for the limit of all clients together. */
  readonly client: string | undefined;
  readonly text: string;
}

/**
 * Memory with a limit in total and one for each client. It is counted per connection, and whatever a
 * connection still holds is freed when it closes. That covers pipelined answers whose turn never came:
 * Node emits no event for them.
 */
export class MemoryPool {
  bytes = 0;
  waiting = 0;
  refused = 0;
  ended = 0;
  readonly #options: MemoryBudgetOptions;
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

  constructor(options: MemoryBudgetOptions) {
    this.#options = options;
    this.#unread = new ByteBudget(options.nowMs);
  }

  /** Closes idle connections if that helps. Returns the limit that `bytes` more would still exceed. */
  limitFor(socket: Channel, bytes: number): Limit | undefined {
    if (socket.destroyed) return undefined;
    const { client } = this.#connectionOf(socket);
    let limit = this.#limitReached(client, bytes);
    while (limit !== undefined && this.#endIdlest(limit)) limit = this.#limitReached(client, bytes);
    return limit;
  }

  /** Whether `bytes` fit now, without overtaking a waiter. */
  hasRoom(socket: Channel, bytes: number): boolean {
    if (socket.destroyed) return true;
    const isBehind = this.#isFull || this.#turns.has(this.#connectionOf(socket).client);
    return !isBehind && this.limitFor(socket, bytes) === undefined;
  }

  /** Whether `bytes` more would leave half of each limit free. */
  canLend({ remoteAddress }: Channel, bytes: number): boolean {
    const { clientBytesMax } = this.#options;
    const ofClient = this.#clients.get(clientNetwork(remoteAddress)) ?? 0;
    return (
      this.waiting === 0 &&
      this.bytes + bytes <= this.#bytesMax / 2 &&
      ofClient + bytes <= clientBytesMax / 2
    );
  }

  /** Counts and logs a refusal, and returns its limit as text. */
  refuse(socket: Channel, bytes: number): string {
    const client = clientNetwork(socket.remoteAddress);
    const { text } = this.#limitReached(client, bytes) ?? this.#total();
    this.refused++;
    this.#warn(`there is no room for ${this.#options.of}`, client, text);
    return text;
  }

  /** Changes what a connection holds, and the unread part of that, whatever the limits say. */
  add(socket: Channel, bytes: number, unreadBytes: number): void {
    // Its `close` frees everything.
    if (socket.destroyed) return;
    const connection = this.#connectionOf(socket);
    const unread = this.#unread.bytesOf(socket);
    const hasProgressed = unreadBytes < 0 || (bytes === 0 && unreadBytes === 0);
    if (hasProgressed || unread === 0) connection.progress.look(this.#options.nowMs());
    this.#unread.set(socket, unread + unreadBytes, hasProgressed);
    this.#count(connection, bytes);
    if (bytes > LARGE_BYTES) noteLargeMessage();
    if (bytes < 0) this.#serve();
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

  /** Call this when a connection has closed. */
  forget(socket: Channel): void {
    if (this.#drop(socket)) this.#serve();
  }

  #serve(): void {
    this.#isFull = false;
    // Whoever has had a turn is added again, and so comes last in this same loop.
    for (const [client, sockets] of this.#turns) {
      const socket = sockets.values().next().value as Channel;
      const { waiters = new Set<Waiter>() } = this.#connections.get(socket) ?? {};
      const [waiter] = waiters;
      const limit = waiter && this.limitFor(socket, waiter.bytes);
      this.#isFull = limit !== undefined && limit.client === undefined;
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
        if (this.#connectionOf(socket).progress.look(nowMs())) this.add(socket, 0, 0);
      this.#serve();
    }, idleMsMax / 10).unref();
  }

  #limitReached(client: string, bytes: number): Limit | undefined {
    const { clientBytesMax, of } = this.#options;
    const ofClient = this.#clients.get(client) ?? 0;
    if (ofClient > 0 && ofClient + bytes > clientBytesMax) {
      return { client, text: `${of} can use at most ${clientBytesMax} bytes per client` };
    }
    return this.bytes === 0 || this.bytes + bytes <= this.#bytesMax ? undefined : this.#total();
  }

  get #bytesMax(): number {
    const { bytesMax, isGuarded } = this.#options;
    return isGuarded === true ? guarded(bytesMax) : bytesMax;
  }

  #total(): Limit {
    const { bytesMax, of } = this.#options;
    const why = this.#bytesMax < bytesMax ? " while the node is near its limit of memory_mb" : "";
    const most = this.#bytesMax === 0 ? "one message's memory" : `${this.#bytesMax} bytes`;
    return { client: undefined, text: `${of} can use at most ${most} in total${why}` };
  }

  /**
   * Of the connections that count towards the limit, closes the one that has read nothing for the
   * longest time. Returns false if none has been idle for long enough.
   */
  #endIdlest({ client, text }: Limit): boolean {
    const { idleMsMax = Number.POSITIVE_INFINITY } = this.#options;
    const nowMs = this.#options.nowMs();
    for (const socket of this.#unread.stalled(idleMsMax)) {
      const connection = this.#connectionOf(socket);
      if (client !== undefined && client !== connection.client) continue;
      if (connection.progress.look(nowMs)) this.add(socket, 0, 0);
      if (connection.progress.mayBeReading(nowMs)) continue;
      socket.destroy();
      this.#drop(socket);
      this.ended++;
      this.#warn("closed a connection because its client reads nothing", connection.client, text);
      return true;
    }
    return false;
  }

  #connectionOf(socket: Channel): Connection {
    const known = this.#connections.get(socket);
    if (known !== undefined) return known;
    const client = clientNetwork(socket.remoteAddress);
    const progress = new ReadProgress(socket);
    const connection = { client, bytes: 0, progress, waiters: new Set<Waiter>() };
    this.#connections.set(socket, connection);
    return connection;
  }

  #drop(socket: Channel): boolean {
    const connection = this.#connections.get(socket);
    if (connection === undefined) return false;
    this.#connections.delete(socket);
    this.#unread.set(socket, 0, false);
    this.#count(connection, -connection.bytes);
    const waiters = [...connection.waiters];
    connection.waiters.clear();
    this.waiting -= waiters.length;
    for (const waiter of waiters) waiter.grant();
    return true;
  }

  #count(connection: Connection, bytes: number): void {
    const ofClient = (this.#clients.get(connection.client) ?? 0) + bytes;
    connection.bytes += bytes;
    this.bytes += bytes;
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
