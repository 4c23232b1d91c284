import type { Entry } from "../core/entry.ts";
import type { LogIndex, Term } from "../core/identity.ts";
import type { LogBatch, LogState, LogStore } from "../driver/ports.ts";
import { MemoryLog } from "./memory-log.ts";

/**
 * An in-memory log store for tests and examples. It forgets a member's promises when the process
 * ends. In a real cluster, a member that forgets its vote may help to elect a second leader.
 */
export class MemoryLogStore implements LogStore {
  readonly opened: LogState;
  readonly isVolatile: boolean = true;
  readonly #log: MemoryLog = new MemoryLog();

  /** On the node that creates a cluster, `initial` is the result of `createInitialBatch`. */
  constructor(initial?: LogBatch) {
    if (initial !== undefined) this.#log.write({ ...initial, installed: undefined });
    const { hardState, compactedIndex, compactedTerm, lastIndex } = this.#log;
    this.opened = { hardState, compactedIndex, compactedTerm, lastIndex };
  }

  term(index: LogIndex): Term {
    return this.#log.term(index);
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    return this.#log.entries(from, to, bytesMax);
  }

  write({ install, entries, hardState }: LogBatch, done: (error?: Error) => void): void {
    this.#log.write({ installed: install?.meta, entries, hardState });
    setImmediate(done);
  }

  compact(index: LogIndex, term: Term): void {
    this.#log.compact(index, term);
  }

  close(done: () => void): void {
    setImmediate(done);
  }
}
