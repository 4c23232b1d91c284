import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProposalOutcome } from "./outcome.ts";
import { PendingProposals } from "./pending-proposals.ts";
import { newCounts } from "./raft-status.ts";

test("a proposal that is given up says how far it had come", () => {
  const pending = new PendingProposals(10, newCounts().proposals);
  const whys: string[] = [];
  const note = (outcome: ProposalOutcome): void => {
    whys.push(outcome.kind === "unknown" ? outcome.why : outcome.kind);
  };
  for (const index of [4, 5, 6]) pending.add(index, 1, 1_000, note);
  pending.expire(999, 5);
  assert.deepEqual(whys, []);
  pending.expire(1_000, 5);
  assert.deepEqual(whys, ["not-applied", "not-applied", "not-committed"]);
  for (const index of [7, 8]) pending.add(index, 1, 2_000, note);
  pending.skipped(7);
  pending.stop();
  assert.deepEqual(whys.slice(3), ["skipped", "stopped"]);
});
