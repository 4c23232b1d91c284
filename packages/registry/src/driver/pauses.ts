import { untilMultipleMs } from "@caucus/base";
import type { Timers } from "./ports.ts";

/** The waits of a node's loops. All of them end when it stops. */
export class Pauses {
  readonly #timers: Timers;
  readonly #open = new Set<() => void>();
  #isStopped = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Resolves after `ms`, or once `work` has settled. */
  wait(ms: number, work?: Promise<unknown>): Promise<void> {
    if (this.#isStopped) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#open.delete(end);
        resolve();
      };
      const cancel = this.#timers.after(ms, end);
      this.#open.add(end);
      work?.then(end, end);
    });
  }

  /** Like `wait`, but until the next multiple of `ms`, when the process wakes for other chores too. */
  rest(ms: number, work?: Promise<unknown>): Promise<void> {
    return this.wait(Math.ceil(untilMultipleMs(ms, this.#timers.nowMs())), work);
  }

  /** Waits for between half of `ms` and all of it, so that nodes that fail together don't retry together. */
  backOff(ms: number): Promise<void> {
    return this.wait((ms * (1 + this.#timers.random())) / 2);
  }

  stop(): void {
    this.#isStopped = true;
    for (const end of this.#open) end();
  }
}

export const SYSTEM_TIMERS: Timers = {
  nowMs: () => performance.now(),
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  random: Math.random,
};
