import { CaucusError } from "@caucus/base";
import { readAppliedPosition, type StateStore } from "@caucus/kv";
import type { OpenedStorage } from "@caucus/storage";
import { type PinContext, PinnedSnapshot } from "./pinned-snapshot.ts";

/** How long storage may take to show in a snapshot what has been applied, in ms. */
const CATCH_UP_MS_MAX = 5_000;

export interface PoolLimit {
  readonly max: number;
  /** What the snapshots are for, in the plural. */
  readonly of: string;
}

/** On LMDB, each open snapshot makes every write save what it replaces (S16). */
export function limitOfStreams(storage: OpenedStorage["kind"]): PoolLimit {
  return { max: storage === "lmdb" ? 4 : 16, of: "streams of keys" };
}

/** The open snapshots of one kind of readers. */
export class SnapshotPool {
  readonly #context: PinContext;
  readonly #state: StateStore;
  readonly #limit: PoolLimit;
  #pinned: readonly PinnedSnapshot[] = [];

  constructor(context: PinContext, state: StateStore, limit: PoolLimit) {
    this.#context = context;
    this.#state = state;
    this.#limit = limit;
  }

  /**
   * Returns a snapshot with everything that was applied before the call. The caller must close it.
   * @throws CaucusError `overloaded`, or `unavailable` if the disk is behind
   */
  async open(): Promise<PinnedSnapshot> {
    const { clock, signal, sleep } = this.#context;
    const { index } = readAppliedPosition(this.#state);
    const endMs = clock.monotonicMs() + CATCH_UP_MS_MAX;
    while (!signal.aborted && clock.monotonicMs() < endMs) {
      this.#requireRoom();
      // A snapshot lacks what is still on its way to storage, and that may be acknowledged already.
      const snapshot = this.#state.snapshot();
      if (readAppliedPosition(snapshot).index >= index) {
        const pinned = new PinnedSnapshot(this.#context, snapshot);
        this.#pinned = [...this.#pinned, pinned];
        return pinned;
      }
      snapshot.close();
      await sleep(1);
    }
    throw new CaucusError(
      "unavailable",
      "the disk of this node has not taken the latest writes yet; use another node",
    );
  }

  #requireRoom(): void {
    const { max, of } = this.#limit;
    this.#pinned = this.#pinned.filter(({ isOpen }) => isOpen);
    if (this.#pinned.length < max) return;
    throw CaucusError.overloaded(`a node makes at most ${max} ${of} at once`);
  }
}
