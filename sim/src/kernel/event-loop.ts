import type { MachineClock } from "./machine-clock.ts";
import type { Timer } from "./scheduler.ts";
import type { World } from "./world.ts";

/** Longest wait of a process for its next turn, in ms, while its event loop does other work. */
const TURN_DELAY_MS_MAX = 0.2;

/** The properties of a machine that decide when the events of its process run. */
export interface EventHost {
  readonly clock: MachineClock;
  /** Until this virtual time, events of the process are held back. */
  readonly stalledUntilMs: number;
}

/** The process, as its event loop sees it. */
export interface EventTarget {
  /** An event has thrown an error. */
  failed(thrown: unknown): void;
  /** An event has ended. */
  settled(): void;
}

/** The event loop of one process: everything that happens to the process is an event in it. */
export class EventLoop {
  readonly #world: World;
  readonly #host: EventHost;
  readonly #target: EventTarget;
  #isOver = false;
  #isBusy = false;

  constructor(world: World, host: EventHost, target: EventTarget) {
    this.#world = world;
    this.#host = host;
    this.#target = target;
  }

  /** Whether the process has ended. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Ends the process and drops its pending events. */
  end(): void {
    this.#isOver = true;
  }

  /**
   * Runs one event. The event is delayed while the machine stalls, and dropped once the process has
   * ended. An event started within another one runs as part of it.
   */
  run(event: () => void): void {
    if (this.#isOver) return;
    if (this.#isBusy) {
      event();
      return;
    }
    const { scheduler } = this.#world;
    const stallMs = this.#host.stalledUntilMs - scheduler.nowMs;
    if (stallMs > 0) {
      scheduler.after(stallMs, () => this.run(event));
      return;
    }
    this.#isBusy = true;
    try {
      event();
    } catch (thrown) {
      this.#target.failed(thrown);
    }
    this.#isBusy = false;
    this.#target.settled();
  }

  /** Runs `event` soon, in a separate turn. */
  defer(event: () => void): void {
    const delayMs = this.#world.dice.uniform(0, TURN_DELAY_MS_MAX);
    this.#world.scheduler.after(delayMs, () => this.run(event));
  }

  /** Runs `event` after `delayMs` on the machine's clock. The returned function cancels it. */
  after(delayMs: number, event: () => void): () => void {
    const delayed = (): void => this.run(event);
    const timer = this.#world.scheduler.after(delayMs / this.#host.clock.rate, delayed);
    return () => timer.cancel();
  }

  /** Like `setInterval`: each run sets the next, and a cancelled one is not run after a stall. */
  interval(everyMs: number, event: () => void): () => void {
    let isCancelled = false;
    const run = (): void => {
      if (isCancelled) return;
      cancel = this.after(everyMs, run);
      event();
    };
    let cancel = this.after(everyMs, run);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  /** Runs `event` every `everyMs` on the machine's clock, until the returned function is called. */
  repeat(everyMs: number, event: () => void): () => void {
    let timer: Timer;
    const next = (): void => {
      timer = this.#world.scheduler.after(everyMs / this.#host.clock.rate, () => {
        if (this.#isOver) return;
        // First, so that the event can cancel it.
        next();
        this.run(event);
      });
    };
    next();
    return () => timer.cancel();
  }
}
