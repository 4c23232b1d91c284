/**
 * N170: a member serves no local read until it has caught up once in the life of its data directory.
 * Before that, its state is a part of the cluster's, which a client would take for the whole.
 */
import { type PointReader, readAppliedPosition } from "@caucus/kv";
import type { IdentityStore } from "@caucus/storage";
import type { MemberContext, MemberJob } from "./member-job.ts";

/** The readable index of a directory that is being filled. */
const NOT_YET: number = Number.MAX_SAFE_INTEGER;
const READ_TIMEOUT_MS = 5_000;
const RETRY_MS = 100;

/** Marks a directory that has no state. Call it before Raft can apply anything. */
export async function markIfEmpty(identity: IdentityStore, state: PointReader): Promise<void> {
  if (identity.current.readableIndex !== undefined || readAppliedPosition(state).index > 0) return;
  await identity.setReadableIndex(NOT_YET);
}

export class FirstCatchUp implements MemberJob {
  readonly #parts: MemberContext;
  /** An index, and no flag, because a crash can take the state back to before that moment. */
  #readableIndex: number;

  constructor(parts: MemberContext) {
    const { identity, state } = parts;
    const isEmpty = readAppliedPosition(state).index === 0;
    this.#parts = parts;
    this.#readableIndex = identity.current.readableIndex ?? (isEmpty ? NOT_YET : 0);
  }

  get isDone(): boolean {
    return this.#parts.raft.driver.view().appliedIndex >= this.#readableIndex;
  }

  async run(): Promise<void> {
    const { clock, identity, raft, signal, sleep } = this.#parts;
    while (this.#readableIndex === NOT_YET && !signal.aborted) {
      const deadlineMs = clock.monotonicMs() + READ_TIMEOUT_MS;
      const isConfirmed = await new Promise<boolean>((resolve) =>
        raft.driver.read(deadlineMs, ({ kind }) => resolve(kind === "ready")),
      );
      if (!isConfirmed) await sleep(RETRY_MS);
      else {
        this.#readableIndex = raft.driver.view().appliedIndex;
        // If this write fails, the member only has to catch up again after its next start.
        await identity.setReadableIndex(this.#readableIndex).catch(() => {});
      }
    }
  }
}
