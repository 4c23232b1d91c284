import assert from "node:assert/strict";
import { test } from "node:test";
import { TickBudget } from "./tick-budget.ts";

function setUp(size: number, carriedMax = 0) {
  const ticks: ((size?: number) => void)[] = [];
  const budget = new TickBudget(size, (begin) => ticks.push(begin), carriedMax);
  return { budget, ticks, tick: (next?: number) => ticks.shift()?.(next) };
}

test("each tick runs work up to its budget, in order, without what was withdrawn", () => {
  const { budget, tick } = setUp(2);
  let done = "";
  const works = [..."abcdefgh"].map((name) => () => {
    done += name;
  });
  for (const work of works) budget.run(work);
  budget.withdraw(works[3] as () => void);
  const seen = [undefined, 3].map((size) => `${done}${tick(size) ?? ""}`);
  assert.deepEqual([...seen, done], ["ab", "abce", "abcefgh"]);
});

test("work that waits again runs once in a tick, and a small cost plans no tick", () => {
  const { budget, tick, ticks } = setUp(10, 3);
  budget.spend(3);
  assert.equal(ticks.length, 0);
  let runs = 0;
  const again = () => runs++ < 5 && budget.wait(again);
  budget.wait(again);
  tick();
  assert.deepEqual([runs, ticks.length], [1, 1]);
});
