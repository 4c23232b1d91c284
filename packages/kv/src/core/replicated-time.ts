/**
 * The replicated state has two clocks, because no single clock serves both purposes. Durations,
 * such as the idle time of a session, need a clock that runs evenly and never jumps; its origin
 * does not matter. Dates, such as deadlines that people set, need a clock that is correct, and that
 * is corrected if it was wrong.
 */
import type { LeaderStamps } from "../model/command.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import { changeCounters, type StateCounters } from "../model/state-records.ts";

/**
 * If the replicated date is ahead of the voters' clocks by no more than this, it stands still until
 * they catch up, instead of going back. A difference this small does not mean that the date was
 * wrong.
 */
export const DATE_SLACK_MS = 5_000;

/** K33, K34: advances both clocks to the time of the entry with these timestamps. */
export function advanceTime(before: StateCounters, stamps: LeaderStamps): StateCounters {
  if (before.level < STATE_LEVEL.replicatedTime) {
    return changeCounters(before, { elapsedMs: Math.max(before.elapsedMs, stamps.leaderTimeMs) });
  }
  const elapsedMs = Math.max(before.elapsedMs, stamps.elapsedMs);
  const dateMs = nextDate(before, elapsedMs, stamps.dateMs);
  const isSame = elapsedMs === before.elapsedMs && dateMs === before.dateMs;
  return isSame ? before : changeCounters(before, { elapsedMs, dateMs });
}

function nextDate({ dateMs, elapsedMs }: StateCounters, nowMs: number, stampMs: number): number {
  // The leader does not know the voters' clocks, so advance the last date by the elapsed time.
  if (stampMs === 0) return dateMs === 0 ? 0 : dateMs + nowMs - elapsedMs;
  // A date that is slightly ahead stands still. One that is far ahead was wrong, and
  // standing still could take years.
  return stampMs < dateMs && dateMs - stampMs <= DATE_SLACK_MS ? dateMs : stampMs;
}
