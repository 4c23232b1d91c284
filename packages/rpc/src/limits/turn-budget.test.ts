import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnBudget } from "./turn-budget.ts";

test("T26: one turn takes a few megabytes, and the next one as many", () => {
  const ends: (() => void)[] = [];
  const budget = new TurnBudget((run) => ends.push(run));
  const chunk = 64 * 1024;
  for (let turn = 0; turn < 3; turn++) {
    let taken = 0;
    while (budget.takes(chunk)) taken++;
    assert.equal(taken, 64);
    assert.equal(ends.length, 1);
    ends.pop()?.();
  }
});
