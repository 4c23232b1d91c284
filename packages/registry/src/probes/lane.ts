import { Semaphore } from "@caucus/base";

interface Holder {
  readonly giveWay: () => void;
  isAsked: boolean;
  hasHadTurn: boolean;
}

/** A number of places. While somebody waits for one, a holder keeps its place for only one turn. */
export class Lane {
  /** At most one waits for each check. */
  readonly #slots: Semaphore<Holder>;
  readonly #turnMs: number;

  constructor(places: number, turnMs: number) {
    this.#slots = new Semaphore(places);
    this.#turnMs = turnMs;
  }

  /**
   * Runs `work` in a place. It must end soon after `giveWay` is called.
   * Resolves with undefined if the signal is aborted before there is a place.
   */
  run<Result>(
    signal: AbortSignal,
    giveWay: () => void,
    work: () => Promise<Result>,
  ): Promise<Result | undefined> {
    if (signal.aborted) return Promise.resolve(undefined);
    const holder: Holder = { giveWay, isAsked: false, hasHadTurn: false };
    return new Promise((resolve) => {
      const leave = (): void => resolve(void this.#slots.release(holder));
      const enter = (): void => {
        signal.removeEventListener("abort", leave);
        resolve(this.#hold(holder, work));
      };
      signal.addEventListener("abort", leave);
      if (this.#slots.acquire(holder, enter)) enter();
      else this.#preempt();
    });
  }

  async #hold<Result>(holder: Holder, work: () => Promise<Result>): Promise<Result> {
    const timer = setTimeout(() => {
      holder.hasHadTurn = true;
      this.#preempt();
    }, this.#turnMs);
    try {
      return await work();
    } finally {
      clearTimeout(timer);
      this.#slots.release(holder);
    }
  }

  /** The oldest holders come first, and one gives way for each that waits. */
  #preempt(): void {
    let needed = this.#slots.waiting;
    for (const holder of this.#slots.holders()) {
      if (needed-- === 0 || !holder.hasHadTurn) break;
      if (!holder.isAsked) holder.giveWay();
      holder.isAsked = true;
    }
  }
}
