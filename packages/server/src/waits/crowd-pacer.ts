import type { TimeSlices } from "@caucus/node";

/** About 10 ms of work. */
const TURN_REQUESTS = 64;

/**
 * H183: lets a crowd of waits go on in small groups, each behind the work that is queued by then. So a
 * write overtakes the crowd that the last one has woken. The limits on waits bound this queue.
 */
export class CrowdPacer {
  readonly #slices: Pick<TimeSlices, "run">;
  readonly #groupSize: number;
  readonly #waiting = new Set<() => void>();
  #passed = 0;

  constructor(slices: Pick<TimeSlices, "run">, groupSize: number = TURN_REQUESTS) {
    this.#slices = slices;
    this.#groupSize = groupSize;
  }

  /** Calls `goOn` now or in its turn, unless it is withdrawn before. */
  enter(goOn: () => void): void {
    if (this.#passed++ === 0) this.#planGroup();
    if (this.#passed <= this.#groupSize) goOn();
    else this.#waiting.add(goOn);
  }

  withdraw(goOn: () => void): void {
    this.#waiting.delete(goOn);
  }

  #planGroup(): void {
    setImmediate(() => this.#slices.run("ordinary", () => this.#releaseGroup()));
  }

  #releaseGroup(): void {
    if (this.#waiting.size === 0) this.#passed = 0;
    else this.#planGroup();
    let left = this.#groupSize;
    for (const goOn of this.#waiting) {
      if (left-- === 0) return;
      this.#waiting.delete(goOn);
      goOn();
    }
  }
}
