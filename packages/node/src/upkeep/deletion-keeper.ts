import { openDeletion, THRESHOLDS } from "@caucus/kv";
import { type MemberContext, type MemberJob, submitAsMember } from "./member-job.ts";

const RETRY_MS = 100;
/**
 * So many slices are in the log at a time. A write waits for all of them, but with one in each round trip,
 * members that are 40 ms apart would delete only 6,000 keys a second.
 */
const SLICES_UNDER_WAY = 4;

type DeletionKeeperParts = Pick<
  MemberContext,
  "clock" | "raft" | "signal" | "sleep" | "state" | "writes"
>;

/** N352: while this node leads, carries out the open deletion, whoever has begun it. */
export class DeletionKeeper implements MemberJob {
  readonly #parts: DeletionKeeperParts;
  /** Set while it has nothing to do. */
  #wake: (() => void) | undefined;

  constructor(parts: DeletionKeeperParts) {
    this.#parts = parts;
  }

  /** It names no key, because anybody may ask `/readyz`. */
  get warning(): string | undefined {
    const { signal, state } = this.#parts;
    const deletion = signal.aborted ? undefined : openDeletion(state);
    return (
      deletion &&
      `the large deletion of revision ${deletion.revision} is under way, and has deleted ${deletion.keys} keys; requests that touch the rest of its range wait`
    );
  }

  async run(): Promise<void> {
    const { signal } = this.#parts;
    signal.addEventListener("abort", () => this.#wake?.());
    while (!signal.aborted) {
      if (this.#isDue()) await Promise.all(Array.from({ length: SLICES_UNDER_WAY }, this.#slice));
      else {
        await new Promise<void>((wake) => {
          this.#wake = wake;
        });
        this.#wake = undefined;
      }
    }
  }

  /** Call this when entries have been applied. A new leader applies one of its own. */
  applied(): void {
    if (this.#wake !== undefined && this.#isDue()) this.#wake();
  }

  /** A slice that comes after the last one does nothing. */
  readonly #slice = async (): Promise<void> => {
    while (this.#isDue()) {
      const command = { kind: "continue-deletion", keysMax: THRESHOLDS.sliceKeys } as const;
      const outcome = await submitAsMember(this.#parts, command);
      if (outcome.kind !== "applied") await this.#parts.sleep(RETRY_MS);
    }
  };

  #isDue(): boolean {
    const { raft, signal, state } = this.#parts;
    const leads = !signal.aborted && raft.driver.view().role === "leader";
    return leads && openDeletion(state) !== undefined;
  }
}
