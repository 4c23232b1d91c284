import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteBudget } from "./byte-budget.ts";

test("a holder is stalled until it makes progress, however much more it takes", () => {
  let nowMs = 0;
  const budget = new ByteBudget<string>(() => nowMs);
  for (const holder of ["moves", "grows", "leaves"]) budget.set(holder, 10, false);
  nowMs = 5;
  budget.set("moves", 9, true);
  budget.set("grows", 20, false);
  budget.set("leaves", 0, false);
  assert.deepEqual([budget.bytes, budget.bytesOf("grows")], [29, 20]);
  assert.deepEqual([...budget.stalled(5)], ["grows"]);
  assert.deepEqual([...budget.stalled(0)], ["grows", "moves"]);
});
