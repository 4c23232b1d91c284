import {
  type Command,
  completeRevision,
  isSwept,
  planCompactionOnDisks,
  readCounters,
  STATE_LEVEL,
  type StateCounters,
} from "@caucus/kv";
import { type MemberContext, submitAsMember } from "../member-job.ts";
import { LockDelayClock } from "../time/lock-delay-clock.ts";

const LOOK_EVERY_MS = 500;
/**
 * Pause between two commands while there is something to do, in ms. Each removes the history of up
 * to 128 writes, which takes 2 to 3 ms. That leaves most of the time to clients.
 */
const PAUSE_MS = 10;
/** So that the history does not outgrow the sweeping, each this many new revisions add a sweep. */
const REVISIONS_PER_SWEEP = 128;
const SWEEPS_MAX = 16;

export type HistoryKeeperParts = Pick<
  MemberContext,
  "clock" | "logger" | "raft" | "rest" | "signal" | "sleep" | "state" | "time" | "writes"
> & { readonly disk?: { readonly isHistoryTooLarge: boolean } };

/**
 * N90: while this node leads, compacts the history as the retention policy demands, and removes what
 * a compaction has made needless, whoever asked for it. In small steps, with pauses.
 */
export class HistoryKeeper {
  readonly #parts: HistoryKeeperParts;
  readonly #delays = new LockDelayClock();

  constructor(parts: HistoryKeeperParts) {
    this.#parts = parts;
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    const { rest, signal, sleep, state } = this.#parts;
    let before = Number.POSITIVE_INFINITY;
    while (!signal.aborted) {
      const counters = readCounters(state);
      const command = this.#next(counters);
      const { revision } = counters;
      if (command?.kind === "sweep-history") {
        const more = Math.min(SWEEPS_MAX - 1, (revision - before) / REVISIONS_PER_SWEEP);
        for (let sweep = 1; sweep <= more; sweep++) void submitAsMember(this.#parts, command);
      }
      before = revision;
      // If it fails, the next look tries again.
      const outcome = command && (await submitAsMember(this.#parts, command));
      if (outcome === undefined) await rest(LOOK_EVERY_MS);
      else await sleep(outcome.kind === "applied" ? PAUSE_MS : LOOK_EVERY_MS);
    }
  }

  #next({ history, level }: StateCounters): Command | undefined {
    const { disk, raft, state, time } = this.#parts;
    if (raft.driver.view().role !== "leader") return undefined;
    if (level < STATE_LEVEL.history) return undefined;
    if (!isSwept(history)) return { kind: "sweep-history" };
    const { elapsedMs } = time.stamps();
    const planned = planCompactionOnDisks(state, elapsedMs, disk?.isHistoryTooLarge === true);
    const revision = planned === undefined ? 0 : Math.min(planned, completeRevision(state));
    if (revision > history.compactedRevision) return { kind: "compact", revision };
    // With nothing to sweep, this entry only records the time.
    return this.#delays.needsEntry(state, elapsedMs) ? { kind: "sweep-history" } : undefined;
  }
}
