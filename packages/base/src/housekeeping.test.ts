import assert from "node:assert/strict";
import { test } from "node:test";
import { everySecond } from "./housekeeping.ts";

test("chores that begin at different times run together, once a second, until they are ended", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  t.mock.method(performance, "now", () => Date.now());
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 10) t.mock.timers.tick(10);
  };
  const runs: string[] = [];
  const end = everySecond(() => runs.push(`a ${Date.now()}`));
  pass(300);
  t.after(everySecond(() => runs.push(`b ${Date.now()}`)));
  pass(1_000);
  end();
  pass(1_000);
  assert.deepEqual(
    runs.sort((a, b) => a.localeCompare(b)),
    ["a 1000", "b 1000", "b 2000"],
  );
});
