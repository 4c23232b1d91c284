import { setInterval } from "node:timers";

const BEAT_MS = 2;
const realNowMs = performance.now.bind(performance);

/**
 * Passes like `performance.now` while the process waits, but counts a turn of the event loop as at most
 * `turnMsMax`. A test that measures with it doesn't count most of the time in which it had no core.
 */
export class SteadyClock implements Disposable {
  readonly #turnMsMax: number;
  readonly #beat: NodeJS.Timeout;
  #beatAtMs = realNowMs();
  #skippedMs = 0;

  constructor(turnMsMax: number) {
    this.#turnMsMax = turnMsMax;
    this.#beat = setInterval(() => {
      const atMs = realNowMs();
      [this.#beatAtMs, this.#skippedMs] = [atMs, this.behindMs(atMs)];
    }, BEAT_MS).unref();
  }

  nowMs(): number {
    return Math.min(realNowMs(), this.#beatAtMs + this.#turnMsMax) - this.#skippedMs;
  }

  /** How much of the real time has not counted. */
  behindMs(realMs: number = realNowMs()): number {
    return this.#skippedMs + Math.max(0, realMs - this.#beatAtMs - this.#turnMsMax);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#beat);
  }
}
