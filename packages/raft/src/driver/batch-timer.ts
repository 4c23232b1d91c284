import type { LogIndex } from "../core/identity.ts";

/** What an entry has waited for on this member, in ms. The stages follow each other. */
export interface EntryStages {
  /** How long ago it was handed to the local disk, which is when the first stage began. */
  readonly ageMs: number;
  /** Until it was durable here, or committed without this disk. */
  readonly diskMs: number;
  /** Until this member knew that it is committed. */
  readonly quorumMs: number;
  readonly applyMs: number;
}

/** A time that has not come yet is infinite. */
interface TimedBatch {
  readonly sequence: number;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly writtenMs: number;
  persistedMs: number;
  committedMs: number;
  appliedMs: number;
}

const NOT_YET = Number.POSITIVE_INFINITY;

/** Maximum number of batches that are timed at once. Further batches are not timed. */
const OPEN_MAX = 4_096;

/** Applied batches are kept only so that their requests, once answered, can ask about them. */
const APPLIED_MAX = 256;

/** Times the way from the local disk to the state. Keeps one record per batch, not per entry. */
export class BatchTimer {
  readonly #observe: (latencyMs: number) => void;
  readonly #open: TimedBatch[] = [];
  readonly #applied: TimedBatch[] = [];
  #followedMs: number = Number.NEGATIVE_INFINITY;

  /** `observe` is told how long each batch of a leader took to be committed. */
  constructor(observe: (latencyMs: number) => void) {
    this.#observe = observe;
  }

  written(sequence: number, firstIndex: LogIndex, lastIndex: LogIndex, nowMs: number): void {
    // A new leader may replace the end of the log.
    while ((this.#open.at(-1)?.lastIndex ?? 0) >= firstIndex) this.#open.pop();
    if (this.#open.length >= OPEN_MAX) return;
    this.#open.push({
      sequence,
      firstIndex,
      lastIndex,
      writtenMs: nowMs,
      persistedMs: NOT_YET,
      committedMs: NOT_YET,
      appliedMs: NOT_YET,
    });
  }

  persisted(sequence: number, nowMs: number): void {
    const batch = this.#open.findLast((open) => open.sequence === sequence);
    if (batch !== undefined) batch.persistedMs = nowMs;
  }

  /** Call this in every turn, with the time at which the turn began. */
  committed(commitIndex: LogIndex, isLeader: boolean, nowMs: number): void {
    if (!isLeader) this.#followedMs = nowMs;
    for (const batch of this.#open) {
      if (batch.lastIndex > commitIndex) break;
      if (batch.committedMs !== NOT_YET) continue;
      batch.committedMs = nowMs;
      if (batch.writtenMs > this.#followedMs) this.#observe(nowMs - batch.writtenMs);
    }
  }

  applied(index: LogIndex, nowMs: number): void {
    for (let batch = this.#open[0]; batch && batch.lastIndex <= index; batch = this.#open[0]) {
      batch.appliedMs = nowMs;
      this.#open.shift();
      if (this.#applied.push(batch) > APPLIED_MAX) this.#applied.shift();
    }
  }

  /**
   * The stages of the entry at `index`. Without an index, those of the oldest entry that was written
   * within `ageMsMax` and still waits. Undefined if no such entry is known.
   */
  stages(index: LogIndex | undefined, ageMsMax: number, nowMs: number): EntryStages | undefined {
    const isMeant = ({ firstIndex, lastIndex, writtenMs }: TimedBatch): boolean =>
      index === undefined
        ? nowMs - writtenMs <= ageMsMax
        : firstIndex <= index && index <= lastIndex;
    const batch = [...this.#open, ...(index === undefined ? [] : this.#applied)].find(isMeant);
    if (batch === undefined) return undefined;
    const appliedMs = Math.min(batch.appliedMs, nowMs);
    const committedMs = Math.min(batch.committedMs, appliedMs);
    const persistedMs = Math.min(batch.persistedMs, committedMs);
    return {
      ageMs: nowMs - batch.writtenMs,
      diskMs: persistedMs - batch.writtenMs,
      quorumMs: committedMs - persistedMs,
      applyMs: appliedMs - committedMs,
    };
  }
}
