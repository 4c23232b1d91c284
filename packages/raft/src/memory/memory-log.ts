import { assert } from "@caucus/base";
import type { LogReader } from "../core/entry.ts";
import { type Entry, entryBytes, type HardState } from "../core/entry.ts";
import type { LogIndex, Term } from "../core/identity.ts";

/** One write to a log. The fields are applied in this order, as in a LogBatch. */
export interface MemoryLogWrite {
  /** The last entry that a received snapshot includes. The log restarts after it. */
  readonly installed: { readonly index: LogIndex; readonly term: Term } | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
}

/** Term, vote and entries in memory. */
export class MemoryLog implements LogReader {
  hardState: HardState = { term: 0, vote: undefined };
  /** All entries up to this index have been removed. */
  compactedIndex: LogIndex = 0;
  compactedTerm: Term = 0;
  #entries: Entry[] = [];

  get lastIndex(): LogIndex {
    return this.compactedIndex + this.#entries.length;
  }

  term(index: LogIndex): Term {
    return this.#entry(index).term;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    const result: Entry[] = [];
    let bytes = 0;
    for (let index = from; index < to && (bytes < bytesMax || index === from); index++) {
      const entry = this.#entry(index);
      bytes += entryBytes(entry);
      result.push(entry);
    }
    return result;
  }

  write({ installed, entries, hardState }: MemoryLogWrite): void {
    if (installed !== undefined) {
      this.#entries = [];
      this.compactedIndex = installed.index;
      this.compactedTerm = installed.term;
    }
    const first = entries[0];
    if (first !== undefined) {
      this.#entries.length = first.index - this.compactedIndex - 1;
      this.#entries.push(...entries);
    }
    if (hardState !== undefined) this.hardState = hardState;
  }

  compact(index: LogIndex, term: Term): void {
    if (index <= this.compactedIndex) return;
    this.#entries.splice(0, index - this.compactedIndex);
    this.compactedIndex = index;
    this.compactedTerm = term;
  }

  copy(): MemoryLog {
    const copy = new MemoryLog();
    copy.hardState = this.hardState;
    copy.compactedIndex = this.compactedIndex;
    copy.compactedTerm = this.compactedTerm;
    copy.#entries = [...this.#entries];
    return copy;
  }

  #entry(index: LogIndex): Entry {
    const entry = this.#entries[index - this.compactedIndex - 1];
    assert(entry !== undefined, `the log has no entry ${index}`);
    return entry;
  }
}
