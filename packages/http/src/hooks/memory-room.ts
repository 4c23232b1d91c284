import type { Socket } from "node:net";
import type { Logger } from "@caucus/base";
import { clientNetwork } from "./client-network.ts";

/** Minimum time between two log messages, in ms. */
const LOG_EVERY_MS = 10_000;

export interface MemoryRoomOptions {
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

interface Holder {
  readonly client: string;
  bytes: number;
  /** When the connection last freed memory, or began to hold some. */
  movedMs: number;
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
export class MemoryRoom {
  readonly #options: MemoryRoomOptions;
  readonly #holders = new Map<Socket, Holder>();
  readonly #clients = new Map<string, number>();
  #bytes = 0;
  #refused = 0;
  #ended = 0;
  #nextLogMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: MemoryRoomOptions) {
    this.#options = options;
  }

  /** Bytes held now. */
  get bytes(): number {
    return this.#bytes;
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
    if (limit === undefined && !socket.destroyed) this.#add(this.#holderOf(socket), bytes);
    return limit;
  }

  /** Returns the limit that `bytes` more would exceed. Use `take` to reserve them. */
  limitFor(socket: Socket, bytes: number): string | undefined {
    // The connection is closed: nothing would free the memory.
    if (socket.destroyed) return undefined;
    const holder = this.#holderOf(socket);
    let limit = this.#limitReached(holder, bytes);
    while (limit !== undefined && this.#endIdlest(limit)) limit = this.#limitReached(holder, bytes);
    if (limit === undefined) return undefined;
    this.#refused += 1;
    this.#warn(`there is no room for ${this.#options.of}`, holder.client, limit.text);
    return limit.text;
  }

  /** Frees `bytes`. Does nothing once the connection has closed, because that frees everything. */
  giveBack(socket: Socket, bytes: number): void {
    const holder = this.#holders.get(socket);
    if (holder === undefined) return;
    holder.movedMs = this.#options.nowMs();
    this.#add(holder, -bytes);
  }

  #limitReached({ client }: Holder, bytes: number): Limit | undefined {
    const { bytesMax, clientBytesMax, of } = this.#options;
    const ofClient = this.#clients.get(client) ?? 0;
    if (ofClient > 0 && ofClient + bytes > clientBytesMax) {
      return { client, text: `${of} can use at most ${clientBytesMax} bytes per client` };
    }
    if (this.#bytes === 0 || this.#bytes + bytes <= bytesMax) return undefined;
    return { client: undefined, text: `${of} can use at most ${bytesMax} bytes in total` };
  }

  /**
   * Of the connections that count towards the limit, closes the one that has freed nothing for the
   * longest time. Returns false if none has been idle for long enough.
   */
  #endIdlest({ client, text }: Limit): boolean {
    const { idleMsMax, nowMs } = this.#options;
    if (idleMsMax === undefined) return false;
    let idlest: readonly [Socket, Holder] | undefined;
    for (const entry of this.#holders) {
      const [, { bytes, client: other, movedMs }] = entry;
      if (bytes === 0 || (client !== undefined && client !== other)) continue;
      if (idlest === undefined || movedMs < idlest[1].movedMs) idlest = entry;
    }
    if (idlest === undefined || nowMs() - idlest[1].movedMs < idleMsMax) return false;
    const [socket, holder] = idlest;
    this.#forget(socket);
    socket.destroy();
    this.#ended += 1;
    this.#warn("closed a connection because its client reads nothing", holder.client, text);
    return true;
  }

  #holderOf(socket: Socket): Holder {
    const known = this.#holders.get(socket);
    if (known !== undefined) return known;
    const client = clientNetwork(socket.remoteAddress);
    const holder = { client, bytes: 0, movedMs: 0 };
    this.#holders.set(socket, holder);
    socket.once("close", () => this.#forget(socket));
    return holder;
  }

  #forget(socket: Socket): void {
    const holder = this.#holders.get(socket);
    if (holder === undefined) return;
    this.#holders.delete(socket);
    this.#add(holder, -holder.bytes);
  }

  #add(holder: Holder, bytes: number): void {
    // Idle time starts when the connection begins to hold memory.
    if (holder.bytes === 0) holder.movedMs = this.#options.nowMs();
    holder.bytes += bytes;
    this.#bytes += bytes;
    const ofClient = (this.#clients.get(holder.client) ?? 0) + bytes;
    if (ofClient > 0) this.#clients.set(holder.client, ofClient);
    else this.#clients.delete(holder.client);
  }

  #warn(message: string, client: string, limit: string): void {
    const nowMs = this.#options.nowMs();
    if (nowMs < this.#nextLogMs) return;
    this.#nextLogMs = nowMs + LOG_EVERY_MS;
    const counts = { refused: this.#refused, closed: this.#ended };
    this.#options.logger.warn(message, { client, limit, ...counts });
  }
}
