/** The commands that decide how much history is kept, and remove the rest. */

import type { Compact, SetRetention, SweepHistory } from "../../model/command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { optional, VARINT } from "../../wire/field-codec.ts";
import { TO_BE_MEMBER, toHave } from "../auth/required-permission.ts";
import { type CommandFamily, done, type Executed, refused } from "../command-type.ts";
import { firstOf, numberProblem } from "../validate-fields.ts";
import { compact, sweepHistory } from "./compaction.ts";
import { setRetention } from "./retention.ts";

const RETENTION_FIELDS = ["revisionsMax", "ageMaxMs", "bytesMax"] as const;
const LIMIT = optional(VARINT);

export const HISTORY_COMMANDS: CommandFamily<Compact | SweepHistory | SetRetention> = {
  compact: {
    number: 13,
    level: STATE_LEVEL.history,
    fields: { revision: VARINT },
    problem: ({ revision }) => numberProblem("revision", revision, 1),
    permissions: () => [toHave("history:compact")],
    needsDiskSpace: false,
    execute: (_state, counters, { revision }) => compactTo(counters, revision),
  },
  "sweep-history": {
    number: 14,
    level: STATE_LEVEL.history,
    isStandalone: true,
    fields: {},
    problem: () => undefined,
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: (state, counters) => done(sweepHistory(state, counters), 0),
  },
  "set-retention": {
    number: 15,
    level: STATE_LEVEL.history,
    fields: { revisionsMax: LIMIT, ageMaxMs: LIMIT, bytesMax: LIMIT },
    problem: (command) =>
      firstOf(RETENTION_FIELDS.map((field) => numberProblem(field, command[field] ?? 0, 0))),
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute: (state, counters, command) => done(counters, setRetention(state, command) ? 1 : 0),
  },
};

/** K38: the compaction of a revision that can't be read is refused like reading it. */
function compactTo(counters: StateCounters, revision: number): Executed {
  const { compactedRevision } = counters.history;
  if (revision > counters.revision) {
    const message = `revision must be at most the latest one, ${counters.revision}, not ${revision}`;
    return refused(counters, "future-revision", message);
  }
  if (revision <= compactedRevision) {
    const message = `revision must be above that of the last compaction, ${compactedRevision}, not ${revision}`;
    return refused(counters, "compacted", message);
  }
  return done(compact(counters, revision), 0);
}
