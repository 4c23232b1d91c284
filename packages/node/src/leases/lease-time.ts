/**
 * N81: the time on which a leader measures leases. It is Raft's clock without the stalls of reads (R54), in which
 * no renewal can succeed. Raft reports a stall only once it has lasted a while, and time must not run backwards.
 * So the pause begins that much later than the stall, and lasts just as long.
 */
export class LeaseTime {
  #clockMs: number | undefined;
  #pausedMs = 0;

  /** Neither argument may fall from one call to the next. */
  at(clockMs: number, stallsMs: number): number {
    const passedMs = clockMs - (this.#clockMs ?? clockMs);
    this.#clockMs = clockMs;
    this.#pausedMs += Math.min(passedMs, stallsMs - this.#pausedMs);
    return clockMs - this.#pausedMs;
  }
}
