/**
 * Reads that take many turns: counts, and large transactions that only read. N161: such a transaction
 * is read from a snapshot, one at a time, because snapshots cost the engines something.
 */

import { CaucusError, type Steps, takeSteps } from "@caucus/base";
import {
  type CommandResult,
  checkPassed,
  type KeyRange,
  readAppliedPosition,
  type StateReader,
  type StateSnapshot,
} from "@caucus/kv";
import type { KeyPages } from "../pages/key-pages.ts";
import { COUNT_KEYS } from "../readers/count-keys.ts";
import { checkRevision } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { OneAtATime } from "../runtime/one-at-a-time.ts";
import type { QueryScope } from "./read-path.ts";

/** In `heldBytes`: a few thousand small records. */
const TURN_WORK_BYTES: number = 1024 * 1024;

type Transaction = (reader: StateReader) => Steps<CommandResult>;

export interface LongReadsParts
  extends Pick<NodeContext, "clock" | "deadlines" | "readers" | "state"> {
  readonly pages: KeyPages;
  readonly slices: Pick<NodeContext["slices"], "call">;
  /** Throws if the node has stopped serving: its store may be closed then. Returns the member. */
  readonly require: () => object;
}

export class LongReads {
  readonly #parts: LongReadsParts;
  /** Admission limits the requests that wait here. */
  readonly #reads = new OneAtATime();
  #member: object | undefined;
  #history = 0;

  constructor(parts: LongReadsParts) {
    this.#parts = parts;
  }

  /**
   * Reads the present state, or a later one. A read that has begun by its deadline is finished.
   * @throws CaucusError `timeout` or `unavailable`
   */
  read(
    given: Transaction,
    { deadlineMs, guard }: QueryScope,
  ): CommandResult | Promise<CommandResult> {
    const { state } = this.#parts;
    const transaction: Transaction = (reader) => given(guard(reader));
    const first = takeSteps(transaction(state), TURN_WORK_BYTES);
    if (first.isDone) return first.result;
    const { index } = readAppliedPosition(state);
    return this.#reads.run(() => this.#readSnapshot(transaction, index, deadlineMs));
  }

  /** @throws CaucusError `compacted`, `future_revision` or `unavailable` */
  count(
    whole: KeyRange,
    revision: number,
    { context, guard }: QueryScope,
    isAnew = false,
  ): number | Promise<number> {
    const { pages, readers, require, state } = this.#parts;
    checkRevision(guard(state), revision);
    checkPassed(guard(state), whole, revision);
    const member = require();
    if (member !== this.#member || isAnew) this.#history++;
    this.#member = member;
    if (isAnew) pages.clear();
    const { count, rest: range } = pages.count(whole, revision);
    if (range === undefined) return count;
    const check = (): void => {
      context.check();
      if (require() !== member) throw new CaucusError("unavailable", "the count was given up");
    };
    const query = { range, revision, history: this.#history };
    return readers
      .run(COUNT_KEYS, query, { state, revision, range, check })
      .then((rest) => count + rest);
  }

  async #readSnapshot(
    transaction: Transaction,
    index: number,
    deadlineMs: number,
  ): Promise<CommandResult> {
    const { require, slices } = this.#parts;
    const snapshot = await this.#snapshotWith(index, deadlineMs);
    try {
      const steps = transaction(snapshot);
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
