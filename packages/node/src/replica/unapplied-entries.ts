import { DecodeError } from "@caucus/base";
import {
  decodeCommand,
  openEnvelope,
  type PointReader,
  readAppliedPosition,
  type Subjects,
  subjectsOfCommand,
} from "@caucus/kv";
import type { Entry, LogIndex, RaftDriver, ReadOutcome, Term } from "@caucus/raft";

/** How much of the log one step scans. */
const STEP_BYTES: number = 64 * 1024;
/** The scan stops at so many subjects. Calls then wait until the entries are applied. */
const SUBJECTS_MAX = 250_000;

/** The published declarations of the driver lack its internal method, so `Pick` can't name it. */
interface Driver extends Pick<RaftDriver, "read"> {
  view(): { readonly term: Term };
  boundedEntries(from: LogIndex, bytesMax: number): readonly Entry[];
}

/**
 * N205: knows what the entries that are committed, but not applied yet, may change. A call that none
 * of them concerns need not wait for a long entry. The log is scanned only when a call finds the
 * state behind, so a member that keeps up pays nothing. On the leader, announced entries count too, because
 * a follower may have committed them.
 */
export class UnappliedEntries {
  readonly #state: PointReader;
  readonly #driver: Driver;
  /** Those of the entries above `#appliedIndex`, up to `#scannedIndex`. */
  readonly #subjects = new Set<string>();
  #appliedIndex: LogIndex = 0;
  #scannedIndex: LogIndex = 0;
  /** In a later term, other entries may have replaced the announced ones. */
  #scannedTerm: Term = 0;
  /** Each also waits in the driver, whose limit on reads bounds them. */
  readonly #waiting = new Set<{ readonly index: LogIndex; readonly done: () => void }>();

  constructor(state: PointReader, driver: Driver) {
    this.#state = state;
    this.#driver = driver;
  }

  /** Like a linearizable read, but ready as soon as the entries up to its index are scanned. */
  read(deadlineMs: number, done: (outcome: ReadOutcome) => void): void {
    const confirmed = (outcome: ReadOutcome): void => {
      if (outcome.kind !== "ready" || this.#scanTo(outcome.index)) {
        done(outcome);
        return;
      }
      const waiting = { index: outcome.index, done: () => done(outcome) };
      this.#waiting.add(waiting);
      this.#driver.read(deadlineMs, (applied) => {
        if (this.#waiting.delete(waiting)) done(applied);
      });
    };
    this.#driver.read(deadlineMs, confirmed, "confirmed");
  }

  /** Whether `mayChange` can tell anything about this index yet. */
  reaches(index: LogIndex): boolean {
    return this.#scanTo(index);
  }

  /** False only if the state says of these subjects what it will say once `index` is applied. */
  mayChange(index: LogIndex, subjectsOf: (state: PointReader) => Subjects): boolean {
    if (!this.#scanTo(index)) return true;
    if (index <= this.#appliedIndex) return false;
    return subjectsOf(this.#state)?.some((subject) => this.#subjects.has(subject)) ?? true;
  }

  tick(): void {
    for (const waiting of this.#waiting) {
      if (!this.#scanTo(waiting.index)) return;
      this.#waiting.delete(waiting);
      waiting.done();
    }
  }

  /** Takes one step at most. Returns whether the scan has reached the index. */
  #scanTo(index: LogIndex): boolean {
    const applied = readAppliedPosition(this.#state).index;
    const isVoid = this.#scannedIndex > applied && this.#driver.view().term !== this.#scannedTerm;
    if (applied !== this.#appliedIndex || isVoid) {
      // The subjects of a command depend on the state, so the scan begins anew.
      this.#appliedIndex = applied;
      this.#scannedIndex = applied;
      this.#subjects.clear();
    }
    if (this.#scannedIndex < index && this.#subjects.size < SUBJECTS_MAX) this.#step();
    return this.#scannedIndex >= index;
  }

  #step(): void {
    this.#scannedTerm = this.#driver.view().term;
    try {
      for (const entry of this.#driver.boundedEntries(this.#scannedIndex + 1, STEP_BYTES)) {
        if (entry.kind === "command") {
          const { command } = decodeCommand(openEnvelope(entry.data).command);
          for (const each of subjectsOfCommand(this.#state, command)) this.#subjects.add(each);
        }
        this.#scannedIndex = entry.index;
      }
    } catch (thrown) {
      // Only applying can tell what an unreadable entry does, so the scan stays before it.
      if (!(thrown instanceof DecodeError)) throw thrown;
    }
  }
}
