export interface KeepAliveOptions {
  /** A ping is sent once nothing has come, or nothing has gone, for this long. */
  readonly intervalMs: number;
  /** The connection is dead if nothing at all comes for this long after a ping. */
  readonly timeoutMs: number;
}

/**
 * Any byte is a sign of life, because the answer to a ping can wait behind seconds of data. For the same
 * reason, a side that only receives pings too: its peer would otherwise hear nothing.
 */
export class KeepAlive {
  readonly #options: KeepAliveOptions;
  #heardMs: number;
  #sentMs: number;
  /** When the first ping since the last sign of life was made. */
  #askedMs: number | undefined;

  constructor(options: KeepAliveOptions, nowMs: number) {
    this.#options = options;
    this.#heardMs = nowMs;
    this.#sentMs = nowMs;
  }

  heard(nowMs: number): void {
    this.#heardMs = nowMs;
    this.#askedMs = undefined;
  }

  sent(nowMs: number): void {
    this.#sentMs = nowMs;
  }

  /** When `judge` has something to say, unless bytes come or go before. */
  get dueMs(): number {
    const { intervalMs, timeoutMs } = this.#options;
    if (this.#askedMs !== undefined) return this.#askedMs + timeoutMs;
    return Math.min(this.#heardMs, this.#sentMs) + intervalMs;
  }

  judge(nowMs: number): "alive" | "ping" | "dead" {
    if (nowMs < this.dueMs) return "alive";
    if (this.#askedMs !== undefined) return "dead";
    this.#askedMs = nowMs;
    this.#sentMs = nowMs;
    return "ping";
  }
}
