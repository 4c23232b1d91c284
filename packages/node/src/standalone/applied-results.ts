const RESULTS_MAX = 65_536;

export interface ResultWait {
  /** The applied index when the write was sent. Its entry comes later. */
  readonly after: number;
  /** Set once the leader has named the entry. */
  entry?: { readonly index: number; done(): void };
}

/**
 * The results of this member's own `apply`. A follower may apply its command before the leader's reply
 * says which entry that was, so it keeps all results since the oldest write that still waits.
 */
export class AppliedResults<Result> {
  readonly #results = new Map<number, { readonly result: Result }>();
  readonly #waits = new Set<ResultWait>();
  #appliedIndex: number;

  constructor(appliedIndex: number) {
    this.#appliedIndex = appliedIndex;
  }

  open(): ResultWait {
    const wait = { after: this.#appliedIndex };
    this.#waits.add(wait);
    return wait;
  }

  /** `done` gets nothing if the entry is no command, a snapshot has replaced it, or it is too far back. */
  find(wait: ResultWait, index: number, done: (found?: { readonly result: Result }) => void): void {
    wait.entry = { index, done: () => done(this.#results.get(index)) };
    if (index <= this.#appliedIndex) wait.entry.done();
  }

  close(wait: ResultWait): void {
    this.#waits.delete(wait);
    if (this.#waits.size === 0) this.#results.clear();
  }

  record(index: number, result: Result): void {
    if (this.#waits.size > 0) this.#results.set(index, { result });
  }

  advance(appliedIndex: number): void {
    this.#appliedIndex = appliedIndex;
    for (const { entry } of this.#waits) if (entry && entry.index <= appliedIndex) entry.done();
    const [oldest] = this.#waits;
    for (const index of this.#results.keys()) {
      if (index > (oldest?.after ?? 0) && this.#results.size <= RESULTS_MAX) break;
      this.#results.delete(index);
    }
  }
}
