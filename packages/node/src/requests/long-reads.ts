/**
 * Reads that take many turns: counts, and large transactions that only read. N161: such a transaction
 * is read from a snapshot, one at a time, because snapshots cost the engines something.
 */

import { CaucusError, type Steps, takeSteps } from "@caucus/base";
import {
  type CommandResult,
  type CountQuery,
  checkPassed,
  countKeys,
  type KeyRange,
  readAppliedPosition,
  type StateReader,
  type StateSnapshot,
} from "@caucus/kv";
import type { KeyPages } from "../pages/key-pages.ts";
import { spanOf } from "../pages/page.ts";
import { COUNT_KEYS } from "../readers/count-keys.ts";
import { checkRevision } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { OneAtATime } from "../runtime/one-at-a-time.ts";
import type { QueryScope } from "./read-path.ts";

/** In `heldBytes`: a few thousand small records. */
const TURN_WORK_BYTES: number = 1024 * 1024;

/** So many steps of a count are taken at once, in a few milliseconds. A longer one begins again. */
const COUNT_STEPS = 8;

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
  /** The counts that are scanning, by their range. */
  readonly #scans = new Map<string, Promise<unknown>>();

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
    range: KeyRange,
    revision: number,
    { context, guard }: QueryScope,
    isAnew = false,
  ): number | Promise<number> {
    const { pages, require, state } = this.#parts;
    checkRevision(guard(state), revision);
    checkPassed(guard(state), range, revision);
    const member = require();
    if (isAnew) pages.clear();
    const query = pages.count(range, revision);
    if (query?.gaps.length === 0 && query.growth !== undefined) return query.known - query.growth;
    // Otherwise the counts of a crowd would take turns, and each scan what the others are scanning.
    const mayBegin = query !== undefined && this.#scans.size === 0;
    const first = mayBegin ? takeSteps(countKeys(state, query), COUNT_STEPS) : undefined;
    if (first?.isDone === true) {
      pages.keepCounts(first.result.segments);
      pages.shrink();
      return first.result.count;
    }
    return this.#countStored(range, revision, query, () => {
      context.check();
      if (require() !== member) throw new CaucusError("unavailable", "the count was given up");
    });
  }

  async #countStored(
    range: KeyRange,
    revision: number,
    first: CountQuery | undefined,
    check: () => void,
  ): Promise<number> {
    const ask = (): CountQuery | undefined => this.#parts.pages.count(range, revision);
    let query = first ?? (await this.#until(ask, check));
    if (query.gaps.length === 0) return this.#scan(query, check);
    const { from, to } = spanOf(range);
    const name = `${from.length} ${from}${to}`;
    // A crowd that counts one range scans it once.
    const earlier = this.#scans.get(name);
    if (earlier !== undefined) {
      await earlier.catch(() => undefined);
      query = await this.#until(ask, check);
    }
    const scan = this.#scan(query, check).finally(() => this.#scans.delete(name));
    this.#scans.set(name, scan);
    return scan;
  }

  async #scan(query: CountQuery, check: () => void): Promise<number> {
    const { pages, readers, state } = this.#parts;
    const scope = { state, revision: query.knownRevision, range: query.range, check };
    const { count, segments } = await readers.run(COUNT_KEYS, query, scope);
    check();
    pages.keepCounts(segments);
    if (!pages.catchUp()) await this.#until(() => pages.catchUp(), check);
    return count;
  }

  /** Takes each step in a slice of its own. */
  async #until<Result>(step: () => Result | false | undefined, check: () => void): Promise<Result> {
    for (;;) {
      const result = await this.#parts.slices.call("long", () => {
        check();
        return step();
      });
      if (result) return result;
    }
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
