/** How other packages run their long reads on reader threads. */

/** A function that a thread can load: the export `name` of the module with this URL is an object with `run`. */
export interface Loadable {
  readonly module: string;
  readonly name: string;
}

/** The first function is a generator. It is called with the state, the input and the other functions. */
export interface JobStart {
  readonly functions: readonly Loadable[];
  readonly input: unknown;
}

/** A thread first sends `ready`, and then one of these for each step, in order. */
export type StepReply =
  | { readonly kind: "yielded" | "returned"; readonly value: unknown }
  | { readonly kind: "threw"; readonly message: string };

export interface ReaderJob {
  /**
   * Await each step before the next. `isStale`: the state was replaced since the job began, so what the job
   * has read of it may be incomplete. Rejects with CaucusError `unavailable` if the thread has ended.
   */
  step(): Promise<{ readonly reply: StepReply; readonly isStale: boolean }>;
  close(): void;
}

export interface ReaderThreads {
  /** The threads that can take a job now. */
  readonly size: number;
  /** Whether a job may call `snapshot` on its state. */
  readonly keepsSnapshots: boolean;
  /** Called when a thread dies, or can't start. */
  onFailure: ((cause: string) => void) | undefined;
  /** Starts the first thread. Resolves with whether one runs. */
  start(): Promise<boolean>;
  /** Resolves with true once jobs see all that has been applied, and with false if the disk is slow. */
  catchUp(): Promise<boolean>;
  /** Undefined if no thread runs. `check` is called before each step, which it can refuse by throwing. */
  open(start: JobStart, check: () => void): ReaderJob | undefined;
}
