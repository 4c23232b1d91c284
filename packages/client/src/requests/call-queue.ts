/**
 * Lets only so many calls be under way, and keeps the others in the order of their arrival. A call waits
 * for as long as those before it are answered. Once they are not, all waiting calls fail together: if each
 * batch took a timeout of its own, thousands of calls would learn of a dead cluster only after minutes.
 */
import { CaucusError } from "@caucus/base";
import { clock } from "./clock.ts";
import { isPassing } from "./failures.ts";
import { abortError, Scope } from "./scope.ts";

/** A waiting call takes about 4 KB besides its values. */
const WAITING_MAX = 250_000;

/** What a call holds while it is under way. */
export interface Slots {
  /** Returns a number that names the slot; undefined if none is free. */
  take(): number | undefined;
  giveBack(slot: number): void;
}

export function countedSlots(count: number): Slots {
  let free = count;
  return {
    take: () => (free > 0 ? free-- : undefined),
    giveBack: () => void free++,
  };
}

export interface CallQueueOptions {
  /** A queue that the calls of this one pass next. They are worth waiting for while that one advances. */
  readonly next?: CallQueue | undefined;
  /** Default 250,000. */
  readonly waitingMax?: number;
}

interface Waiter {
  readonly beganMs: number;
  readonly timeoutMs: number;
  /** Gives the call its slot, or fails it. */
  readonly settle: (result: number | CaucusError) => void;
}

export class CallQueue {
  readonly #slots: Slots;
  readonly #options: CallQueueOptions;
  readonly #waiting = new Set<Waiter>();
  /** A new iterator would pass all the entries that the set has deleted and not yet dropped. */
  readonly #line: Iterator<Waiter, undefined> = this.#waiting.values();
  #first: Waiter | undefined;
  /** When a call has last got a node's answer, which may be a refusal, or has begun without waiting. */
  #advancedMs: number = Number.NEGATIVE_INFINITY;

  constructor(slots: Slots, options: CallQueueOptions = {}) {
    this.#slots = slots;
    this.#options = options;
  }

  /**
   * Runs `work` once it has a slot.
   * @throws what `work` throws; before that, CaucusError of a full queue, a standstill or the signal
   */
  async run<Result>(
    timeoutMs: number,
    signal: AbortSignal | undefined,
    work: (slot: number) => Promise<Result>,
  ): Promise<Result> {
    if (signal?.aborted) throw abortError(signal);
    const free = this.#slots.take();
    // Making many calls blocks a program for seconds. This `await` ends only once it has made them all, so
    // that time counts neither for the first ones, nor for those that it has queued behind them.
    const slot = await (free ?? this.#wait(timeoutMs, signal));
    if (free !== undefined) this.#advancedMs = clock.monotonicMs();
    let failure: CaucusError | undefined;
    try {
      return await work(slot);
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      if (isPassing(error)) failure = error;
      throw error;
    } finally {
      this.#slots.giveBack(slot);
      if (signal?.aborted) failure = undefined;
      else if (failure === undefined) this.#advancedMs = clock.monotonicMs();
      this.#admit(failure);
    }
  }

  #wait(timeoutMs: number, signal: AbortSignal | undefined): Promise<number> {
    const { next, waitingMax = WAITING_MAX } = this.#options;
    if (this.#waiting.size >= waitingMax)
      throw CaucusError.overloaded(`at most ${waitingMax} calls of one client can wait`);
    return new Promise((resolve, reject) => {
      const scope = signal && new Scope(signal);
      const waiter: Waiter = {
        beganMs: clock.monotonicMs(),
        timeoutMs,
        settle: (result) => {
          this.#waiting.delete(waiter);
          clock.cancel(timer);
          scope?.detach();
          if (typeof result === "number") resolve(result);
          else reject(result);
        },
      };
      const look = (): void => {
        const silenceMs = Math.min(this.#silenceMs(waiter), (next ?? this).#silenceMs(waiter));
        if (silenceMs >= timeoutMs) waiter.settle(neverSent(silenceMs));
        else timer = clock.after(timeoutMs - silenceMs, look);
      };
      let timer = clock.after(timeoutMs, look);
      scope?.signal.addEventListener("abort", () => waiter.settle(abortError(scope.signal)));
      this.#waiting.add(waiter);
    });
  }

  /**
   * `failure` is that of a call that no node has served. Such a call gives up somewhat before its timeout,
   * so three quarters of that time without an answer count as a standstill.
   */
  #admit(failure: CaucusError | undefined): void {
    for (let waiter = this.#head(); waiter !== undefined; waiter = this.#head()) {
      const silenceMs = this.#silenceMs(waiter);
      const isInVain = failure !== undefined && silenceMs >= 0.75 * waiter.timeoutMs;
      const result = isInVain ? neverSent(silenceMs, failure) : this.#slots.take();
      if (result === undefined) return;
      waiter.settle(result);
    }
  }

  #head(): Waiter | undefined {
    if (this.#waiting.size === 0) return undefined;
    if (this.#first === undefined || !this.#waiting.has(this.#first))
      this.#first = this.#line.next().value;
    return this.#first;
  }

  /** For how long the call has waited without seeing another one answered. */
  #silenceMs({ beganMs }: Waiter): number {
    return clock.monotonicMs() - Math.max(beganMs, this.#advancedMs);
  }
}

function neverSent(silenceMs: number, cause?: CaucusError): CaucusError {
  const why = `none of the calls before it was answered for ${Math.round(silenceMs)} ms`;
  const message = `this call was never sent, because ${why}${cause ? `; last error: ${cause.message}` : ""}`;
  const { code = "timeout", reason, retryAfterSeconds } = cause ?? {};
  return new CaucusError(code, message, { cause, reason, retryAfterSeconds });
}
