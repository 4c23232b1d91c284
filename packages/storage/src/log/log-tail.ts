import { assert } from "@caucus/base";
import type { HardState, LogBatch, LogIndex, LogState, SnapshotMeta, Term } from "@caucus/raft";
import type { LogPosition } from "../fence/fence.ts";
import type { LogWrite } from "../storage-write.ts";
import { TermRuns } from "./term-runs.ts";

/**
 * Tracks the bounds, terms and hard state that a log will have once all pending writes are done.
 * Turns each LogBatch into a LogWrite, and asserts that the batch follows the rules of LogStore.
 * RocksDB and memory storage share this class, which does no I/O.
 */
export class LogTail {
  readonly #terms: TermRuns;
  #hardState: HardState;

  /**
   * Starts with an empty log after `compacted`. To open an existing log, call
   * `recover` for each entry.
   */
  constructor(compacted: LogPosition, hardState: HardState) {
    this.#terms = new TermRuns(compacted);
    this.#hardState = hardState;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get compacted(): LogPosition {
    return this.#terms.compacted;
  }

  get last(): LogPosition {
    return this.#terms.last;
  }

  get state(): LogState {
    const { index: compactedIndex, term: compactedTerm } = this.compacted;
    return {
      hardState: this.#hardState,
      compactedIndex,
      compactedTerm,
      lastIndex: this.last.index,
    };
  }

  recover(index: LogIndex, term: Term): void {
    this.#terms.append(index, term);
  }

  /** Returns the term of an entry, or of the last compacted one; undefined for any other index. */
  termAt(index: LogIndex): Term | undefined {
    return this.#terms.termAt(index);
  }

  /**
   * Turns a batch into a write. The caller must have checked that the
   * `generation` to install is sealed.
   */
  write(batch: LogBatch, generation: number | undefined): LogWrite {
    const before = this.last;
    const firstEntry = batch.entries[0]?.index;
    let keep: LogPosition | undefined;
    if (batch.install !== undefined) keep = this.#install(batch.install.meta);
    if (firstEntry !== undefined && firstEntry <= this.last.index) {
      const truncated = this.#truncate(firstEntry);
      if (keep === undefined || truncated.index < keep.index) keep = truncated;
    }
    const kept = this.last.index;
    for (const entry of batch.entries) this.#terms.append(entry.index, entry.term);
    const hardState = batch.hardState ?? this.#hardState;
    const previous = this.#hardState;
    assert(
      hardState.term >= previous.term,
      `the term must not fall from ${previous.term} to ${hardState.term}`,
    );
    this.#hardState = hardState;
    const last = this.last;
    return {
      kind: "log",
      hardState,
      entries: batch.entries,
      dropFrom: Math.min(kept, before.index) + 1,
      dropTo: before.index + 1,
      compacted: this.compacted,
      install:
        batch.install === undefined || generation === undefined
          ? undefined
          : { meta: batch.install.meta, generation },
      fence: {
        keep,
        tip: {
          term: hardState.term,
          vote: hardState.vote,
          lastIndex: last.index,
          lastTerm: last.term,
        },
        hardStateChanged: hardState.term !== previous.term || hardState.vote !== previous.vote,
      },
    };
  }

  /** Returns false if the log is already compacted up to `index`. */
  compact(index: LogIndex, term: Term): boolean {
    if (index <= this.compacted.index) return false;
    const held = this.termAt(index);
    assert(
      held === term,
      `entry ${index} can't be compacted with term ${term}, because its term is ${held}`,
    );
    this.#terms.compactTo(index);
    return true;
  }

  #truncate(from: LogIndex): LogPosition {
    const compacted = this.compacted.index;
    assert(
      from > compacted,
      `entry ${from} can't be replaced, because the log is compacted up to ${compacted}`,
    );
    this.#terms.truncateAfter(from - 1);
    return this.last;
  }

  /**
   * Restarts the log after a snapshot. Returns the last position that the old and the new log
   * share. If the old log has the snapshot's last entry, this is the position of that entry. If
   * not, it is the old compacted position. Returns undefined if the snapshot is beyond the end of
   * the old log.
   */
  #install(meta: SnapshotMeta): LogPosition | undefined {
    const { compacted, last } = this;
    assert(
      meta.index > compacted.index,
      `a snapshot up to ${meta.index} can't be installed, because the log is compacted up to ${compacted.index}`,
    );
    const matches = this.termAt(meta.index) === meta.term;
    this.#terms.reset({ index: meta.index, term: meta.term });
    if (meta.index > last.index) return undefined;
    return matches ? { index: meta.index, term: meta.term } : compacted;
  }
}
