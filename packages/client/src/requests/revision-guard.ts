import { CaucusError } from "@caucus/base";
import { fieldOf } from "../answers/json.ts";

/**
 * Notices a cluster that has gone back in time. It hands out the ids of leases and sessions, and
 * fencing tokens, a second time. So a client that still has some must send nothing more.
 */
export class RevisionGuard {
  #seen = 0;
  #error: CaucusError | undefined;

  /** The latest revision that any answer or message has named. */
  get seen(): number {
    return this.#seen;
  }

  /** Undefined while all is well. */
  get error(): CaucusError | undefined {
    return this.#error;
  }

  /**
   * `atLeast`: for a linearizable answer, what was `seen` when its request was sent.
   * @throws CaucusError `wrong_cluster`
   */
  note(json: unknown, atLeast: number): void {
    const revision = fieldOf(json, "revision");
    if (typeof revision !== "number") return;
    this.#seen = Math.max(this.#seen, revision);
    if (revision >= atLeast) return;
    this.#error = new CaucusError(
      "wrong_cluster",
      `the cluster is at revision ${revision}, but this client has seen ${atLeast}: it was restored from an older copy. Create a new client`,
    );
    throw this.#error;
  }
}
