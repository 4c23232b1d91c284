import type { OpenWatch, WatchWriter } from "./watch-writer.ts";

/** Further requests that wait at the same time share these answers. */
const ANSWERS_MAX = 100;
/** A round begins by asking so many watches, and asks another for each that is done. All at once would stall the node. */
const FIRST_ASKED_MAX = 1_000;

/** The watches are asked to say when they have reached the revision that was the latest at its begin. */
interface Round {
  readonly answers: number;
  readonly revision: number;
  readonly missing: Set<OpenWatch>;
  readonly unasked: Iterator<OpenWatch, undefined>;
  /** Set if later events wait for the answer. */
  readonly heldBack: (() => void)[] | undefined;
}

export interface ProgressParts {
  readonly writer: WatchWriter;
  readonly watches: ReadonlyMap<bigint, OpenWatch>;
  latest(): number;
  answer(revision: number): void;
}

/**
 * E4: answers the requests for progress of one stream. Clients resume all their watches after the
 * answer, so it must be the very revision up to which these have been told everything. If one has run
 * ahead while another caught up, a second round holds it back.
 */
export class Progress {
  readonly #parts: ProgressParts;
  #round: Round | undefined;
  /** Requests that wait for the next round. */
  #asked = 0;
  /** The highest revision that any watch has been told of. */
  #highest = 0;

  constructor(parts: ProgressParts) {
    this.#parts = parts;
  }

  ask(): void {
    this.#asked++;
    if (this.#round === undefined) this.#begin(undefined);
  }

  added(watch: OpenWatch): void {
    const round = this.#round;
    // It may need long to catch up, and must not keep the others waiting meanwhile.
    if (round?.heldBack !== undefined) this.#begin(undefined);
    else if (round?.missing.add(watch) !== undefined) watch.stream?.watch.mark();
  }

  /** Call this when a watch ends. Returns whether a round was waiting for it. */
  strike(watch: OpenWatch): boolean {
    if (this.#round?.missing.delete(watch) !== true) return false;
    this.#askNext();
    this.#answerSoon();
    return true;
  }

  /** The last revision whose events need not wait for an answer. */
  get lastUnheld(): number {
    return this.#round?.heldBack === undefined ? Number.POSITIVE_INFINITY : this.#round.revision;
  }

  /** Whether events of this revision must wait for an answer. If so, `resume` is called after it. */
  holdsBack(watch: OpenWatch, revision: number, resume: () => void): boolean {
    if (revision <= this.lastUnheld) return false;
    this.#round?.heldBack?.push(resume);
    this.strike(watch);
    return true;
  }

  told(watch: OpenWatch, revision: number): void {
    watch.told = revision;
    this.#highest = Math.max(this.#highest, revision);
  }

  /** Returns false if the mark is part of a round, and not for the client. */
  marked(watch: OpenWatch, revision: number): boolean {
    const round = this.#round;
    watch.told = revision;
    if (round === undefined || revision < round.revision) return true;
    return !this.strike(watch) && round.heldBack === undefined;
  }

  close(): void {
    this.#round = undefined;
  }

  #begin(heldBack: Round["heldBack"]): void {
    const before = this.#round;
    const answers = Math.min((before?.answers ?? 0) + this.#asked, ANSWERS_MAX);
    const missing = new Set(this.#parts.watches.values());
    this.#asked = 0;
    const revision = this.#parts.latest();
    this.#round = { answers, revision, missing, unasked: missing.values(), heldBack };
    for (const resume of before?.heldBack ?? []) resume();
    for (let left = Math.min(missing.size, FIRST_ASKED_MAX); left > 0; left--) this.#askNext();
    this.#answerSoon();
  }

  #askNext(): void {
    this.#round?.unasked.next().value?.stream?.watch.mark();
  }

  /** Not at once: a watch that is being told a mark would forget that it is asked for the next. */
  #answerSoon(): void {
    if (this.#round?.missing.size === 0) queueMicrotask(() => this.#answer());
  }

  #answer(): void {
    const round = this.#round;
    if (round === undefined || round.missing.size > 0) return;
    if (this.#parts.writer.defers(() => this.#answerSoon())) return;
    const revision = round.heldBack === undefined ? this.#least() : round.revision;
    if (revision < this.#floor() && round.heldBack === undefined) {
      // N355: the events of the others must not wait for a deletion.
      const watches = [...this.#parts.watches.values()];
      this.#begin(watches.some(({ stream }) => stream?.watch.awaitsDeletion()) ? undefined : []);
      return;
    }
    for (let count = 0; count < round.answers; count++) this.#parts.answer(revision);
    this.#round = undefined;
    for (const resume of round.heldBack ?? []) resume();
    if (this.#asked > 0) this.#begin(undefined);
  }

  /** A client that resumed after an earlier revision would get events again, or those from before its start. */
  #floor(): number {
    let floor = this.#highest;
    for (const { stream } of this.#parts.watches.values())
      floor = Math.max(floor, stream?.watch.position ?? 0);
    return floor;
  }

  #least(): number {
    let least = this.#parts.latest();
    for (const { told } of this.#parts.watches.values()) least = Math.min(least, told);
    return least;
  }
}
