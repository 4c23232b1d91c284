interface Waiter<Holder> {
  readonly holder: Holder;
  readonly weight: number;
  grant: () => void;
}

/** Admits holders in order, up to a total weight. One alone may exceed it. Its users bound the queue. */
export class Semaphore<Holder> {
  readonly #weightMax: number;
  readonly #held = new Map<Holder, number>();
  readonly #waiting = new Map<Holder, Waiter<Holder>>();
  /** A new iterator would first pass all deleted entries, so one is kept. `#first` is its last result. */
  readonly #order = this.#waiting.values();
  #first: Waiter<Holder> | undefined;
  #weight = 0;
  #isGranting = false;

  constructor(weightMax: number) {
    this.#weightMax = weightMax;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  has(holder: Holder): boolean {
    return this.#held.has(holder);
  }

  /** Oldest first. */
  holders(): Iterable<Holder> {
    return this.#held.keys();
  }

  /** Returns whether `holder` is admitted. If not, `grant` is called once it is. It may ask again. */
  acquire(holder: Holder, grant: () => void, weight = 1): boolean {
    if (this.#held.has(holder)) return true;
    const waiter = this.#waiting.get(holder);
    if (waiter !== undefined) waiter.grant = grant;
    else if (this.#waiting.size === 0 && this.#fits(weight)) this.#admit(holder, weight);
    else this.#waiting.set(holder, { holder, weight, grant });
    return this.#held.has(holder);
  }

  /** Frees what `holder` has, or takes it out of the queue. */
  release(holder: Holder): void {
    this.#weight -= this.#held.get(holder) ?? 0;
    if (!(this.#held.delete(holder) || this.#waiting.delete(holder)) || this.#isGranting) return;
    // A `grant` may release at once, which must not make the stack as deep as the queue is long.
    this.#isGranting = true;
    while (this.#waiting.size > 0) {
      const first = this.#first;
      if (first === undefined || this.#waiting.get(first.holder) !== first)
        this.#first = this.#order.next().value;
      else if (!this.#fits(first.weight)) break;
      else {
        this.#waiting.delete(first.holder);
        this.#admit(first.holder, first.weight);
        first.grant();
      }
    }
    this.#isGranting = false;
  }

  #fits(weight: number): boolean {
    return this.#held.size === 0 || this.#weight + weight <= this.#weightMax;
  }

  #admit(holder: Holder, weight: number): void {
    this.#held.set(holder, weight);
    this.#weight += weight;
  }
}
