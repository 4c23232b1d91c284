import { CaucusError } from "@caucus/base";
import type { Throttle } from "@caucus/kv";

/** How old the copy of the replicated list may be. */
const REFRESH_MS = 250;
/** A caller can save up the calls of this time. */
const BURST_MS = 1_000;
/** Well below the timeouts of clients, so that a write is refused before its outcome becomes unknown. */
const DELAY_MS_MAX = 1_000;
/** The calls of one caller that may be delayed at once. Further ones are refused without a delay. */
const DELAYED_MAX = 256;

/**
 * H241: paces one caller. A call beyond its rate waits, because a client in a loop would repeat a refused
 * one at once. For the same reason, a call that would wait too long is refused only after a delay.
 */
export class Pacer {
  readonly #throttle: Throttle;
  #nextMs = Number.NEGATIVE_INFINITY;
  #delayed = 0;

  constructor(throttle: Throttle) {
    this.#throttle = throttle;
  }

  get callsPerSecond(): number {
    return this.#throttle.callsPerSecond;
  }

  /** Calls `next` once: when the call may begin, or with its refusal. */
  pace(next: (refusal?: CaucusError) => void, mayWait: boolean = true): void {
    const nowMs = performance.now();
    const dueMs = Math.max(this.#nextMs, nowMs - BURST_MS);
    const delayMsMax = mayWait && this.#delayed < DELAYED_MAX ? DELAY_MS_MAX : 0;
    const refusal = dueMs - nowMs > delayMsMax ? this.#refusal() : undefined;
    if (refusal === undefined) this.#nextMs = dueMs + 1_000 / this.callsPerSecond;
    const delayMs = Math.min(dueMs - nowMs, delayMsMax);
    if (delayMs <= 0) {
      next(refusal);
      return;
    }
    this.#delayed++;
    setTimeout(() => {
      this.#delayed--;
      next(refusal);
    }, delayMs).unref();
  }

  #refusal(): CaucusError {
    const message = `an operator has throttled ${this.#throttle.caller} to ${this.callsPerSecond} calls per second at each member`;
    return new CaucusError("rate_limited", message, {
      outcome: "not_applied",
      retryAfterSeconds: 1,
    });
  }
}

/** The pacers of the callers that the state lists. */
export class Throttles {
  readonly #read: () => readonly Throttle[];
  #pacers = new Map<string, Pacer>();
  #readMs = Number.NEGATIVE_INFINITY;

  constructor(read: () => readonly Throttle[]) {
    this.#read = read;
  }

  pacerOf(caller: string, nowMs: number = performance.now()): Pacer | undefined {
    if (nowMs - this.#readMs >= REFRESH_MS) {
      const before = this.#pacers;
      this.#readMs = nowMs;
      this.#pacers = new Map();
      for (const throttle of this.#read()) {
        const known = before.get(throttle.caller);
        const isSame = known?.callsPerSecond === throttle.callsPerSecond;
        this.#pacers.set(throttle.caller, isSame ? known : new Pacer(throttle));
      }
    }
    return this.#pacers.get(caller);
  }

  /** For a message of a stream, which must not hold up the messages after it. Returns its refusal, if any. */
  judge(caller: string): CaucusError | undefined {
    let found: CaucusError | undefined;
    this.pacerOf(caller)?.pace((refusal) => {
      found = refusal;
    }, false);
    return found;
  }
}
