import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { OneAtATime } from "./one-at-a-time.ts";

test("a job begins when the one before it has ended, even by failing", async () => {
  const jobs = new OneAtATime();
  let fail = (_error: Error): void => {};
  const first = jobs.run(
    () =>
      new Promise((_resolve, reject) => {
        fail = reject;
      }),
  );
  const second = jobs.run(async () => jobs.size);
  await endOfTurn();
  assert.equal(jobs.size, 2);
  fail(new Error("first"));
  await assert.rejects(first, /first/);
  assert.deepEqual([await second, jobs.size], [1, 0]);
});
