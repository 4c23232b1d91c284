/** N220: runs the steps of a long read on a reader thread, or else in turns of the event loop. */
import { CaucusError, type Scheduler } from "@caucus/base";
import {
  completeRevision,
  deletionIn,
  type KeyRange,
  openDeletion,
  type StateReader,
} from "@caucus/kv";
import type { Loadable, ReaderJob, ReaderThreads } from "@caucus/storage";

/**
 * A read in steps, between which the state may change. Its input and results are copied between threads,
 * so they are plain data. It must be the export `name` of `module`, which should import little.
 */
export interface ReadTask<Input, Result> extends Loadable {
  readonly run: (state: StateReader, input: Input) => Generator<undefined, Result>;
}

export interface ReadScope {
  /** What the steps read on the main thread. */
  readonly state: StateReader;
  /** The newest revision that the task reads. The state must have it. */
  readonly revision: number;
  /** The keys that the task reads. Default: any. */
  readonly range?: KeyRange | undefined;
  /** Called before each step. It throws if the read is no longer wanted, or the store may be closed. */
  readonly check: () => void;
  /** Awaited after each step but the last. */
  readonly pause?: () => Promise<void>;
}

/** A read that ends within so many steps, of about a millisecond each, is not worth a thread. */
const STEPS_IN_PLACE = 8;
const STEP_KEYS = 500;
/** Starting a thread takes several times as long as reading these, and most ranges are then in memory. */
const KEYS_IN_PLACE = 10_000;

export class Readers {
  /** Undefined for storage in memory. */
  readonly threads: ReaderThreads | undefined;
  readonly #slices: Pick<Scheduler, "call">;
  /** The database is known to have all of this revision. */
  #storedRevision = 0;
  #keysInPlace = 0;

  constructor(slices: Pick<Scheduler, "call">, threads?: ReaderThreads) {
    this.#slices = slices;
    this.threads = threads;
  }

  /**
   * Whether a thread runs. If none does, the caller reads about so many `keys` by itself. Once that has added up, a
   * thread is started.
   */
  wake(keys: number = KEYS_IN_PLACE): boolean {
    if (this.threads?.size !== 0) return this.threads !== undefined;
    this.#keysInPlace += keys;
    if (this.#keysInPlace < KEYS_IN_PLACE) return false;
    this.#keysInPlace = 0;
    void this.threads.start();
    return false;
  }

  /** Begins in place, and begins anew on a thread once the read has proved long. */
  async run<Input, Result>(
    task: ReadTask<Input, Result>,
    input: Input,
    scope: ReadScope,
  ): Promise<Result> {
    const steps = task.run(scope.state, input);
    for (let taken = 1, moveAt = STEPS_IN_PLACE; ; taken++) {
      const step = await this.#slices.call("long", () => {
        scope.check();
        return steps.next();
      });
      if (step.done === true) return step.value;
      if (taken >= moveAt && this.wake(STEP_KEYS)) {
        const moved = await this.onThread<Result>([task], input, scope);
        if (moved !== undefined) return moved.result;
        moveAt = 4 * taken;
      }
      if (scope.pause !== undefined) await scope.pause();
    }
  }

  /**
   * Resolves with undefined if the caller must read by itself: the disk is slow, the state was replaced,
   * a deletion is in the way, or the task has thrown. So only the main thread makes errors, and a view can still serve its revision.
   * @throws CaucusError `unavailable` if the thread dies
   */
  async onThread<Result>(
    functions: readonly Loadable[],
    input: unknown,
    { check, pause, range, revision, state }: ReadScope,
  ): Promise<{ readonly result: Result } | undefined> {
    // N350: a thread has no guard.
    const deletion = range === undefined ? openDeletion(state) : deletionIn(state, range);
    if (deletion !== undefined && deletion.revision <= revision) return undefined;
    if (revision > this.#storedRevision) {
      check();
      const applied = completeRevision(state);
      if (!(await this.threads?.catchUp())) return undefined;
      this.#storedRevision = Math.max(this.#storedRevision, applied);
    }
    const job = this.open(functions, input, check);
    if (job === undefined) return undefined;
    try {
      for (;;) {
        const { isStale, reply } = await job.step();
        if (isStale || reply.kind === "threw") return undefined;
        if (reply.kind === "returned") return { result: reply.value as Result };
        await pause?.();
      }
    } finally {
      job.close();
    }
  }

  open(all: readonly Loadable[], input: unknown, check: () => void): ReaderJob | undefined {
    const functions = all.map(({ module, name }) => ({ module, name }));
    return this.threads?.open({ functions, input }, check);
  }
}

/** For the `check` of work that ends only with the node. */
export function refuseIfStopping(signal: AbortSignal): void {
  if (signal.aborted) throw new CaucusError("unavailable", "it is stopping");
}

/** Takes all steps at once, where nothing else waits for the event loop. */
export function runInPlace<Input, Result>(
  task: ReadTask<Input, Result>,
  state: StateReader,
  input: Input,
): Result {
  for (const steps = task.run(state, input); ; ) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
