import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadOutcome } from "./outcome.ts";
import { PendingReads } from "./pending-reads.ts";
import { newCounts } from "./raft-status.ts";

test("a read that comes too late says whether a quorum had confirmed it", () => {
  const rounds = { readIndex: () => true, cancelRead: () => {} };
  for (const [isConfirmed, hasLeader, expected] of [
    [false, true, { kind: "timeout", isConfirmed: false }],
    [false, false, { kind: "no-leader" }],
    [true, false, { kind: "timeout", isConfirmed: true }],
  ] as const) {
    const reads = new PendingReads(10, newCounts().reads);
    const outcomes: ReadOutcome[] = [];
    reads.add({ needsState: true, deadlineMs: 1_000, done: (outcome) => outcomes.push(outcome) });
    reads.begin(rounds);
    if (isConfirmed) reads.confirmed(1, 9);
    reads.answer(8);
    reads.expire(1_000, hasLeader, rounds);
    assert.deepEqual(outcomes, [expected]);
  }
});
