import type { AppliedEntry, StateMachine } from "./ports.ts";

/** The most that a long entry gets of one turn. */
const TURN_MS_MAX = 20;
const TURN_CALLS_MAX = 16;
/** A renewal takes about ten turns. Empty turns cost an idle node next to nothing. */
const SKIPPED_TURNS_MAX = 8;
/** How many times as long as an entry took to apply, the disk may be busy with its effects. */
const WRITING_PER_WORK = 2;

/**
 * R43: calls a state machine. One that works on a long entry gets as much time in a turn as all else
 * has had since the last, so that a busy node finishes the entry and an idle one answers at once.
 * One call may take longer than that. The entry then skips some turns, until all else has caught up.
 */
export class ApplyTurns<Result> {
  readonly #machine: StateMachine<Result>;
  readonly #nowMs: () => number;
  readonly #expectSlowDisk: (durationMs: number) => void;
  /** When the long entry began, and when its last turn ended. */
  #long: { readonly beganMs: number; pausedMs: number } | undefined;
  #resumeMs = 0;
  #skipsLeft = 0;
  #writingUntilMs: number = Number.NEGATIVE_INFINITY;

  constructor(
    machine: StateMachine<Result>,
    nowMs: () => number,
    expectSlowDisk: (durationMs: number) => void,
  ) {
    this.#machine = machine;
    this.#nowMs = nowMs;
    this.#expectSlowDisk = expectSlowDisk;
  }

  get isWorking(): boolean {
    return this.#machine.isWorking?.() === true;
  }

  /** Whether a long entry has begun and is not applied yet. */
  get isUnderWay(): boolean {
    return this.#long !== undefined;
  }

  /** Whether a long entry is under way, or the disk may still be busy with its effects. */
  isDelayed(nowMs: number): boolean {
    return this.isUnderWay || nowMs < this.#writingUntilMs;
  }

  apply(entries: readonly AppliedEntry[]): readonly (Result | undefined)[] {
    const long = this.#long;
    if (long === undefined) {
      const results = this.#machine.apply(entries);
      if (this.isWorking) this.#long = { beganMs: this.#nowMs(), pausedMs: this.#nowMs() };
      return results;
    }
    const nowMs = this.#nowMs();
    if (nowMs < this.#resumeMs && this.isWorking && this.#skipsLeft-- > 0) return [];
    this.#skipsLeft = SKIPPED_TURNS_MAX;
    const endMs = nowMs + Math.min(nowMs - long.pausedMs, TURN_MS_MAX);
    for (let calls = 1; ; calls++) {
      const results = this.#machine.apply(entries);
      long.pausedMs = this.#nowMs();
      this.#resumeMs = long.pausedMs + Math.min(long.pausedMs - nowMs, TURN_MS_MAX);
      if (results.length > 0) {
        const writingMs = (long.pausedMs - long.beganMs) * WRITING_PER_WORK;
        this.#expectSlowDisk(writingMs);
        this.#writingUntilMs = Math.max(this.#writingUntilMs, long.pausedMs + writingMs);
        this.#long = undefined;
        return results;
      }
      if (!this.isWorking || long.pausedMs >= endMs || calls === TURN_CALLS_MAX) return results;
    }
  }

  /** A snapshot has replaced the state. */
  installed(): void {
    this.#long = undefined;
  }
}
