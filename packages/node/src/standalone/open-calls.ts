/** Ends an application's calls when their timeout passes, their signal aborts, or the member stops. */
import {
  CaucusError,
  type Clock,
  type ErrorCode,
  OptionProblems,
  type WriteFailure,
} from "@caucus/base";
import type { Deadlines } from "../runtime/deadlines.ts";

const TIMEOUT_MS_MAX: number = 2 ** 31 - 1;

export interface RaftCallOptions {
  /** Counts from the call. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait with the code `aborted`. It does not take back a write that was sent. */
  readonly signal?: AbortSignal | undefined;
}

export class OpenCall {
  readonly deadlineMs: number;
  /** What an error would now say about the call. A read has no outcome. */
  outcome: WriteFailure | undefined;
  progress: string = "nothing was sent";
  #error: CaucusError | undefined;
  #reject: ((error: CaucusError) => void) | undefined;

  constructor(deadlineMs: number, outcome: WriteFailure | undefined) {
    this.deadlineMs = deadlineMs;
    this.outcome = outcome;
  }

  /** Begins a step unless the call has failed, and rejects as soon as it fails. */
  step<Value>(begin: (done: (value: Value) => void) => void): Promise<Value> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      if (this.#error === undefined) begin(resolve);
      else reject(this.#error);
    });
  }

  fail(code: ErrorCode, why: string, cause?: unknown): CaucusError {
    const { outcome, progress } = this;
    this.#error ??= new CaucusError(code, `${why}; ${progress}`, { outcome, cause });
    this.#reject?.(this.#error);
    return this.#error;
  }
}

export class OpenCalls {
  readonly #clock: Clock;
  readonly #deadlines: Deadlines;
  /** Calls that share a signal share one listener, because Node.js warns of more than ten. */
  readonly #bySignal = new Map<AbortSignal | undefined, { calls: Set<OpenCall>; abort(): void }>();
  /** Undefined while the member runs. */
  #whyStopped: string | undefined;

  constructor(clock: Clock, deadlines: Deadlines) {
    this.#clock = clock;
    this.#deadlines = deadlines;
  }

  async run<Value>(
    options: RaftCallOptions,
    outcome: WriteFailure | undefined,
    work: (call: OpenCall) => Promise<Value>,
  ): Promise<Value> {
    const { signal, timeoutMs } = resolveCallOptions(options);
    const call = new OpenCall(this.#clock.monotonicMs() + timeoutMs, outcome);
    if (this.#whyStopped !== undefined) throw call.fail("unavailable", this.#whyStopped);
    if (signal?.aborted) throw call.fail("aborted", "the call was aborted", signal.reason);
    const group = this.#bySignal.get(signal) ?? {
      calls: new Set<OpenCall>(),
      abort(): void {
        for (const each of group.calls)
          each.fail("aborted", "the call was aborted", signal?.reason);
      },
    };
    group.calls.add(call);
    this.#bySignal.set(signal, group);
    signal?.addEventListener("abort", group.abort);
    const deadline = this.#deadlines.add(call.deadlineMs, () =>
      call.fail("timeout", `${timeoutMs} ms have passed`),
    );
    try {
      return await work(call);
    } finally {
      this.#deadlines.drop(deadline);
      group.calls.delete(call);
      if (group.calls.size === 0) {
        this.#bySignal.delete(signal);
        signal?.removeEventListener("abort", group.abort);
      }
    }
  }

  stop(cause?: Error): void {
    this.#whyStopped = `this member has stopped${cause === undefined ? "" : ` (${cause.message})`}`;
    for (const { calls } of this.#bySignal.values())
      for (const call of calls) call.fail("unavailable", this.#whyStopped);
  }
}

function resolveCallOptions(options: RaftCallOptions): RaftCallOptions & { timeoutMs: number } {
  const isObject = Object.prototype.toString.call(options) === "[object Object]";
  const { signal, timeoutMs = 10_000, ...others } = isObject ? options : {};
  const problems = new OptionProblems();
  if (!isObject) problems.add("the options", options, "an object such as { timeoutMs: 5000 }");
  for (const name of Object.keys(others)) problems.add("an option", name, "timeoutMs or signal");
  if (typeof timeoutMs !== "number" || !(timeoutMs >= 1 && timeoutMs <= TIMEOUT_MS_MAX))
    problems.add("timeoutMs", timeoutMs, `a number from 1 to ${TIMEOUT_MS_MAX}`);
  if (signal !== undefined && typeof signal?.addEventListener !== "function")
    problems.add("signal", signal, "an AbortSignal");
  problems.refuse();
  return { signal, timeoutMs };
}
