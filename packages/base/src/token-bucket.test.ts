import assert from "node:assert/strict";
import { test } from "node:test";
import { TokenBucket } from "@caucus/base";

test("T23: the last bit pays for anything, and the rest is owed", () => {
  let nowMs = 0;
  const bucket = new TokenBucket({ perSecond: 10, burst: 10 }, () => nowMs);
  nowMs = 60_000;
  assert.ok(bucket.spend(9));
  assert.ok(bucket.spend(21));
  assert.ok(!bucket.spend(1));
  nowMs += 2_000;
  assert.ok(!bucket.spend(1));
  nowMs += 100;
  assert.ok(bucket.spend(1));
  assert.ok(!bucket.spend(1));
});

test("a part of the cost does not cover it", () => {
  let nowMs = 0;
  const bucket = new TokenBucket({ perSecond: 10, burst: 2 }, () => nowMs++);
  assert.deepEqual(
    [1, 1, 1].map((cost) => bucket.spendIfCovered(cost)),
    [true, true, false],
  );
  nowMs += 100;
  assert.deepEqual(
    [2, 1].map((cost) => bucket.spendIfCovered(cost)),
    [false, true],
  );
});
