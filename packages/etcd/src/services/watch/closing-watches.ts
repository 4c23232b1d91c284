import type { Scheduler } from "@caucus/base";
import type { OpenWatch } from "./watch-writer.ts";

const CLOSED_AT_ONCE = 20;

/** N65: the watches of streams that have ended. Closing them all in one turn could cost an election. */
export class ClosingWatches {
  readonly #slices: Pick<Scheduler, "run">;
  readonly #streams = new Map<Iterator<OpenWatch, undefined>, (watch: OpenWatch) => void>();

  constructor(slices: Pick<Scheduler, "run">) {
    this.#slices = slices;
  }

  add(watches: Iterator<OpenWatch, undefined>, close: (watch: OpenWatch) => void): void {
    this.#streams.set(watches, close);
    this.#goOn();
  }

  /** Returns false if none is left. */
  closeOne(): boolean {
    for (const [watches, close] of this.#streams) {
      const watch = watches.next().value;
      if (watch !== undefined) {
        close(watch);
        return true;
      }
      this.#streams.delete(watches);
    }
    return false;
  }

  #goOn(): void {
    this.#slices.run("events", () => {
      for (let left = CLOSED_AT_ONCE; left > 0; left--) if (!this.closeOne()) return;
      this.#goOn();
    });
  }
}
