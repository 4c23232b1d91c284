import type { LogIndex } from "../core/identity.ts";
import type { ReadOutcome } from "./outcome.ts";

interface Reader {
  readonly deadlineMs: number;
  /** If false, it does not wait until the read index is applied. */
  readonly needsState: boolean;
  readonly done: (outcome: ReadOutcome) => void;
}

interface Round {
  readonly readers: Reader[];
  /** The read index that the leader has confirmed; undefined until it replies. */
  index: LogIndex | undefined;
}

/** The methods of the core that PendingReads needs. */
export interface ReadRounds {
  readIndex(number: number): boolean;
  cancelRead(number: number): void;
}

/** Linearizable reads of this node. Those that arrive between two turns share one round. */
export class PendingReads {
  readonly #max: number;
  readonly #ended: Record<ReadOutcome["kind"], number>;
  #readers = 0;
  #nextNumber = 1;
  #arrived: Reader[] = [];
  readonly #rounds = new Map<number, Round>();

  /** `ended` holds the counters to increment, by outcome. */
  constructor(max: number, ended: Record<ReadOutcome["kind"], number>) {
    this.#max = max;
    this.#ended = ended;
  }

  get size(): number {
    return this.#readers;
  }

  isFull(): boolean {
    return this.#readers >= this.#max;
  }

  add(reader: Reader): void {
    this.#readers++;
    this.#arrived.push(reader);
  }

  /** Whether reads have arrived, and no earlier round is still waiting for the leader. */
  isRoundDue(): boolean {
    if (this.#arrived.length === 0) return false;
    for (const { index } of this.#rounds.values()) if (index === undefined) return false;
    return true;
  }

  /**
   * Starts a round for the reads that have arrived. If the core has too many pending requests, the
   * reads wait for the next turn.
   */
  begin(rounds: ReadRounds): void {
    if (this.#arrived.length === 0 || !rounds.readIndex(this.#nextNumber)) return;
    this.#rounds.set(this.#nextNumber++, { readers: this.#arrived, index: undefined });
    this.#arrived = [];
  }

  confirmed(number: number, index: LogIndex): void {
    const round = this.#rounds.get(number);
    if (round === undefined) return;
    round.index = index;
    const early = round.readers.filter(({ needsState }) => !needsState);
    if (early.length === 0) return;
    const readers = round.readers.filter(({ needsState }) => needsState);
    this.#rounds.set(number, { readers, index });
    this.#finish(early, { kind: "ready", index });
  }

  /** Completes the reads of every confirmed round whose index the state machine has applied. */
  answer(appliedIndex: LogIndex): void {
    for (const [number, { index, readers }] of this.#rounds) {
      if (index === undefined || index > appliedIndex) continue;
      this.#rounds.delete(number);
      // Emptied, because old tables of the Map keep a round alive until a full garbage collection.
      this.#finish(readers.splice(0), { kind: "ready", index });
    }
  }

  expire(nowMs: number, hasLeader: boolean, rounds: ReadRounds): void {
    const unconfirmed: ReadOutcome = hasLeader
      ? { kind: "timeout", isConfirmed: false }
      : { kind: "no-leader" };
    this.#arrived = this.#expireOf(this.#arrived, nowMs, unconfirmed);
    for (const [number, round] of this.#rounds) {
      const isConfirmed = round.index !== undefined;
      const outcome = isConfirmed ? ({ kind: "timeout", isConfirmed } as const) : unconfirmed;
      const left = this.#expireOf(round.readers, nowMs, outcome);
      if (left.length === 0) {
        this.#rounds.delete(number);
        rounds.cancelRead(number);
      } else if (left.length < round.readers.length) {
        this.#rounds.set(number, { readers: left, index: round.index });
      }
    }
  }

  stop(): void {
    const open = [...this.#rounds.values()].flatMap((round) => round.readers);
    this.#rounds.clear();
    const arrived = this.#arrived;
    this.#arrived = [];
    this.#finish([...open, ...arrived], { kind: "stopped" });
  }

  #expireOf(readers: Reader[], nowMs: number, outcome: ReadOutcome): Reader[] {
    if (!readers.some((reader) => nowMs >= reader.deadlineMs)) return readers;
    const left = readers.filter((reader) => nowMs < reader.deadlineMs);
    this.#finish(
      readers.filter((reader) => nowMs >= reader.deadlineMs),
      outcome,
    );
    return left;
  }

  #finish(readers: readonly Reader[], outcome: ReadOutcome): void {
    this.#readers -= readers.length;
    this.#ended[outcome.kind] += readers.length;
    for (const reader of readers) reader.done(outcome);
  }
}
