export interface KeepAliveOptions {
  /** A ping is sent once nothing has come, or nothing has gone, for this long. */
  readonly intervalMs: number;
  /** The connection is dead if nothing at all comes for this long after a ping. */
  readonly timeoutMs: number;
  /** Replaces `intervalMs` between two calls. Default: the same. */
  readonly idleIntervalMs?: number;
  /** A ping may be this much early or late, so that one turn serves all connections. Default 0. */
  readonly slackMs?: number;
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
  #isIdle = false;

  constructor(options: KeepAliveOptions, nowMs: number) {
    this.#options = options;
    this.#heardMs = nowMs;
    this.#sentMs = nowMs;
  }

  get heardMs(): number {
    return this.#heardMs;
  }

  heard(nowMs: number): void {
    this.#heardMs = nowMs;
    this.#askedMs = undefined;
  }

  sent(nowMs: number): void {
    this.#sentMs = nowMs;
  }

  /** When to call `judge` next. With slack, that is the same moment for all connections. */
  nextLookMs(nowMs: number): number {
    const { intervalMs, slackMs = 0 } = this.#options;
    const lookMs = Math.min(nowMs + intervalMs, this.dueMs);
    if (slackMs === 0) return lookMs;
    const sharedMs = Math.round(lookMs / (2 * slackMs)) * 2 * slackMs;
    return sharedMs > nowMs + 1 ? sharedMs : lookMs;
  }

  /** When `judge` has something to say, unless bytes come or go before. */
  get dueMs(): number {
    const { intervalMs, idleIntervalMs = intervalMs, timeoutMs } = this.#options;
    if (this.#askedMs !== undefined) return this.#askedMs + timeoutMs;
    return Math.min(this.#heardMs, this.#sentMs) + (this.#isIdle ? idleIntervalMs : intervalMs);
  }

  /** `isIdle`: whether the connection has had calls, and has none now. */
  judge(nowMs: number, isIdle = false): "alive" | "ping" | "dead" {
    this.#isIdle = isIdle;
    const earlyMs = this.#askedMs === undefined ? (this.#options.slackMs ?? 0) : 0;
    if (nowMs + earlyMs < this.dueMs) return "alive";
    if (this.#askedMs !== undefined) return "dead";
    this.#askedMs = nowMs;
    this.#sentMs = nowMs;
    return "ping";
  }
}
