/**
 * The leader's side of ReadIndex (Raft §8, thesis §6.4). Each read records a bound of the commit index at its
 * arrival and joins the next round. A round is confirmed once a quorum has replied to a heartbeat
 * or append that was sent after the round began. Reads that arrive in the same turn share a round.
 */
import type { LogIndex } from "../identity.ts";
import type { ReadContext } from "../message.ts";

export interface WaitingRead {
  readonly context: ReadContext;
  /** R52: no member had committed more when the read arrived. This index itself may never be committed. */
  readonly bound: LogIndex;
  readonly round: number;
}

export class LeaderReads {
  readonly #readsMax: number;
  /** Reads that arrived before the leader had committed an entry of its own term. */
  #early: ReadContext[] = [];
  /** Reads whose round is not confirmed yet, in the order of their rounds. */
  #waiting: WaitingRead[] = [];
  /** The latest round. Appends and heartbeats carry its number. */
  round = 0;

  constructor(readsMax: number) {
    this.#readsMax = readsMax;
  }

  /** Queues a read. If too many are waiting, drops it: the requesting node will retry. */
  add(context: ReadContext, bound: LogIndex, hasCommittedInTerm: boolean): void {
    if (this.#early.length + this.#waiting.length >= this.#readsMax) return;
    if (hasCommittedInTerm) {
      this.#waiting.push({ context, bound, round: this.round + 1 });
    } else {
      this.#early.push(context);
    }
  }

  /**
   * Lets the early reads join the next round. Call this once the leader has
   * committed an entry of its term. Nothing was announced before, so the commit index is their bound.
   */
  releaseEarly(commitIndex: LogIndex): void {
    for (const context of this.#early) {
      this.#waiting.push({ context, bound: commitIndex, round: this.round + 1 });
    }
    this.#early = [];
  }

  /**
   * Begins the next round if any read is waiting for it. Returns whether heartbeats must be sent.
   */
  beginRound(): boolean {
    if (!this.needsRound()) return false;
    this.round++;
    return true;
  }

  /**
   * Removes and returns the reads up to `round`, as far as they are covered. Call this once a quorum has
   * replied in that round.
   */
  confirm(round: number, isCovered: (read: WaitingRead) => boolean): readonly WaitingRead[] {
    let count = 0;
    for (const read of this.#waiting) {
      if (read.round > round || !isCovered(read)) break;
      count++;
    }
    return this.#waiting.splice(0, count);
  }

  /** Whether reads have arrived since the latest round began. */
  needsRound(): boolean {
    return (this.#waiting.at(-1)?.round ?? 0) > this.round;
  }

  hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }
}
