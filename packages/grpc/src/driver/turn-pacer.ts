/** Limits how much input the connections of a port process in one turn of the event loop. */
import { TickBudget } from "@caucus/base";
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
  readonly #calls = new TickBudget(
    TURN_CALLS_MAX,
    (begin) => setImmediate(begin),
    CARRIED_CALLS_MAX,
  );

  allowance(): number {
    return this.#calls.isSpent ? 0 : SHARE_CALLS_MAX;
  }

  spent({ bytes, calls, items }: Work): void {
    this.#calls.spend(calls + items / ITEMS_PER_CALL + bytes / BYTES_PER_CALL);
  }

  wait(resume: () => void): void {
    this.#calls.wait(resume);
  }
}
