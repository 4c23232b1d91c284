import assert from "node:assert/strict";
import { test } from "node:test";
import { durationMs } from "./duration.ts";

test("durations are read as Go writes them", () => {
  const given = ["1m30s", "15.0s", "1.1s", "120000ms", "1h0m0s", "1ns", "0", 5e9];
  assert.deepEqual(
    given.map((each) => durationMs("wait", each)),
    [90_000, 15_000, 1_100, 120_000, 3_600_000, 1, 0, 5_000],
  );
  for (const bad of ["5", "-1s", "1d", "s", "1s ", -1, true]) {
    assert.throws(() => durationMs("wait", bad), /^.*wait must be a duration/);
  }
});
