/** How the state level rises: members report what they know, then a command raises it. */

import type { Steps } from "@caucus/base";
import {
  MEMBER_KEY_BYTES_MAX,
  OPERATIONS_MAX,
  type RaiseStateLevel,
  type ReportStateLevel,
  STATE_LEVEL_MAX,
} from "../model/command.ts";
import { COUNTERS_KEY, LEVELS_KEY } from "../model/key-layout.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { LevelReports, StateCounters } from "../model/state-records.ts";
import type { PointReader } from "../model/state-store.ts";
import { listOf, textField, VARINT } from "../wire/field-codec.ts";
import { LEVELS_RECORD } from "../wire/state-codec.ts";
import { dropMissingRoles } from "./auth/missing-roles.ts";
import { TO_BE_MEMBER } from "./auth/required-permission.ts";
import { type CommandFamily, done, type Executed, refused } from "./command-type.ts";
import { newHistory } from "./history/compaction.ts";
import type { PendingState } from "./pending-state.ts";
import { utf8Bytes } from "./validate-fields.ts";

/**
 * Maximum number of reports kept, which is more than any cluster has members. The oldest ones are
 * dropped first. If a dropped report is still needed, its member reports again.
 */
export const LEVEL_REPORTS_MAX = 1024;

const ON_LEVEL = {
  level: STATE_LEVEL.first,
  isStandalone: true,
  fields: { level: VARINT, members: listOf(textField(MEMBER_KEY_BYTES_MAX)) },
  problem: levelProblem,
  permissions: () => [TO_BE_MEMBER],
  needsDiskSpace: false,
} as const;

export const LEVEL_COMMANDS: CommandFamily<ReportStateLevel | RaiseStateLevel> = {
  "report-state-level": {
    ...ON_LEVEL,
    number: 11,
    execute: (state, counters, command) => done(counters, reportStateLevel(state, command) ? 1 : 0),
  },
  "raise-state-level": {
    ...ON_LEVEL,
    number: 12,
    execute: raiseStateLevel,
  },
};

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
  return bytes === undefined ? new Map() : LEVELS_RECORD.decode(bytes);
}

/** Explains why a build that knows levels up to `known` can't continue with a state of `level`. */
export function describeUnknownLevel(level: number, known: number): string {
  return `the replicated state has level ${level} from here on, but this build of Caucus knows only levels up to ${known}. Nothing was changed: start a newer build with the same data directory`;
}

/** K28: stores the reports. Returns whether anything changed. */
function reportStateLevel(state: PendingState, command: ReportStateLevel): boolean {
  const { level, members } = command;
  const reports = new Map(readLevelReports(state));
  if (members.every((member) => reports.get(member) === level)) return false;
  for (const member of members) {
    reports.delete(member);
    reports.set(member, level);
  }
  const surplus = Math.max(0, reports.size - LEVEL_REPORTS_MAX);
  for (const member of [...reports.keys()].slice(0, surplus)) reports.delete(member);
  state.put(LEVELS_KEY, LEVELS_RECORD.encode(reports));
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

/** Raises the level and drops the reports of non-members. */
function* raiseStateLevel(
  state: PendingState,
  counters: StateCounters,
  command: RaiseStateLevel,
): Steps<Executed> {
  const obstacle = whatHoldsLevel(state, counters, command);
  if (obstacle !== undefined) return refused(counters, "state-level", obstacle);
  if (command.level <= counters.level) return done(counters, 0);
  const reports = [...readLevelReports(state)];
  const kept = new Map(reports.filter(([member]) => command.members.includes(member)));
  state.put(LEVELS_KEY, LEVELS_RECORD.encode(kept));
  const reaches = (level: number): boolean => counters.level < level && command.level >= level;
  let raised: StateCounters = { ...counters, level: command.level };
  if (reaches(STATE_LEVEL.history)) raised = beginHistory(raised);
  if (reaches(STATE_LEVEL.lastingDenials) && raised.auth.records > 0) {
    yield* dropMissingRoles(state);
    raised = { ...raised, auth: { ...raised.auth, version: raised.auth.version + 1 } };
  }
  return done(raised, raised.level - counters.level);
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

function levelProblem({ level, members }: ReportStateLevel | RaiseStateLevel): string | undefined {
  if (!Number.isSafeInteger(level) || level < 1 || level > STATE_LEVEL_MAX) {
    return `level must be an integer from 1 to ${STATE_LEVEL_MAX}, not ${level}`;
  }
  if (members.length < 1 || members.length > OPERATIONS_MAX) {
    return `members must have 1 to ${OPERATIONS_MAX} keys, not ${members.length}`;
  }
  const place = members.findIndex((member) => utf8Bytes(member) > MEMBER_KEY_BYTES_MAX);
  if (place === -1) return undefined;
  return `members[${place}] must have at most ${MEMBER_KEY_BYTES_MAX} bytes`;
}
