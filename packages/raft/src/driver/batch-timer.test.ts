import assert from "node:assert/strict";
import { test } from "node:test";
import { BatchTimer } from "./batch-timer.ts";

test("the time of an entry is divided among disk, quorum and apply, also while it waits", () => {
  const timer = new BatchTimer(() => {});
  timer.written(1, 5, 9, 100);
  const waiting = (nowMs: number) => timer.stages(undefined, 1_000, nowMs);
  assert.deepEqual(waiting(102), { ageMs: 2, diskMs: 2, quorumMs: 0, applyMs: 0 });
  timer.persisted(1, 103);
  assert.deepEqual(waiting(110), { ageMs: 10, diskMs: 3, quorumMs: 7, applyMs: 0 });
  timer.committed(9, true, 123);
  timer.applied(9, 523);
  assert.deepEqual(timer.stages(7, 1_000, 600), {
    ageMs: 500,
    diskMs: 3,
    quorumMs: 20,
    applyMs: 400,
  });
  assert.equal(waiting(600), undefined);
  assert.equal(timer.stages(10, 1_000, 600), undefined);
});

test("a replaced batch is forgotten, and only a leader's own batches are observed", () => {
  const observed: number[] = [];
  const timer = new BatchTimer((latencyMs) => observed.push(latencyMs));
  timer.written(1, 5, 9, 100);
  timer.written(2, 5, 6, 200);
  timer.committed(4, false, 200);
  timer.written(3, 7, 7, 300);
  timer.committed(7, true, 304);
  timer.committed(7, true, 305);
  assert.deepEqual(observed, [4]);
  assert.equal(timer.stages(5, 1_000, 310)?.ageMs, 110);
});
