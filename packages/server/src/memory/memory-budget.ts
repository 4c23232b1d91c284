import type { Socket } from "node:net";
import { ByteBudget, type Logger } from "@caucus/base";
import { clientNetwork } from "./client-network.ts";

/** Minimum time between two log messages, in ms. */
const LOG_EVERY_MS = 10_000;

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
   * A connection that has freed nothing for this long is closed when others need the memory.
   * Default: never.
   */
  readonly idleMsMax?: number;
  readonly logger: Logger;
  /** Monotonic. */
  readonly nowMs: () => number;
}

interface Waiter {
  readonly socket: Socket;
  readonly bytes: number;
  wake(): void;
}

interface Limit {
  /** Undefined for the limit of all clients together. */
  readonly client: string | undefined;
  readonly text: string;
}

/**
 * H29, H31: limits the memory held for clients, in total and for each client. Memory is counted per
 * connection, and whatever a connection still holds is freed when it closes. That covers pipelined
 * answers whose turn never came: Node emits no event for them.
 */
export class MemoryBudget {
  readonly #options: MemoryBudgetOptions;
  readonly #held: ByteBudget<Socket>;
  /** The client of each connection that is open and has asked for memory. */
  readonly #clientOf = new Map<Socket, string>();
  readonly #clients = new Map<string, number>();
  readonly #waiters = new Set<Waiter>();
  #nextLook: NodeJS.Timeout | undefined;
  #refused = 0;
  #ended = 0;
  #nextLogMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: MemoryBudgetOptions) {
    this.#options = options;
    this.#held = new ByteBudget(options.nowMs);
  }

  /** Bytes held now. */
  get bytes(): number {
    return this.#held.bytes;
  }

  /** How often memory was refused because there was no room. */
  get refused(): number {
    return this.#refused;
  }

  /** Connections closed because others needed their memory. */
  get ended(): number {
    return this.#ended;
  }

  /** Reserves `bytes`. If that would exceed a limit, reserves nothing and returns the limit. */
  take(socket: Socket, bytes: number): string | undefined {
    const limit = this.limitFor(socket, bytes);
    if (limit === undefined && !socket.destroyed) this.#add(socket, bytes);
    return limit;
  }

  /** Returns the limit that `bytes` more would exceed. Use `take` to reserve them. */
  limitFor(socket: Socket, bytes: number): string | undefined {
    const limit = this.#makeRoom(socket, bytes);
    if (limit === undefined) return undefined;
    this.#refused += 1;
    const client = this.#clientOf.get(socket) ?? "";
    this.#warn(`there is no room for ${this.#options.of}`, client, limit.text);
    return limit.text;
  }

  /**
   * Resolves when `bytes` fit, the connection has closed, or the signal is aborted. It reserves nothing,
   * so another waiter may be quicker. The callers limit how many wait.
   */
  waitForRoom(socket: Socket, bytes: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiters.delete(waiter);
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      const waiter = { socket, bytes, wake };
      if (signal?.aborted || this.#makeRoom(socket, bytes) === undefined) return resolve();
      this.#waiters.add(waiter);
      signal?.addEventListener("abort", wake);
      this.#lookLater();
    });
  }

  /** Frees `bytes`. Does nothing once the connection has closed, because that frees everything. */
  giveBack(socket: Socket, bytes: number): void {
    this.#add(socket, -bytes);
    if (bytes > 0) this.#wakeWaiters();
  }

  /** Closes idle connections if that helps. Returns the limit that `bytes` more would still exceed. */
  #makeRoom(socket: Socket, bytes: number): Limit | undefined {
    // The connection is closed: nothing would free the memory.
    if (socket.destroyed) return undefined;
    const client = this.#clientOf.get(socket) ?? this.#admit(socket);
    let limit = this.#limitReached(client, bytes);
    while (limit !== undefined && this.#endIdlest(limit)) limit = this.#limitReached(client, bytes);
    return limit;
  }

  #wakeWaiters(): void {
    for (const { bytes, socket, wake } of this.#waiters) {
      if (this.#makeRoom(socket, bytes) === undefined) wake();
    }
  }

  /** No event says that a connection has become idle, so a timer runs while somebody needs its memory. */
  #lookLater(): void {
    const { idleMsMax } = this.#options;
    if (idleMsMax === undefined || this.#waiters.size === 0) return;
    this.#nextLook ??= setTimeout(() => {
      this.#nextLook = undefined;
      this.#wakeWaiters();
      this.#lookLater();
    }, idleMsMax / 4).unref();
  }

  #limitReached(client: string, bytes: number): Limit | undefined {
    const { bytesMax, clientBytesMax, of } = this.#options;
    const ofClient = this.#clients.get(client) ?? 0;
    if (ofClient > 0 && ofClient + bytes > clientBytesMax) {
      return { client, text: `${of} can use at most ${clientBytesMax} bytes per client` };
    }
    if (this.bytes === 0 || this.bytes + bytes <= bytesMax) return undefined;
    return { client: undefined, text: `${of} can use at most ${bytesMax} bytes in total` };
  }

  /**
   * Of the connections that count towards the limit, closes the one that has freed nothing for the
   * longest time. Returns false if none has been idle for long enough.
   */
  #endIdlest({ client, text }: Limit): boolean {
    for (const socket of this.#held.stalled(this.#options.idleMsMax ?? Number.POSITIVE_INFINITY)) {
      const owner = this.#clientOf.get(socket) ?? "";
      if (client !== undefined && client !== owner) continue;
      this.#forget(socket);
      socket.destroy();
      this.#ended += 1;
      this.#warn("closed a connection because its client reads nothing", owner, text);
      return true;
    }
    return false;
  }

  #admit(socket: Socket): string {
    const client = clientNetwork(socket.remoteAddress);
    this.#clientOf.set(socket, client);
    socket.once("close", () => {
      this.#forget(socket);
      this.#wakeWaiters();
    });
    return client;
  }

  #forget(socket: Socket): void {
    this.#add(socket, -this.#held.bytesOf(socket));
    this.#clientOf.delete(socket);
  }

  #add(socket: Socket, bytes: number): void {
    const client = this.#clientOf.get(socket);
    if (client === undefined) return;
    this.#held.set(socket, this.#held.bytesOf(socket) + bytes, bytes <= 0);
    const ofClient = (this.#clients.get(client) ?? 0) + bytes;
    if (ofClient > 0) this.#clients.set(client, ofClient);
    else this.#clients.delete(client);
  }

  #warn(message: string, client: string, limit: string): void {
    const nowMs = this.#options.nowMs();
    if (nowMs < this.#nextLogMs) return;
    this.#nextLogMs = nowMs + LOG_EVERY_MS;
    const counts = { refused: this.#refused, closed: this.#ended };
    this.#options.logger.warn(message, { client, limit, ...counts });
  }
}
