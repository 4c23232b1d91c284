import { bytesToText } from "../bytes-text.ts";
import type { CountedJournal } from "../database/engine.ts";
import type { Generations } from "../generation-install.ts";
import type { StorageCounts } from "../ports.ts";
import type { Journal } from "../storage-write.ts";
import type { WriteNotice } from "./reader-protocol.ts";

/** Stands between the state and its journal, so that reader threads can know what the database has. */
export class StateWrites implements CountedJournal {
  /** The numbers of the last write that the journal was given, and of the last that the database has. */
  appended = 0;
  written = 0;
  /** Undefined while no reader runs, so that writes then pay nothing. */
  onAppend: ((notice: WriteNotice) => void) | undefined;
  readonly #journal: CountedJournal;
  readonly #generations: Generations;
  readonly #waits = new Set<() => void>();

  constructor(journal: CountedJournal, generations: Generations) {
    this.#journal = journal;
    this.#generations = generations;
  }

  readonly append: Journal["append"] = (write, durable, written) => {
    if (write.kind !== "state" || write.generation !== this.#generations.inForce)
      return this.#journal.append(write, durable, written);
    const number = ++this.appended;
    if (this.onAppend !== undefined) {
      const puts = write.changes.filter(({ value }) => value !== undefined);
      const keys = write.encoded
        ? undefined
        : puts.map(({ key, text }) => text ?? bytesToText(key));
      this.onAppend({ number, keys, written: this.written });
    }
    this.#journal.append(write, durable, (error) => {
      written?.(error);
      if (error === undefined) this.written = number;
      for (const look of this.#waits) look();
    });
  };

  readonly flush: Journal["flush"] = (done) => this.#journal.flush(done);

  counts(): StorageCounts {
    return this.#journal.counts();
  }

  /** Resolves with whether the database has got all earlier writes within the time. */
  settled(timeoutMs: number): Promise<boolean> {
    const wanted = this.appended;
    return new Promise((resolve) => {
      if (this.written >= wanted) return resolve(true);
      const end = (): void => {
        clearTimeout(timer);
        this.#waits.delete(look);
        resolve(this.written >= wanted);
      };
      const look = (): void => (this.written >= wanted ? end() : undefined);
      const timer = setTimeout(end, timeoutMs);
      this.#waits.add(look);
    });
  }
}
