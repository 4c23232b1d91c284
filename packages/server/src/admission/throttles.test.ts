import assert from "node:assert/strict";
import { test } from "node:test";
import { Throttles } from "./throttles.ts";

test("H241: calls beyond the rate wait, those beyond a second are refused late, and only 256 wait", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => 0);
  const throttles = new Throttles(() => [{ caller: "root", callsPerSecond: 10 }]);
  const ends = { served: 0, refused: 0 };
  // The list is read anew for each of these calls, which must not refill the allowance.
  for (let at = 0; at < 300; at++)
    throttles
      .pacerOf("root", 1_000 * at)
      ?.pace((refusal) => void ends[refusal ? "refused" : "served"]++);
  assert.deepEqual(ends, { served: 11, refused: 300 - 11 - 256 });
  t.mock.timers.tick(500);
  assert.deepEqual(ends, { served: 16, refused: 33 });
  t.mock.timers.tick(500);
  assert.deepEqual(ends, { served: 21, refused: 279 });
  assert.match(throttles.judge("root")?.message ?? "", /throttled root to 10 calls/);
  assert.equal(throttles.judge("token:other"), undefined);
});
