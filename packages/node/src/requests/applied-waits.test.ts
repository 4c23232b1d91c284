import assert from "node:assert/strict";
import { test } from "node:test";
import { Deadlines } from "../runtime/deadlines.ts";
import { AppliedWaits } from "./applied-waits.ts";

test("N50: an answer waits until its index is applied here, or until its deadline", () => {
  const deadlines = new Deadlines(0);
  const waits = new AppliedWaits(deadlines, () => false);
  const done: string[] = [];
  waits.reached(4);
  waits.wait(4, 1_000, () => done.push("reached before"));
  waits.wait(6, 1_000, () => done.push("six"));
  waits.wait(5, 1_000, () => done.push("five"));
  waits.wait(9, 500, () => done.push("late"));
  assert.deepEqual(done, ["reached before"]);
  waits.reached(5);
  assert.deepEqual(done, ["reached before", "five"]);
  deadlines.advance(540);
  assert.deepEqual(done.slice(2), ["late"]);
  // A snapshot skips indexes.
  waits.reached(9);
  deadlines.advance(2_000);
  assert.deepEqual(done.slice(3), ["six"]);
  assert.deepEqual([waits.size, deadlines.size], [0, 0]);
});

test("N50: nobody waits for a node that takes nothing, as its disk hangs", () => {
  const waits = new AppliedWaits(new Deadlines(0), () => true);
  let isDone = false;
  waits.wait(6, 1_000, () => {
    isDone = true;
  });
  assert.ok(isDone);
});

test("a node that stops applying entries lets the waiting replies go", () => {
  const waits = new AppliedWaits(new Deadlines(0), () => false);
  let replies = 0;
  waits.wait(5, 1_000, () => replies++);
  waits.giveUp();
  waits.wait(5, 1_000, () => replies++);
  assert.deepEqual([replies, waits.size], [1, 1]);
});
