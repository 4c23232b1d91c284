import type { CaucusError, Clock } from "@caucus/base";
import type { LogIndex, ReadOutcome } from "@caucus/raft";
import { type RequestTrace, UNFINISHED } from "../api/kv-service.ts";
import { readError } from "../api/refusals.ts";

type Confirm = (deadlineMs: number, done: (outcome: ReadOutcome) => void) => void;

/**
 * A linearizable read on any member: waits until the local state holds every write acknowledged
 * before the call, then reads.
 */
export function readConfirmed<T>(
  confirm: Confirm,
  deadlineMs: number,
  read: (index: LogIndex) => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    confirm(deadlineMs, (outcome) => {
      if (outcome.kind === "ready") resolve(read(outcome.index));
      else reject(readError(outcome));
    });
  });
}

interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/**
 * N92: reads that may see a state of a limited age. A state is as old as the latest read that was
 * confirmed on it, counted from when that read began. Only this node's own clocks are involved, so
 * neither late messages nor a deposed leader nor a pause make the state look newer than it is.
 */
export class ReadPath {
  /** The highest read index that was confirmed. */
  index: LogIndex = 0;
  readonly #clock: Clock;
  /** The local state holds every write that was acknowledged before this moment. */
  #confirmed: Moment | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the local state holds every write that was acknowledged this long ago. */
  isWithin(ageMs: number): boolean {
    const confirmed = this.#confirmed;
    if (confirmed === undefined) return false;
    const now = this.#now();
    // While a machine is suspended, its monotonic clock stands still.
    const isRecent = now.wallMs - confirmed.wallMs <= ageMs;
    return isRecent && now.monotonicMs - confirmed.monotonicMs <= ageMs;
  }

  /** Calls `done` without an error once the local state holds every write acknowledged before now. */
  confirm(
    raft: { readonly read: Confirm },
    deadlineMs: number,
    trace: RequestTrace | undefined,
    done: (error?: CaucusError) => void,
  ): void {
    const began = this.#now();
    if (trace !== undefined) trace.confirmMs = UNFINISHED;
    raft.read(deadlineMs, (outcome) => {
      if (outcome.kind !== "ready") return done(readError(outcome));
      this.index = Math.max(this.index, outcome.index);
      const last = this.#confirmed?.monotonicMs ?? Number.NEGATIVE_INFINITY;
      if (began.monotonicMs > last) this.#confirmed = began;
      if (trace !== undefined)
        trace.confirmMs = Math.floor(this.#clock.monotonicMs() - began.monotonicMs);
      done();
    });
  }

  #now(): Moment {
    return { monotonicMs: this.#clock.monotonicMs(), wallMs: this.#clock.wallMs() };
  }
}
