/** How the state level rises: members report what they know, then a command raises it. */

import type { RaiseStateLevel, ReportStateLevel } from "../model/command.ts";
import { COUNTERS_KEY, LEVELS_KEY } from "../model/key-layout.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { LevelReports, StateCounters } from "../model/state-records.ts";
import type { PointReader } from "../model/state-store.ts";
import { decodeLevelReports, encodeLevelReports } from "../wire/state-codec.ts";
import { newHistory } from "./history/compaction.ts";
import type { PendingState } from "./pending-state.ts";

/**
 * Maximum number of reports kept, which is more than any cluster has members. The oldest ones are
 * dropped first. If a dropped report is still needed, its member reports again.
 */
export const LEVEL_REPORTS_MAX = 1024;

/** Reads the level of any state, even a newer one. All later builds must keep this working. */
export function readStateLevel(reader: PointReader): number {
  return reader.get(COUNTERS_KEY)?.[0] ?? 1;
}

/**
 * Returns the latest report of each member.
 * @throws DecodeError if the record is damaged
 */
export function readLevelReports(reader: PointReader): LevelReports {
  const bytes = reader.get(LEVELS_KEY);
  return bytes === undefined ? new Map() : decodeLevelReports(bytes);
}

/** Explains why a build that knows levels up to `known` can't continue with a state of `level`. */
export function describeUnknownLevel(level: number, known: number): string {
  return `the replicated state has level ${level} from here on, but this build of Caucus knows only levels up to ${known}. Nothing was changed: start a newer build with the same data directory`;
}

/** K28: stores the reports. Returns whether anything changed. */
export function reportStateLevel(state: PendingState, command: ReportStateLevel): boolean {
  const { level, members } = command;
  const reports = new Map(readLevelReports(state));
  if (members.every((member) => reports.get(member) === level)) return false;
  for (const member of members) {
    reports.delete(member);
    reports.set(member, level);
  }
  const surplus = Math.max(0, reports.size - LEVEL_REPORTS_MAX);
  for (const member of [...reports.keys()].slice(0, surplus)) reports.delete(member);
  state.put(LEVELS_KEY, encodeLevelReports(reports));
  return true;
}

/**
 * K29: returns the reason why the level can't rise now, or undefined if it can
 * or is already that high.
 */
export function whatHoldsLevel(
  state: PendingState,
  { level: current }: StateCounters,
  { level, members }: RaiseStateLevel,
): string | undefined {
  if (level <= current) return undefined;
  const reports = readLevelReports(state);
  const old = members.find((member) => (reports.get(member) ?? 0) < level);
  if (old === undefined) return undefined;
  const reported = reports.get(old);
  const known = reported === undefined ? "has not reported one" : `knows only level ${reported}`;
  return `the state level can't rise to ${level}, because member ${old} ${known}`;
}

/**
 * Raises the level and drops the reports of non-members. Call this only if
 * `whatHoldsLevel` finds no obstacle.
 */
export function raiseStateLevel(
  state: PendingState,
  counters: StateCounters,
  command: RaiseStateLevel,
): StateCounters {
  if (command.level <= counters.level) return counters;
  const reports = [...readLevelReports(state)];
  const kept = new Map(reports.filter(([member]) => command.members.includes(member)));
  state.put(LEVELS_KEY, encodeLevelReports(kept));
  const raised = { ...counters, level: command.level };
  return counters.level < STATE_LEVEL.history && command.level >= STATE_LEVEL.history
    ? beginHistory(raised)
    : raised;
}

/**
 * K39: the history begins with a revision of its own, because nothing is known about the events of
 * the earlier ones. An empty state becomes that of revision 1. Session ids were revisions so far.
 */
function beginHistory(counters: StateCounters): StateCounters {
  const revision = counters.revision + 1;
  const history = newHistory(revision === 1 ? 0 : revision);
  return { ...counters, revision, lastSession: counters.revision, history };
}
