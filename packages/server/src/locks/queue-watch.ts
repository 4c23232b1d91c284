import { CaucusError, latin1 } from "@caucus/base";
import {
  claimRange,
  type KeyValues,
  type KeyWatch,
  type SinkState,
  type WatchEnd,
  type WatchMessage,
  type WatchSink,
} from "@caucus/node";

/** Somebody who waits for a lock on this node. */
export interface Sleeper {
  /** The key of its claim, as Latin-1 text. */
  readonly key: string;
  /** Its turn may have come, or its claim may be gone. Only the log can tell for certain. */
  wake(): void;
  fail(error: CaucusError): void;
}

/**
 * H91: one watch for all who wait for one lock on this node. When a claim changes, it wakes only the
 * new holder, and whoever has lost that claim.
 */
export class QueueWatch implements WatchSink {
  readonly #keyValues: Pick<KeyValues, "getLock">;
  readonly #lock: Uint8Array;
  readonly #watch: KeyWatch;
  readonly #closed: () => void;
  /** By key. A client that sends its request again can have two for a moment. */
  readonly #sleepers = new Map<string, Set<Sleeper>>();
  #hasChanged = false;
  #isLooking = false;

  /**
   * `closed` is called once, when the last sleeper has gone.
   * @throws CaucusError like {@link KeyValues.watch}
   */
  constructor(
    keyValues: Pick<KeyValues, "getLock" | "watch">,
    lock: Uint8Array,
    closed: () => void,
  ) {
    this.#keyValues = keyValues;
    this.#lock = lock;
    this.#closed = closed;
    this.#watch = keyValues.watch({ range: claimRange(lock) }, this);
  }

  add(sleeper: Sleeper): void {
    this.#sleepers.set(
      sleeper.key,
      (this.#sleepers.get(sleeper.key) ?? new Set<Sleeper>()).add(sleeper),
    );
  }

  remove(sleeper: Sleeper): void {
    const sleepers = this.#sleepers.get(sleeper.key);
    if (sleepers?.delete(sleeper) !== true) return;
    if (sleepers.size === 0) this.#sleepers.delete(sleeper.key);
    if (this.#sleepers.size > 0) return;
    this.#watch.close();
    this.#closed();
  }

  tell(message: WatchMessage): SinkState {
    for (const { key, record } of message.kind === "events" ? message.events : []) {
      // The creation of a claim is no news to the one who has asked for it.
      if (record?.version !== 1) this.#wake(key);
    }
    this.#hasChanged = true;
    if (!this.#isLooking) void this.#wakeHolder();
    return "ready";
  }

  end(reason: WatchEnd): void {
    const message = "this node has lost track of the queue; send the request again";
    this.fail(reason.kind === "failed" ? reason.error : new CaucusError("unavailable", message));
  }

  /** Ends all waits. The claims keep their places. */
  fail(error: CaucusError): void {
    for (const sleeper of [...this.#sleepers.values()].flatMap((some) => [...some])) {
      sleeper.fail(error);
      this.remove(sleeper);
    }
  }

  async #wakeHolder(): Promise<void> {
    this.#isLooking = true;
    try {
      while (this.#hasChanged) {
        this.#hasChanged = false;
        const { holder } = await this.#keyValues.getLock(this.#lock, { consistency: "local" });
        if (holder !== undefined) this.#wake(holder.key);
      }
    } catch (thrown) {
      this.fail(CaucusError.from(thrown));
    }
    this.#isLooking = false;
  }

  #wake(key: Uint8Array): void {
    for (const sleeper of this.#sleepers.get(latin1(key)) ?? []) sleeper.wake();
  }
}
