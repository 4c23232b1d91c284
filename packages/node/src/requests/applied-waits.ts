import type { LogIndex } from "@caucus/raft";
import type { Deadline, Deadlines } from "../runtime/deadlines.ts";

interface Waiting {
  readonly index: LogIndex;
  readonly deadline: Deadline;
  readonly done: () => void;
}

/**
 * N50: after the leader has applied an entry, delays the reply to the client until this node has
 * applied the entry too. The client can then see the effect of its write on this node.
 */
export class AppliedWaits {
  readonly #deadlines: Deadlines;
  readonly #isStuck: () => boolean;
  #waiting = new Set<Waiting>();
  /**
   * Starting at 0 is safe: no request waits for an entry that was applied before the node started.
   */
  #reached: LogIndex = 0;

  /**
   * While `isStuck` returns true, replies are not delayed: this node is applying nothing new, so
   * waiting would be pointless.
   */
  constructor(deadlines: Deadlines, isStuck: () => boolean) {
    this.#deadlines = deadlines;
    this.#isStuck = isStuck;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Calls `done` once: when `index` is applied here, or at `deadlineMs` (monotonic) at the latest.
   */
  wait(index: LogIndex, deadlineMs: number, done: () => void): void {
    if (index <= this.#reached || this.#isStuck()) {
      done();
      return;
    }
    const deadline = this.#deadlines.add(deadlineMs, () => {
      this.#waiting.delete(waiting);
      done();
    });
    const waiting: Waiting = { index, deadline, done };
    // The tables that an old Set outgrows keep finished requests alive until a full garbage collection.
    if (this.#waiting.size === 0) this.#waiting = new Set();
    this.#waiting.add(waiting);
  }

  /** Call when the local state contains every entry up to `index`. */
  reached(index: LogIndex): void {
    this.#reached = index;
    this.#release(index);
  }

  /** Call when this node stops applying entries: the replies that wait need not wait any longer. */
  giveUp(): void {
    this.#release(Infinity);
  }

  #release(index: LogIndex): void {
    for (const waiting of this.#waiting) {
      if (waiting.index > index) continue;
      this.#waiting.delete(waiting);
      this.#deadlines.drop(waiting.deadline);
      waiting.done();
    }
  }
}
