import { BoundedQueue } from "@caucus/base";
import type { Entry } from "../core/entry.ts";
import type { LogIndex, Term } from "../core/identity.ts";
import type { ProposalOutcome } from "./outcome.ts";

type Done<Result> = (outcome: ProposalOutcome<Result>) => void;

interface Pending<Result> {
  readonly index: LogIndex;
  readonly term: Term;
  readonly deadlineMs: number;
  readonly done: Done<Result>;
}

/** Proposals appended by this node whose log index has not been applied yet. */
export class PendingProposals<Result> {
  readonly #max: number;
  readonly #ended: Record<ProposalOutcome["kind"], number>;
  /**
   * In the order of their indexes. Not a Map: the tables that it outgrows would keep finished requests
   * alive until the next full garbage collection.
   */
  readonly #pending: BoundedQueue<Pending<Result>>;
  #lastIndex: LogIndex = 0;
  /** No proposal has an earlier deadline, so most ticks need not look at them. */
  #earliestMs: number = Number.POSITIVE_INFINITY;

  /** `ended` holds the counters to increment, by outcome. */
  constructor(max: number, ended: Record<ProposalOutcome["kind"], number>) {
    this.#max = max;
    this.#pending = new BoundedQueue(max);
    this.#ended = ended;
  }

  get size(): number {
    return this.#pending.length;
  }

  isFull(): boolean {
    return this.#pending.length >= this.#max;
  }

  add(index: LogIndex, term: Term, deadlineMs: number, done: Done<Result>): void {
    // Earlier proposals of this node may have been truncated. Another member may still have their
    // entries, so the outcome is unknown.
    const truncated =
      index > this.#lastIndex ? [] : this.#pending.remove((each) => each.index >= index);
    this.#lastIndex = index;
    this.#earliestMs = Math.min(this.#earliestMs, deadlineMs);
    this.#pending.push({ index, term, deadlineMs, done });
    for (const pending of truncated) this.#end(pending, { kind: "unknown", why: "not-committed" });
  }

  /** Reports an applied entry to the proposal that is waiting for its index, if any. */
  applied(entry: Entry, result: Result | undefined): void {
    const pending = this.#pending.first;
    if (pending?.index !== entry.index) return;
    this.#pending.shift();
    if (pending.term === entry.term) {
      this.#end(pending, {
        kind: "applied",
        index: entry.index,
        term: entry.term,
        // Only commands are proposed, and a command always has a result.
        result: result as Result,
      });
    } else {
      this.#end(pending, { kind: "superseded" });
    }
  }

  /** Ends the proposals up to `index`, because a snapshot has replaced their entries. */
  skipped(index: LogIndex): void {
    for (const pending of this.#pending.remove((each) => each.index <= index)) {
      this.#end(pending, { kind: "unknown", why: "skipped" });
    }
  }

  expire(nowMs: number, commitIndex: LogIndex): void {
    if (nowMs < this.#earliestMs) return;
    this.#earliestMs = Number.POSITIVE_INFINITY;
    const expired = this.#pending.remove(({ deadlineMs }) => {
      if (nowMs < deadlineMs) this.#earliestMs = Math.min(this.#earliestMs, deadlineMs);
      return nowMs >= deadlineMs;
    });
    for (const pending of expired) {
      const why = pending.index <= commitIndex ? "not-applied" : "not-committed";
      this.#end(pending, { kind: "unknown", why });
    }
  }

  stop(): void {
    for (const pending of this.#pending.remove(() => true)) {
      this.#end(pending, { kind: "unknown", why: "stopped" });
    }
  }

  #end(pending: Pending<Result>, outcome: ProposalOutcome<Result>): void {
    this.#ended[outcome.kind] += 1;
    pending.done(outcome);
  }
}
