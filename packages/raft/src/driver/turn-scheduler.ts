import type { RaftDriverParts } from "./driver-config.ts";

/** Asks for turns of the driver, with at most one request and one timer outstanding. */
export class TurnScheduler {
  readonly #parts: Pick<RaftDriverParts, "schedule" | "scheduleAfter">;
  readonly #turn: () => void;
  readonly #dueInMs: () => number | undefined;
  #isScheduled: boolean = false;
  #hasTimer: boolean = false;

  /** `dueInMs` says when the core wants a turn for what it holds back, if it holds anything. */
  constructor(
    parts: Pick<RaftDriverParts, "schedule" | "scheduleAfter">,
    turn: () => void,
    dueInMs: () => number | undefined,
  ) {
    this.#parts = parts;
    this.#turn = turn;
    this.#dueInMs = dueInMs;
  }

  soon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.schedule(() => {
      this.#isScheduled = false;
      this.#turn();
    });
  }

  /** Call this after each output. Mostly what is held back has left before the timer fires. */
  whenDue(): void {
    const delayMs = this.#dueInMs();
    if (delayMs === undefined) return;
    if (delayMs <= 0) this.soon();
    if (delayMs <= 0 || this.#hasTimer) return;
    this.#hasTimer = true;
    this.#parts.scheduleAfter?.(Math.ceil(delayMs), () => {
      this.#hasTimer = false;
      if (this.#dueInMs() !== undefined) this.soon();
    });
  }
}
