import type { LogIndex } from "../identity.ts";

interface Mark {
  index: LogIndex;
  readonly atMs: number;
}

/**
 * Tells how far a leader had committed a fixed time ago. Commits that are close together share the time of the
 * first, which keeps the list short, and errs towards calling a follower late.
 */
export class RecentCommits {
  readonly #ageMs: number;
  readonly #precisionMs: number;
  /** Oldest first. */
  readonly #marks: Mark[] = [];
  #overdueIndex: LogIndex;

  /** Nobody knows when the entries up to `inheritedIndex` were committed, so they count as old. */
  constructor(inheritedIndex: LogIndex, ageMs: number, precisionMs: number) {
    this.#overdueIndex = inheritedIndex;
    this.#ageMs = ageMs;
    this.#precisionMs = precisionMs;
  }

  add(index: LogIndex, nowMs: number): void {
    this.overdueIndex(nowMs);
    const last = this.#marks.at(-1);
    if (last !== undefined && nowMs - last.atMs < this.#precisionMs) last.index = index;
    else this.#marks.push({ index, atMs: nowMs });
  }

  /** Every entry that was committed `ageMs` ago is at or below this index. */
  overdueIndex(nowMs: number): LogIndex {
    while (nowMs - (this.#marks[0]?.atMs ?? Number.POSITIVE_INFINITY) >= this.#ageMs)
      this.#overdueIndex = (this.#marks.shift() as Mark).index;
    return this.#overdueIndex;
  }
}
