/** Limits how much input the connections of a port process in one turn of the event loop. */
import type { Work } from "../core/session.ts";

/** Decides when a connection is read. */
export interface Pacer {
  /** The cost, in calls, that the connection may cause now. With 0, it waits. */
  allowance(): number;
  spent(work: Work): void;
  /** Calls `resume` once, when it is worth asking again, and never within this call. */
  wait(resume: () => void): void;
}

/** In calls, each of which is some microseconds of work here. */
const TURN_CALLS_MAX = 1_024;
/** What one connection may do at a time, so that a flood on it leaves room for others. */
const SHARE_CALLS_MAX = 128;
const ITEMS_PER_CALL = 8;
const BYTES_PER_CALL = 4_096;
/** Less stays on the count for the next turn, so that a small frame needs no callback. */
const CARRIED_CALLS_MAX = 64;

/** Node.js reads up to 2 MiB from each connection in a turn, so a few could block it for seconds. */
export class TurnPacer implements Pacer {
  #calls = 0;
  #isEndScheduled = false;
  #waiting: (() => void)[] = [];

  allowance(): number {
    return this.#calls < TURN_CALLS_MAX ? SHARE_CALLS_MAX : 0;
  }

  spent({ bytes, calls, items }: Work): void {
    this.#calls += calls + items / ITEMS_PER_CALL + bytes / BYTES_PER_CALL;
    if (this.#calls > CARRIED_CALLS_MAX) this.#scheduleEnd();
  }

  wait(resume: () => void): void {
    this.#waiting.push(resume);
    this.#scheduleEnd();
  }

  #scheduleEnd(): void {
    if (this.#isEndScheduled) return;
    this.#isEndScheduled = true;
    setImmediate(() => {
      const waiting = this.#waiting;
      this.#isEndScheduled = false;
      this.#calls = 0;
      this.#waiting = [];
      let served = 0;
      while (served < waiting.length && this.allowance() > 0) waiting[served++]?.();
      // Those that had no turn stay ahead of those that ask again.
      this.#waiting = waiting.slice(served).concat(this.#waiting);
    });
  }
}
