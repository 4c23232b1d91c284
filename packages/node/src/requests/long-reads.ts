/**
 * N161: a transaction that only reads, but more than fits into a turn, is read from a snapshot in
 * many turns. One such read runs at a time, because snapshots cost the engines something.
 */

import { CaucusError, takeSteps } from "@caucus/base";
import {
  type CommandResult,
  readAppliedPosition,
  readInSteps,
  type StateSnapshot,
  type Txn,
} from "@caucus/kv";
import type { NodeContext } from "../runtime/node-context.ts";
import { OneAtATime } from "../runtime/one-at-a-time.ts";

/** In `heldBytes`: a few thousand small records. */
const TURN_WORK_BYTES: number = 1024 * 1024;
const WAITING_MAX = 1_000;

export interface LongReadsParts
  extends Pick<NodeContext, "clock" | "deadlines" | "slices" | "state"> {
  /** Throws if the node has stopped serving: its store may be closed then. */
  readonly require: () => void;
}

export class LongReads {
  readonly #parts: LongReadsParts;
  readonly #reads = new OneAtATime();

  constructor(parts: LongReadsParts) {
    this.#parts = parts;
  }

  /**
   * Reads the present state, or a later one. A read that has begun by its deadline is finished.
   * @throws CaucusError `timeout`, `overloaded` or `unavailable`
   */
  read(command: Txn, deadlineMs: number): CommandResult | Promise<CommandResult> {
    const { state } = this.#parts;
    const first = takeSteps(readInSteps(state, command), TURN_WORK_BYTES);
    if (first.isDone) return first.result;
    if (this.#reads.size >= WAITING_MAX) {
      throw CaucusError.overloaded(`${WAITING_MAX} reads of many keys are already waiting`);
    }
    const { index } = readAppliedPosition(state);
    return this.#reads.run(() => this.#readSnapshot(command, index, deadlineMs));
  }

  async #readSnapshot(command: Txn, index: number, deadlineMs: number): Promise<CommandResult> {
    const { require, slices } = this.#parts;
    const snapshot = await this.#snapshotWith(index, deadlineMs);
    try {
      const steps = readInSteps(snapshot, command);
      for (;;) {
        const progress = await slices.call("long", () => {
          require();
          return takeSteps(steps, TURN_WORK_BYTES);
        });
        if (progress.isDone) return progress.result;
      }
    } finally {
      snapshot.close();
    }
  }

  /** A snapshot lacks what is still on its way to the database. */
  async #snapshotWith(index: number, deadlineMs: number): Promise<StateSnapshot> {
    const { clock, deadlines, require, state } = this.#parts;
    for (;;) {
      require();
      const nowMs = clock.monotonicMs();
      if (nowMs >= deadlineMs) {
        throw new CaucusError("timeout", "a read of many keys has waited too long for its turn");
      }
      const snapshot = state.snapshot();
      if (readAppliedPosition(snapshot).index >= index) return snapshot;
      snapshot.close();
      await new Promise<void>((resolve) => deadlines.add(nowMs + 1, resolve));
    }
  }
}
