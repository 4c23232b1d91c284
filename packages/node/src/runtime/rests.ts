import type { Deadline } from "./deadlines.ts";
import type { NodeContext } from "./node-context.ts";

/**
 * While nothing changes, all jobs look together at this interval, in ms. That finds what comes without
 * an event, such as the silence of a member.
 */
const REST_MS = 1_000;

interface Resting {
  readonly earliestMs: number;
  readonly deadline: Deadline;
}

/** N180: lets background jobs that have nothing to do sleep until something changes. */
export class Rests {
  readonly #context: Pick<NodeContext, "clock" | "deadlines" | "signal" | "sleep">;
  readonly #resting = new Set<Resting>();
  /** Counts changes, because reading the clock for each applied batch would cost more. */
  #changes = 1;
  #seen = { changes: 0, atMs: 0 };

  constructor(context: Pick<NodeContext, "clock" | "deadlines" | "signal" | "sleep">) {
    this.#context = context;
    context.signal.addEventListener("abort", () => this.changed());
  }

  /** See `NodeContext.rest`. */
  readonly rest = (ms: number): Promise<void> => {
    const { clock, deadlines, signal, sleep } = this.#context;
    const nowMs = clock.monotonicMs();
    if (this.#seen.changes !== this.#changes) this.#seen = { changes: this.#changes, atMs: nowMs };
    // A recent change may have come while the job was looking.
    if (nowMs - this.#seen.atMs < REST_MS || signal.aborted) return sleep(ms);
    const earliestMs = nowMs + ms;
    return new Promise((resolve) => {
      const deadline = deadlines.add(Math.ceil(earliestMs / REST_MS) * REST_MS, () => {
        this.#resting.delete(resting);
        resolve();
      });
      const resting = { earliestMs, deadline };
      this.#resting.add(resting);
    });
  };

  /** Call this when the state, the leader, the members or gossip have changed. */
  changed(): void {
    this.#changes++;
    if (this.#resting.size === 0) return;
    const { deadlines } = this.#context;
    for (const { deadline, earliestMs } of this.#resting) {
      deadlines.drop(deadline);
      deadlines.add(earliestMs, deadline.expire);
    }
    this.#resting.clear();
  }
}
