interface Holder {
  readonly giveWay: () => void;
  isAsked: boolean;
  hasHadTurn: boolean;
}

/** A number of places. While somebody waits for one, a holder keeps its place for only one turn. */
export class Lane {
  readonly #places: number;
  readonly #turnMs: number;
  readonly #holders = new Set<Holder>();
  /** There is at most one for each check. */
  readonly #waiting = new Set<() => void>();

  constructor(places: number, turnMs: number) {
    this.#places = places;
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
    return new Promise((resolve) => {
      const leave = (): void => {
        this.#waiting.delete(enter);
        resolve(undefined);
      };
      const enter = (): void => {
        signal.removeEventListener("abort", leave);
        resolve(this.#hold({ giveWay, isAsked: false, hasHadTurn: false }, work));
      };
      signal.addEventListener("abort", leave);
      this.#waiting.add(enter);
      this.#admit();
    });
  }

  async #hold<Result>(holder: Holder, work: () => Promise<Result>): Promise<Result> {
    this.#holders.add(holder);
    const timer = setTimeout(() => {
      holder.hasHadTurn = true;
      this.#admit();
    }, this.#turnMs);
    try {
      return await work();
    } finally {
      clearTimeout(timer);
      this.#holders.delete(holder);
      this.#admit();
    }
  }

  #admit(): void {
    for (const enter of this.#waiting) {
      if (this.#holders.size >= this.#places) break;
      this.#waiting.delete(enter);
      enter();
    }
    // The oldest holders come first, and one gives way for each that waits.
    let needed = this.#waiting.size;
    for (const holder of this.#holders) {
      if (needed-- === 0 || !holder.hasHadTurn) break;
      if (!holder.isAsked) holder.giveWay();
      holder.isAsked = true;
    }
  }
}
