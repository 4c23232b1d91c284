import { FairSemaphore, type SemaphoreOptions } from "./fair-semaphore.ts";

/**
 * H29, H31: limits the memory held for clients. It has three pools, so that no message waits for much larger ones:
 * up to a 256th of `max`, up to a quarter, and beyond. The first has a quarter of the limits, and is never guarded.
 */
export class MemoryBudget {
  readonly max: number;
  readonly #pools: readonly [small: FairSemaphore, medium: FairSemaphore, large: FairSemaphore];

  constructor(options: SemaphoreOptions) {
    const { clientMax, max } = options;
    const small = { ...options, max: max / 4, clientMax: clientMax / 4, isGuarded: false };
    this.max = max;
    this.#pools = [
      new FairSemaphore(small),
      new FairSemaphore(options),
      new FairSemaphore(options),
    ];
  }

  poolFor(bytes: number): FairSemaphore {
    return this.#pools[bytes <= this.max / 256 ? 0 : bytes <= this.max / 4 ? 1 : 2];
  }

  get bytes(): number {
    return this.#sum("bytes");
  }

  get waiting(): number {
    return this.#sum("waiting");
  }

  get refused(): number {
    return this.#sum("refused");
  }

  get ended(): number {
    return this.#sum("ended");
  }

  #sum(count: "bytes" | "waiting" | "refused" | "ended"): number {
    return this.#pools.reduce((sum, pool) => sum + pool[count], 0);
  }
}
