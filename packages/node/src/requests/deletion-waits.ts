/** N350: the requests that wait until a deletion has passed their keys. They leave room for all others. */
import { CaucusError, MEMORY } from "@caucus/base";
import { currentRevision, type Deferral, deletionIn } from "@caucus/kv";
import type { Deadline } from "../runtime/deadlines.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/** Half of the connections that a port has by default. */
const WAITING_MAX = 2_048;
/** The share of the memory for requests that those who wait may keep, with their expected answers. */
const MEMORY_SHARE = 1 / 4;

interface Waiting {
  readonly deferral: Deferral;
  readonly bytes: number;
  readonly deadline: Deadline;
  readonly done: (isPassed: boolean) => void;
}

export class DeletionWaits {
  readonly #parts: Pick<NodeContext, "deadlines" | "signal" | "state">;
  readonly #waiting = new Set<Waiting>();
  #bytes = 0;

  constructor(parts: Pick<NodeContext, "deadlines" | "signal" | "state">) {
    this.#parts = parts;
    parts.signal.addEventListener("abort", () => {
      for (const waiting of this.#waiting) this.#end(waiting, false);
    });
  }

  /**
   * Resolves with true once the local state shows that the deletion has passed the keys, and with false at the
   * deadline or when the node stops.
   * @throws CaucusError `overloaded`
   */
  async wait(deferral: Deferral, bytes: number, deadlineMs: number): Promise<boolean> {
    const { deadlines, signal } = this.#parts;
    if (signal.aborted) return false;
    if (this.#isPassed(deferral)) return true;
    const { size } = this.#waiting;
    const isFull = size >= WAITING_MAX || this.#bytes + bytes > MEMORY_SHARE * MEMORY.requests;
    // The caller of a deletion that has begun could not be refused truthfully. Admission limits such callers.
    if (isFull && size > 0 && deferral.cause !== "begun") {
      const limit = `${size} requests with ${this.#bytes} bytes are already waiting for a large deletion`;
      throw CaucusError.overloaded(limit, { outcome: "not_applied" });
    }
    return await new Promise((done) => {
      const deadline = deadlines.add(deadlineMs, () => this.#end(waiting, false));
      const waiting = { deferral, bytes, deadline, done };
      this.#waiting.add(waiting);
      this.#bytes += bytes;
    });
  }

  /** Call this whenever the state has changed. */
  changed(): void {
    for (const waiting of this.#waiting)
      if (this.#isPassed(waiting.deferral)) this.#end(waiting, true);
  }

  /** A follower can hear of a deletion from the leader before it has applied the beginning. */
  #isPassed({ keys, revision }: Deferral): boolean {
    const { state } = this.#parts;
    return currentRevision(state) >= revision && deletionIn(state, keys)?.revision !== revision;
  }

  #end(waiting: Waiting, isPassed: boolean): void {
    if (!this.#waiting.delete(waiting)) return;
    this.#parts.deadlines.drop(waiting.deadline);
    this.#bytes -= waiting.bytes;
    waiting.done(isPassed);
  }
}

/** The error of a request whose time has run out while it waited. */
export function waitedTooLong({ revision }: Deferral, outcome?: "not_applied"): CaucusError {
  const message = `the request touches keys that the large deletion of revision ${revision} has not passed yet, and its time has run out`;
  return new CaucusError("timeout", message, outcome && { outcome });
}
