/** Counts the bytes that each holder keeps in memory, and knows who has been stalled for longest. */
export class ByteBudget<Holder> {
  readonly #nowMs: () => number;
  /** Only those that hold something, ordered by `sinceMs`. */
  readonly #held = new Map<Holder, { bytes: number; readonly sinceMs: number }>();
  #bytes = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Of all holders together. */
  get bytes(): number {
    return this.#bytes;
  }

  bytesOf(holder: Holder): number {
    return this.#held.get(holder)?.bytes ?? 0;
  }

  /** A holder counts as stalled since it began to hold bytes, or since it last `hasProgressed`. */
  set(holder: Holder, bytes: number, hasProgressed: boolean): void {
    const held = this.#held.get(holder);
    this.#bytes += bytes - (held?.bytes ?? 0);
    if (held !== undefined && bytes > 0 && !hasProgressed) held.bytes = bytes;
    else {
      this.#held.delete(holder);
      if (bytes > 0) this.#held.set(holder, { bytes, sinceMs: this.#nowMs() });
    }
  }

  /** The holders that have been stalled for at least `forMs`, the longest first. */
  *stalled(forMs: number): Generator<Holder> {
    const latestMs = this.#nowMs() - forMs;
    for (const [holder, { sinceMs }] of this.#held) {
      if (sinceMs > latestMs) return;
      yield holder;
    }
  }
}
