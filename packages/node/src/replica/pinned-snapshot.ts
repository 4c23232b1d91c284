import { CaucusError } from "@caucus/base";
import type { StateSnapshot } from "@caucus/kv";
import type { NodeContext } from "../runtime/node-context.ts";

/** How long a snapshot stays open in all, in ms. */
export const PINNED_MS_MAX = 3_600_000;
/** The system takes a slow client's download in steps, which can be 45 s apart (H29). */
const STALL_MS_MAX = 60_000;
const LOOK_EVERY_MS = 1_000;

export type PinContext = Pick<NodeContext, "clock" | "signal" | "sleep">;

/**
 * The state of one moment, for a reader that takes its time: a backup or a stream of keys. While it
 * is open, storage can't free what has been replaced since. So it closes by itself if its reader is
 * too slow, whether or not that ever comes back (N143).
 */
export class PinnedSnapshot<Snapshot extends { close(): void } = StateSnapshot> {
  readonly #context: PinContext;
  readonly #snapshot: Snapshot;
  #whyClosed: string | undefined;
  #readMs: number;

  constructor(context: PinContext, snapshot: Snapshot) {
    this.#context = context;
    this.#snapshot = snapshot;
    this.#readMs = context.clock.monotonicMs();
    void this.#watch(this.#readMs);
  }

  get isOpen(): boolean {
    return this.#whyClosed === undefined;
  }

  get whyClosed(): string | undefined {
    return this.#whyClosed;
  }

  /** @throws CaucusError `unavailable`, which says why, once the snapshot is closed */
  read<Result>(query: (snapshot: Snapshot) => Result): Result {
    const { clock, signal } = this.#context;
    const why = signal.aborted ? "it is stopping" : this.#whyClosed;
    if (why !== undefined) throw new CaucusError("unavailable", why);
    this.#readMs = clock.monotonicMs();
    return query(this.#snapshot);
  }

  /** Only the first call counts. */
  close(why = "the snapshot was closed"): void {
    if (!this.isOpen) return;
    this.#whyClosed = why;
    this.#snapshot.close();
  }

  async #watch(beganMs: number): Promise<void> {
    const { clock, signal, sleep } = this.#context;
    while (this.isOpen && !signal.aborted) {
      await sleep(LOOK_EVERY_MS);
      const nowMs = clock.monotonicMs();
      if (nowMs - beganMs > PINNED_MS_MAX) this.close("reading took more than an hour");
      if (nowMs - this.#readMs > STALL_MS_MAX)
        this.close(`nothing was read for ${STALL_MS_MAX / 1_000} s`);
    }
    this.close();
  }
}
