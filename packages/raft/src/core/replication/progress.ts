/**
 * What the leader knows about one member's log (Raft §5.3, nextIndex and matchIndex):
 *
 *        +--> snapshot --+      the needed entries are compacted away
 *        |               v
 *      probe <-------> replicate
 *
 * `probe` sends one append at a time until the logs are known to match, `replicate` streams
 * optimistically within the window, `snapshot` waits for a transfer. R10: match < next.
 */
import { assert } from "@caucus/base";
import type { LogIndex, MemberKey } from "../identity.ts";
import { CatchUp } from "./catch-up.ts";

export type ProgressKind = "probe" | "replicate" | "snapshot";

export interface ProgressStart {
  readonly key: MemberKey;
  readonly nextIndex: LogIndex;
  readonly nowMs: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
}

export class Progress {
  readonly key: MemberKey;
  readonly window: InflightWindow;
  readonly catchUp: CatchUp = new CatchUp();
  kind: ProgressKind = "probe";
  /** Up to this index, the member's log is known to be durable and to match the leader's. */
  matchIndex: LogIndex = 0;
  /** Index of the next entry to send. */
  nextIndex: LogIndex;
  /** Probe only: wait for a reply before sending the next append. */
  isPaused = false;
  /**
   * Whether to send an append without entries, because an earlier append or its reply may be lost.
   */
  needsCheck = false;
  /** Time before which no further check is made, in ms. */
  nextCheckMs = 0;
  /** The commit index that the last append carried. */
  sentCommit: LogIndex = 0;
  /** Up to this index, the member may commit by itself what is on its disk. */
  announcedIndex: LogIndex = 0;
  /** R53: how much of that it has reported to be on its disk, and the latest read round in which it has. */
  reportedIndex: LogIndex = 0;
  reportedRound = 0;
  /** R54: when the leader last knew that the member had committed no more than the leader. */
  coveredMs = 0;
  /**
   * When the latest reply arrived or, before the first one, when this object was
   * created. For check-quorum.
   */
  lastContactMs: number;
  /**
   * When the member last confirmed an entry or, if it had confirmed all of them, when it was next
   * sent one.
   */
  confirmedMs: number;
  /** Whether the member has replied to this leader since the leader's last late turn (R34). */
  hasAnswered = false;
  /** The latest read-index round to which the member has replied. */
  readRound = 0;

  constructor(start: ProgressStart) {
    this.key = start.key;
    this.nextIndex = start.nextIndex;
    this.lastContactMs = start.nowMs;
    this.confirmedMs = start.nowMs;
    this.window = new InflightWindow(start.inflightMessagesMax, start.inflightBytesMax);
  }

  becomeProbe(): void {
    this.#become("probe");
    this.nextIndex = this.matchIndex + 1;
  }

  becomeReplicate(): void {
    this.#become("replicate");
    this.nextIndex = this.matchIndex + 1;
  }

  becomeSnapshot(): void {
    this.#become("snapshot");
  }

  /** R23: whether entries may be sent now. */
  isReady(): boolean {
    switch (this.kind) {
      case "probe":
        return !this.isPaused;
      case "replicate":
        return !this.window.isFull();
      case "snapshot":
        return false;
    }
  }

  sent(lastIndex: LogIndex, bytes: number): void {
    if (this.kind === "probe") {
      this.isPaused = true;
      return;
    }
    this.nextIndex = lastIndex + 1;
    if (bytes > 0) this.window.add(lastIndex, bytes);
  }

  /** Up to this index, the member's disk counts for a commit. A report makes up for a lost acknowledgement. */
  storedIndex(): LogIndex {
    return Math.max(this.matchIndex, this.reportedIndex);
  }

  /** The commit index that the member has been told, or has worked out by itself. */
  knownCommit(): LogIndex {
    return Math.max(this.sentCommit, Math.min(this.announcedIndex, this.matchIndex));
  }

  /**
   * How long the leader has been waiting for the member to confirm an entry. 0 if the member has
   * confirmed all, and in the states `probe` and `snapshot`.
   */
  unconfirmedMs(nowMs: number): number {
    const waits = this.kind === "replicate" && this.matchIndex < this.nextIndex - 1;
    return waits ? nowMs - this.confirmedMs : 0;
  }

  /** Handles an accepted append. Returns whether the match index rose. */
  accepted(matchIndex: LogIndex): boolean {
    const rose = matchIndex > this.matchIndex;
    if (rose) this.matchIndex = matchIndex;
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    this.window.release(matchIndex);
    return rose;
  }

  /**
   * Handles a rejected append. `nextIndex` is the next index to try, derived from the follower's
   * hint. Returns false if a newer reply has made the rejection obsolete.
   */
  rejected(rejectedIndex: LogIndex, nextIndex: LogIndex): boolean {
    if (rejectedIndex <= this.matchIndex && this.matchIndex > 0) return false;
    if (this.kind === "replicate") {
      this.becomeProbe();
      return true;
    }
    if (this.kind === "snapshot" || rejectedIndex !== this.nextIndex - 1) return false;
    this.nextIndex = Math.max(Math.min(rejectedIndex, nextIndex), this.matchIndex + 1);
    this.isPaused = false;
    assert(this.matchIndex < this.nextIndex, "R10: match < next");
    return true;
  }

  #become(kind: ProgressKind): void {
    this.kind = kind;
    this.isPaused = false;
    this.needsCheck = false;
    this.window.clear();
  }
}

interface Inflight {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
}

/** Tracks the unanswered appends with entries to one follower, and limits their number and size. */
class InflightWindow {
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  #sent: Inflight[] = [];
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  get length(): number {
    return this.#sent.length;
  }

  isFull(): boolean {
    return this.#sent.length >= this.#messagesMax || this.#bytes >= this.#bytesMax;
  }

  add(lastIndex: LogIndex, bytes: number): void {
    assert(!this.isFull(), "the window is full");
    this.#sent.push({ lastIndex, bytes });
    this.#bytes += bytes;
  }

  /** Removes the appends that end at or below `index`, because the follower has confirmed them. */
  release(index: LogIndex): void {
    let count = 0;
    while (count < this.#sent.length && (this.#sent[count] as Inflight).lastIndex <= index) {
      this.#bytes -= (this.#sent[count] as Inflight).bytes;
      count++;
    }
    if (count > 0) this.#sent.splice(0, count);
  }

  clear(): void {
    this.#sent = [];
    this.#bytes = 0;
  }
}
