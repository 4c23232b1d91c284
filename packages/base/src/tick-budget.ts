/** Calls `begin` in a later tick of the event loop, with the budget of that tick if it is another. */
export type NextTick = (begin: (size?: number) => void) => void;

/** Limits one kind of work in each tick of the event loop. The rest waits, in order. Its users bound that. */
export class TickBudget {
  readonly #nextTick: NextTick;
  readonly #carriedMax: number;
  readonly #waiting = new Map<() => void, number>();
  #size: number;
  #spent = 0;
  #isTickPlanned = false;

  /** A cost of up to `carriedMax` stays on the count, so that a little work needs no callback. */
  constructor(size: number, nextTick: NextTick, carriedMax = 0) {
    this.#size = size;
    this.#nextTick = nextTick;
    this.#carriedMax = carriedMax;
  }

  get isSpent(): boolean {
    return this.#spent >= this.#size;
  }

  spend(cost: number): void {
    this.#spent += cost;
    if (this.#spent > this.#carriedMax) this.#planTick();
  }

  /** Spends `cost` and calls `work`: now, or in a later tick. */
  run(work: () => void, cost = 1): void {
    if (this.isSpent || this.#waiting.size > 0) this.wait(work, cost);
    else {
      this.spend(cost);
      work();
    }
  }

  /** Like `run`, but never within this call. */
  wait(work: () => void, cost = 0): void {
    this.#waiting.set(work, cost);
    this.#planTick();
  }

  withdraw(work: () => void): void {
    this.#waiting.delete(work);
  }

  #planTick(): void {
    if (this.#isTickPlanned) return;
    this.#isTickPlanned = true;
    this.#nextTick((size = this.#size) => {
      [this.#size, this.#spent, this.#isTickPlanned] = [size, 0, false];
      // Work that waits again does so for the next tick.
      let left = this.#waiting.size;
      if (left > 0) this.#planTick();
      for (const [work, cost] of this.#waiting) {
        if (left-- === 0 || this.isSpent) return;
        this.#waiting.delete(work);
        this.#spent += cost;
        work();
      }
    });
  }
}
