import { NEARLY_FULL_RATIO, readCounters, readTableUsage, type TableUsage } from "@caucus/kv";
import { MEMBERS_MAX, REMOVED_KEYS_MAX } from "@caucus/raft";
import { type MemberContext, type MemberJob, submitAsMember } from "./member-job.ts";

const LOOK_EVERY_MS = 1_000;
/** A table that hovers around the threshold must not flood the log. */
const LOG_EVERY_MS = 600_000;
/** No session ever has this id. */
const NO_OP = { kind: "close-session", session: Number.MAX_SAFE_INTEGER } as const;

export function tableUsageOf({
  raft,
  state,
}: Pick<MemberContext, "raft" | "state">): Readonly<Record<string, TableUsage>> {
  const { members, removed } = raft.configuration();
  return {
    ...readTableUsage(state),
    members: [members.length, MEMBERS_MAX],
    member_keys: [members.length + removed.length, REMOVED_KEYS_MAX],
  };
}

/** N241: warns of the replicated tables that are nearly full. */
export class TableMonitor implements MemberJob {
  warning: string | undefined;
  readonly #parts: MemberContext;
  readonly #quietUntilMs = new Map<string, number>();

  constructor(parts: MemberContext) {
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { clock, logger, raft, rest, signal } = this.#parts;
    let seenIndex = -1;
    while (!signal.aborted) {
      const { appliedIndex } = raft.driver.view();
      if (appliedIndex === seenIndex && this.warning === undefined) {
        await rest(LOOK_EVERY_MS);
        continue;
      }
      seenIndex = appliedIndex;
      const full = Object.entries(tableUsageOf(this.#parts)).filter(
        ([, [used, max]]) => used / max > NEARLY_FULL_RATIO,
      );
      this.warning = full.map(([table]) => warningOf(table)).join("; ") || undefined;
      for (const [table, [used, max]] of full) {
        if (clock.monotonicMs() < (this.#quietUntilMs.get(table) ?? 0)) continue;
        this.#quietUntilMs.set(table, clock.monotonicMs() + LOG_EVERY_MS);
        logger.warn(warningOf(table), { used, max });
      }
      const hasSwept =
        full.some(([table]) => table === "sessions") && (await this.#sweepSessions());
      if (!hasSwept) await rest(LOOK_EVERY_MS);
    }
  }

  /** Only commands remove expired sessions, so an idle cluster would warn of them for ever. */
  async #sweepSessions(): Promise<boolean> {
    const { raft, signal, state, time } = this.#parts;
    if (raft.driver.view().role !== "leader") return false;
    const { sessions, sweepAtMs } = readCounters(state);
    if ((time.stamps().elapsedMs ?? 0) < sweepAtMs) return false;
    await submitAsMember(this.#parts, NO_OP);
    return !signal.aborted && readCounters(state).sessions < sessions;
  }
}

/** Without the count, so that all members say the same and the dashboard shows it once. */
function warningOf(table: string): string {
  return `the table ${table} is over ${100 * NEARLY_FULL_RATIO}% full, and refuses new entries at its limit`;
}
