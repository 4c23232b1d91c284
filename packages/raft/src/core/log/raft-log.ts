/**
 * The log of one member, as its core sees it:
 *
 *     compacted ≤ applied ≤ commit ≤ last
 *     [ gone ](----------- in the store -----------][-- pending --]
 *             compactedIndex                stored            lastIndex
 *
 * `pending` entries have been appended but not yet passed to the store. `durableIndex` is the last
 * index up to which the current log is durable. Truncating the log lowers `durableIndex`, and also
 * limits how far the batches in flight can raise it.
 */
import { assert } from "@caucus/base";
import type { LogReader } from "../entry.ts";
import { type Entry, entriesBytes, entryBytes } from "../entry.ts";
import type { LogIndex, Term } from "../identity.ts";

export interface RaftLogStart {
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: Term;
  readonly lastIndex: LogIndex;
  readonly appliedIndex: LogIndex;
}

export class RaftLog {
  readonly #reader: LogReader;
  #pending: Entry[] = [];
  compactedIndex: LogIndex;
  compactedTerm: Term;
  lastIndex: LogIndex;
  lastTerm: Term;
  commitIndex: LogIndex;
  /** Index of the last entry that was handed out to be applied. */
  appliedIndex: LogIndex;
  durableIndex: LogIndex;

  constructor(reader: LogReader, start: RaftLogStart) {
    this.#reader = reader;
    this.compactedIndex = start.compactedIndex;
    this.compactedTerm = start.compactedTerm;
    this.lastIndex = start.lastIndex;
    this.durableIndex = start.lastIndex;
    this.commitIndex = start.appliedIndex;
    this.appliedIndex = start.appliedIndex;
    this.lastTerm = this.term(start.lastIndex);
  }

  /** Returns the term at `index`, which must be in [compactedIndex, lastIndex]. */
  term(index: LogIndex): Term {
    if (index === this.compactedIndex) return this.compactedTerm;
    assert(
      index > this.compactedIndex && index <= this.lastIndex,
      () =>
        `the term of entry ${index} is unknown: the log has ${this.compactedIndex}..${this.lastIndex}`,
    );
    const pendingFrom = this.pendingFrom();
    if (index >= pendingFrom) return (this.#pending[index - pendingFrom] as Entry).term;
    return this.#reader.term(index);
  }

  /** Whether the log holds an entry with this index and term (Raft §5.3, log matching). */
  matches(index: LogIndex, term: Term): boolean {
    if (index < this.compactedIndex || index > this.lastIndex) return false;
    return this.term(index) === term;
  }

  /** Whether the other log is at least as complete as this one (Raft §5.4.1). */
  isUpToDate(otherLastIndex: LogIndex, otherLastTerm: Term): boolean {
    if (otherLastTerm !== this.lastTerm) return otherLastTerm > this.lastTerm;
    return otherLastIndex >= this.lastIndex;
  }

  /**
   * Returns the largest index ≤ `index` whose term is ≤ `term`. Above the returned index, the two
   * logs can't match; up to it, they may. With this hint, finding a conflict takes one round trip
   * per term instead of one per entry.
   */
  conflictHint(index: LogIndex, term: Term): { readonly index: LogIndex; readonly term: Term } {
    let at = Math.min(index, this.lastIndex);
    while (at > this.compactedIndex && this.term(at) > term) at--;
    return { index: at, term: at < this.compactedIndex ? 0 : this.term(at) };
  }

  /**
   * Returns the entries in [from, to), but stops after the entry that reaches `bytesMax`. Returns
   * at least one entry if from < to.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    assert(
      from > this.compactedIndex && to <= this.lastIndex + 1,
      () =>
        `entries ${from}..${to} are unknown: the log has ${this.compactedIndex}..${this.lastIndex}`,
    );
    if (from >= to) return [];
    const pendingFrom = this.pendingFrom();
    const stored =
      from < pendingFrom ? this.#reader.entries(from, Math.min(to, pendingFrom), bytesMax) : [];
    const reached = from + stored.length;
    if (reached < pendingFrom || reached >= to) return stored;
    const result = stored.slice();
    let bytes = entriesBytes(stored);
    for (let index = reached; index < to && (bytes < bytesMax || result.length === 0); index++) {
      const entry = this.#pending[index - pendingFrom] as Entry;
      bytes += entryBytes(entry);
      result.push(entry);
    }
    return result;
  }

  /**
   * Appends consecutive entries. If the first index is at or below `lastIndex`, the conflicting
   * tail is truncated first. R4: committed entries are never truncated.
   */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(
      first.index > this.commitIndex,
      () =>
        `entry ${first.index} would replace a committed one (the commit index is ${this.commitIndex})`,
    );
    assert(first.index <= this.lastIndex + 1, () => `there is a gap before entry ${first.index}`);
    if (first.index <= this.lastIndex) this.#truncateFrom(first.index);
    for (const entry of entries) this.#pending.push(entry);
    const last = entries[entries.length - 1] as Entry;
    this.lastIndex = last.index;
    this.lastTerm = last.term;
  }

  /**
   * Returns the pending entries, for the store to write. From then on, they are
   * read through the reader.
   */
  takePending(): readonly Entry[] {
    const pending = this.#pending;
    this.#pending = [];
    return pending;
  }

  /**
   * Index up to which entries may be applied. R18: a committed entry may be applied before it is on
   * the local disk, because it is on a quorum of disks. A received snapshot is different: it must
   * be on the local disk before any entry is applied on top of it.
   */
  applicableIndex(): LogIndex {
    const isInstalling = this.durableIndex < this.compactedIndex;
    return isInstalling ? this.appliedIndex : this.commitIndex;
  }

  hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /**
   * Restarts the log after a received snapshot. Nothing counts as durable until the snapshot is.
   */
  restore(index: LogIndex, term: Term): void {
    this.#pending = [];
    this.compactedIndex = index;
    this.compactedTerm = term;
    this.lastIndex = index;
    this.lastTerm = term;
    this.commitIndex = index;
    this.appliedIndex = index;
    this.durableIndex = 0;
  }

  compact(index: LogIndex): void {
    assert(
      index <= this.appliedIndex,
      () => `entry ${index} can't be compacted, because it is not applied`,
    );
    if (index <= this.compactedIndex) return;
    this.compactedTerm = this.term(index);
    this.compactedIndex = index;
  }

  #truncateFrom(index: LogIndex): void {
    const pendingFrom = this.pendingFrom();
    this.#pending.length = Math.max(0, index - pendingFrom);
    this.durableIndex = Math.min(this.durableIndex, index - 1);
  }

  pendingFrom(): LogIndex {
    return this.lastIndex + 1 - this.#pending.length;
  }
}
