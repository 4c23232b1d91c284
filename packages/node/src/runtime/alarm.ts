import type { Clock } from "@caucus/base";

/** The part of `Runtime` that an alarm needs. */
interface Timers {
  readonly clock: Clock;
  repeat(everyMs: number, run: () => void): () => void;
}

/**
 * The longest sleep, in ms. Only a timer that is overdue shows that the process has stood still (N51).
 * This is a little more than the default heartbeat interval, so a leader needs no tick besides those.
 */
export const SLEEP_MS_MAX = 110;

/** After this long without a tick, a member that is awake anyway takes the next one early. */
const EARLY_AFTER_MS = 80;

/** N180: the only timer of a node. It sleeps until the earliest time that anybody has asked for. */
export class Alarm {
  readonly #runtime: Timers;
  #tick: ((dueMs: number) => void) | undefined;
  #dueMs: number = Number.POSITIVE_INFINITY;
  #rangMs = 0;
  /** Undefined while no timer is set: before the start, during a tick and after the stop. */
  #cancel: (() => void) | undefined;

  constructor(runtime: Timers) {
    this.#runtime = runtime;
  }

  /** The monotonic time of the next tick. */
  get dueMs(): number {
    return this.#dueMs;
  }

  /** Asks for a tick at this monotonic time at the latest. Each tick forgets all earlier requests. */
  readonly tickBy = (dueMs: number): void => {
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    if (this.#cancel === undefined) return;
    this.#cancel();
    this.#set();
  };

  /** Call this when a message has woken the process. A follower at rest then ticks with its heartbeats. */
  tickIfNear(): void {
    const sleptMs = this.#runtime.clock.monotonicMs() - this.#rangMs;
    if (this.#cancel !== undefined && sleptMs >= EARLY_AFTER_MS) this.#ring();
  }

  /** `tick` is given the time at which it was due. */
  start(tick: (dueMs: number) => void): void {
    this.#tick = tick;
    this.tickBy(this.#runtime.clock.monotonicMs() + SLEEP_MS_MAX);
    this.#set();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#tick = undefined;
  }

  #set(): void {
    const delayMs = Math.round(this.#dueMs - this.#runtime.clock.monotonicMs());
    this.#cancel = this.#runtime.repeat(Math.max(1, delayMs), this.#ring);
  }

  readonly #ring = (): void => {
    this.#cancel?.();
    this.#cancel = undefined;
    const dueMs = this.#dueMs;
    this.#rangMs = this.#runtime.clock.monotonicMs();
    this.#dueMs = this.#rangMs + SLEEP_MS_MAX;
    try {
      this.#tick?.(dueMs);
    } finally {
      if (this.#tick !== undefined) this.#set();
    }
  };
}
