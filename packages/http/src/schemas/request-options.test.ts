import assert from "node:assert/strict";
import { test } from "node:test";
import { chosenReadOptions } from "./request-options.ts";

test("a read is linearizable, unless its client accepts data of some age", () => {
  assert.deepEqual(chosenReadOptions({}), { consistency: "linearizable" });
  const aged = { consistency: "local", maxStaleMs: 5 };
  assert.deepEqual(chosenReadOptions({ max_stale_ms: "5" }), aged);
  assert.deepEqual(chosenReadOptions({ max_stale_ms: "5", consistency: "local" }), aged);
});
