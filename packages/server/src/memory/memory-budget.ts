import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { type MemoryBudgetOptions, MemoryPool } from "./memory-pool.ts";
import type { Channel } from "./read-progress.ts";

/**
 * H29, H31: limits the memory held for clients. A `Reservation` takes it from one of three pools, so
 * that no message waits for much larger ones: up to a 256th of `bytesMax`, up to a quarter, and beyond.
 * The first pool has a quarter of the limits, and is never guarded. `take` and its companions use the second.
 */
export class MemoryBudget {
  readonly bytesMax: number;
  readonly #hasOnePool: boolean;
  readonly #pools: readonly [small: MemoryPool, medium: MemoryPool, large: MemoryPool];
  readonly #known = new WeakSet<Channel>();

  /** H104: a budget whose spare memory is used before this one's own. */
  lender: MemoryBudget | undefined;

  constructor(options: MemoryBudgetOptions) {
    const { bytesMax, clientBytesMax } = options;
    const small = {
      ...options,
      bytesMax: bytesMax / 4,
      clientBytesMax: clientBytesMax / 4,
      isGuarded: false,
    };
    this.bytesMax = bytesMax;
    this.#hasOnePool = options.hasOnePool === true;
    this.#pools = [new MemoryPool(small), new MemoryPool(options), new MemoryPool(options)];
  }

  /** The pool for a message of this size. */
  poolFor(socket: Channel, bytes: number): MemoryPool {
    const spare = this.lender?.poolFor(socket, bytes);
    if (spare?.canLend(socket, bytes) === true) return spare;
    if (this.#hasOnePool) return this.#pool(socket);
    const share = bytes / this.bytesMax;
    return this.#pool(socket, share <= 1 / 256 ? 0 : share <= 1 / 4 ? 1 : 2);
  }

  /** Bytes held now. */
  get bytes(): number {
    return this.#sum("bytes");
  }

  /** How many wait for room now. */
  get waiting(): number {
    return this.#sum("waiting");
  }

  /** How often memory was refused because there was no room. */
  get refused(): number {
    return this.#sum("refused");
  }

  /** Connections closed because others needed their memory. */
  get ended(): number {
    return this.#sum("ended");
  }

  /** Reserves `bytes`. If that would exceed a limit, reserves nothing and returns the limit. */
  take(socket: Socket, bytes: number): string | undefined {
    const limit = this.limitFor(socket, bytes);
    if (limit === undefined) this.#pool(socket).add(socket, bytes, bytes);
    return limit;
  }

  /** Returns the limit that `bytes` more would exceed. Use `take` to reserve them. */
  limitFor(socket: Socket, bytes: number): string | undefined {
    const pool = this.#pool(socket);
    return pool.limitFor(socket, bytes) && pool.refuse(socket, bytes);
  }

  /**
   * Resolves when `bytes` fit, the connection has closed, or the signal is aborted. It reserves nothing,
   * so another waiter may be quicker. The callers limit how many wait.
   */
  async waitForRoom(socket: Socket, bytes: number, signal?: AbortSignal): Promise<void> {
    if (socket.destroyed || signal?.aborted === true) return;
    let end = (): void => {};
    await new Promise<void>((grant) => {
      const withdraw = this.#pool(socket).enqueue(socket, { bytes, grant });
      end = () => grant(withdraw());
      signal?.addEventListener("abort", end);
    });
    signal?.removeEventListener("abort", end);
  }

  /** Frees `bytes`. Does nothing once the connection has closed, because that frees everything. */
  giveBack(socket: Socket, bytes: number): void {
    this.#pool(socket).add(socket, -bytes, -bytes);
  }

  #pool(socket: Channel, place: 0 | 1 | 2 = 1): MemoryPool {
    if (!this.#known.has(socket)) {
      this.#known.add(socket);
      if (socket instanceof EventEmitter) socket.setMaxListeners(socket.getMaxListeners() + 1);
      socket.once("close", () => {
        for (const pool of this.#pools) pool.forget(socket);
      });
    }
    return this.#pools[place];
  }

  #sum(count: "bytes" | "waiting" | "refused" | "ended"): number {
    return this.#pools.reduce((sum, pool) => sum + pool[count], 0);
  }
}
