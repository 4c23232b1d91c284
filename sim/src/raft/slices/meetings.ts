/** Counts what open deletions meet, in the simulations of Raft and of whole nodes. */
import { requiredPermissions } from "@caucus/kv";
import type { Counters } from "../../kernel/counters.ts";
import { reasonOf } from "../checkers/deferrals-justified.ts";
import type { RaftSuite } from "../checkers/raft-suite.ts";
import { deferralOf, type SlicedStep } from "./sliced-state.ts";

type Met =
  | "a crash"
  | "a new leader"
  | "a snapshot"
  | "a compaction"
  | "a full disk"
  | "a key"
  | "a lease"
  | "a lock"
  | "a quota"
  | "a second deletion"
  | "a bystander";

type Meetings = Pick<
  Counters<`open deletion meets ${Met}` | `deletion ${"sliced" | "counted first"}`>,
  "add"
>;

export function countMeetings(suite: RaftSuite, counters: Meetings): void {
  const { reference } = suite;
  const meet = (met: Met, index: number): void => {
    if (reference.deletionAt(index) !== undefined) counters.add(`open deletion meets ${met}`);
  };
  suite.observe({
    started: ({ status }) => meet("a crash", status.appliedIndex),
    writing: (_node, { install }) => meet("a snapshot", install?.meta.index ?? 0),
    stepped(_node, before, after) {
      if (after.role === "leader" && before.role !== "leader")
        meet("a new leader", reference.index);
    },
  });
  reference.observe((step) => countStep(step, counters));
}

function countStep(step: SlicedStep, counters: Meetings): void {
  const { after, before, command, sliced, stamps } = step;
  if (before === undefined && after !== undefined) {
    counters.add("deletion sliced");
    if (stamps.copyingBytesMax !== undefined) counters.add("deletion counted first");
  }
  if (before === undefined) return;
  const reason = deferralOf(sliced.result)?.cause === "touches" ? reasonOf(step) : undefined;
  if (reason !== undefined) counters.add(`open deletion meets a ${reason}`);
  const namesKeys = requiredPermissions(command).some(({ kind }) => kind === "keys");
  if (namesKeys && sliced.result?.kind !== "refused" && sliced.result?.kind !== "deferred")
    counters.add("open deletion meets a bystander");
}
