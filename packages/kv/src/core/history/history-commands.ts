/** The commands that decide how much history is kept, and remove the rest. */

import type { Compact, SetRetention, SweepHistory } from "../../model/command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { readOptional, writeOptional } from "../../wire/field-codec.ts";
import { TO_BE_MEMBER, toHave } from "../auth/required-permission.ts";
import { type CommandFamily, done, type Executed, refused } from "../command-type.ts";
import { firstOf, numberProblem } from "../validate-fields.ts";
import { compact, sweepHistory } from "./compaction.ts";
import { setRetention } from "./retention.ts";

const RETENTION_FIELDS = ["revisionsMax", "ageMaxMs", "bytesMax"] as const;

export const HISTORY_COMMANDS: CommandFamily<Compact | SweepHistory | SetRetention> = {
  compact: {
    number: 13,
    level: STATE_LEVEL.history,
    write: (writer, { revision }) => writer.varint(revision),
    read: (reader) => ({ kind: "compact", revision: reader.varint() }),
    problem: ({ revision }) => numberProblem("revision", revision, 1),
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute: (_state, counters, { revision }) => compactTo(counters, revision),
  },
  "sweep-history": {
    number: 14,
    level: STATE_LEVEL.history,
    isStandalone: true,
    write: () => undefined,
    read: () => ({ kind: "sweep-history" }),
    problem: () => undefined,
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: (state, counters) => done(sweepHistory(state, counters), 0),
  },
  "set-retention": {
    number: 15,
    level: STATE_LEVEL.history,
    write(writer, command) {
      for (const field of RETENTION_FIELDS) writeOptional(writer, command[field]);
    },
    read: (reader) => ({
      kind: "set-retention",
      revisionsMax: readOptional(reader),
      ageMaxMs: readOptional(reader),
      bytesMax: readOptional(reader),
    }),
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
