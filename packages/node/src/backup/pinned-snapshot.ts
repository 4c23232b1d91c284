import { CaucusError } from "@caucus/base";
import { type BackupPage, backupPages, type StateSnapshot } from "@caucus/kv";
import type { NodeContext } from "../node-context.ts";
import type { TimeSlices } from "../time-slices.ts";

/** How long a backup may take in all, and from one page to the next, in ms. */
export const BACKUP_MS_MAX = 3_600_000;
const STALL_MS_MAX = 30_000;
const LOOK_EVERY_MS = 1_000;

export interface PinnedSnapshotParts extends Pick<NodeContext, "clock" | "signal" | "sleep"> {
  readonly slices: Pick<TimeSlices, "call">;
}

/**
 * The snapshot of one backup. While it is open, storage can't free what has been replaced since. So
 * it closes by itself if its reader is too slow, whether or not that ever comes back.
 */
export class PinnedSnapshot {
  readonly #parts: PinnedSnapshotParts;
  readonly #snapshot: StateSnapshot;
  #whyClosed: string | undefined;
  #readMs: number;

  constructor(parts: PinnedSnapshotParts, snapshot: StateSnapshot) {
    this.#parts = parts;
    this.#snapshot = snapshot;
    this.#readMs = parts.clock.monotonicMs();
    void this.#watch(this.#readMs);
  }

  get isOpen(): boolean {
    return this.#whyClosed === undefined;
  }

  /** Reads one page per turn of the event loop. Throws CaucusError once the snapshot is closed. */
  async *pages(): AsyncGenerator<BackupPage> {
    const { clock, signal } = this.#parts;
    const pages = backupPages(this.#snapshot);
    const read = (): BackupPage | undefined => {
      const why = signal.aborted ? "it is stopping" : this.#whyClosed;
      if (why !== undefined) throw new CaucusError("unavailable", why);
      this.#readMs = clock.monotonicMs();
      return pages.next().value;
    };
    try {
      for (;;) {
        const page = await this.#inTurn(read);
        if (page === undefined) return;
        yield page;
      }
    } finally {
      this.close();
    }
  }

  /** Only the first call counts. */
  close(why = "the backup was closed"): void {
    if (!this.isOpen) return;
    this.#whyClosed = why;
    this.#snapshot.close();
  }

  /** A busy node may refuse a turn, which must not cost the whole backup. */
  async #inTurn<Result>(read: () => Result): Promise<Result> {
    const { sleep, slices } = this.#parts;
    for (;;) {
      try {
        return await slices.call("long", read);
      } catch (thrown) {
        if (!this.isOpen || CaucusError.from(thrown).code !== "overloaded") throw thrown;
        await sleep(LOOK_EVERY_MS);
      }
    }
  }

  async #watch(beganMs: number): Promise<void> {
    const { clock, signal, sleep } = this.#parts;
    while (this.isOpen && !signal.aborted) {
      await sleep(LOOK_EVERY_MS);
      const nowMs = clock.monotonicMs();
      if (nowMs - beganMs > BACKUP_MS_MAX) this.close("the backup took more than an hour");
      if (nowMs - this.#readMs > STALL_MS_MAX)
        this.close(`nothing was read for ${STALL_MS_MAX / 1_000} s`);
    }
    this.close();
  }
}
