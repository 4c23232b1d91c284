import type { LogIndex } from "../identity.ts";

/**
 * R44: decides when followers are told of a commit by a message of its own. The next append tells them
 * for nothing, so the leader waits for one while writes follow each other closely.
 */
export class CommitNotice {
  readonly #lingerMs: number;
  /** Somebody waits on another member until that has applied this index. */
  #awaitedIndex: LogIndex;
  #committedMs: number = Number.NEGATIVE_INFINITY;
  /** Whether the latest batch came so soon after a commit that it could carry it. */
  #isBusy: boolean = false;

  constructor(lingerMs: number, termStart: LogIndex) {
    this.#lingerMs = lingerMs;
    this.#awaitedIndex = termStart;
  }

  batchBegan(nowMs: number): void {
    this.#isBusy = nowMs < this.#committedMs + this.#lingerMs;
  }

  committed(nowMs: number): void {
    this.#committedMs = nowMs;
  }

  /** Commits up to `index` are then told at once. */
  hasten(index: LogIndex): void {
    this.#awaitedIndex = Math.max(this.#awaitedIndex, index);
  }

  /** When to tell the latest commit to a follower that was last told `sentCommit`. */
  dueMs(sentCommit: LogIndex): number {
    const mayLinger = this.#isBusy && sentCommit >= this.#awaitedIndex;
    return mayLinger ? this.#committedMs + this.#lingerMs : Number.NEGATIVE_INFINITY;
  }
}
