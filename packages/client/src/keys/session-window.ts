import { CaucusError } from "@caucus/base";
import { abortError, Scope } from "../requests/scope.ts";

/**
 * Numbers the writes of a session. The cluster keeps only so many answers, so a write waits while its
 * number would be too far ahead of the lowest unanswered one.
 */
export class SessionWindow {
  readonly #size: number;
  /** In ascending order. */
  readonly #unanswered = new Set<number>();
  /** In order of arrival. Each waits only until its deadline. */
  readonly #waiting = new Set<(sequence: number) => void>();
  #next = 1;

  constructor(size: number) {
    this.#size = size;
  }

  get lowest(): number {
    const [lowest = this.#next] = this.#unanswered;
    return lowest;
  }

  /** @throws CaucusError `overloaded` at the deadline, or that of the signal */
  take(deadlineMs: number, signal: AbortSignal): Promise<number> {
    return new Promise((resolve, reject) => {
      const scope = new Scope(signal);
      scope.signal.throwIfAborted();
      const begin = (sequence: number): void => {
        scope.detach();
        resolve(sequence);
      };
      scope.signal.addEventListener("abort", () => {
        this.#waiting.delete(begin);
        reject(abortError(scope.signal));
      });
      this.#waiting.add(begin);
      const limit = `a session has at most ${this.#size} writes under way`;
      scope.endAt(deadlineMs, () => CaucusError.overloaded(limit));
      this.#admit();
    });
  }

  /** The write has its answer, or will never be sent again. */
  giveBack(sequence: number): void {
    this.#unanswered.delete(sequence);
    this.#admit();
  }

  #admit(): void {
    for (const begin of this.#waiting) {
      if (this.#next >= this.lowest + this.#size) return;
      this.#waiting.delete(begin);
      this.#unanswered.add(this.#next);
      begin(this.#next++);
    }
  }
}
