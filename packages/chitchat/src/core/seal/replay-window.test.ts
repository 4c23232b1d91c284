import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ReplayWindow } from "./replay-window.ts";

test("G28: a counter is new until it was added, or is 1,024 behind the highest", async () => {
  const step = fc.constantFrom(-1_025, -1_024, -1_023, -2, -1, 0, 1, 2, 1_023, 1_024, 2 ** 40);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 50 }), (steps) => {
      const window = new ReplayWindow();
      const added = [0];
      for (const ahead of steps) {
        const highest = Math.max(...added);
        const counter = Math.max(0, highest + ahead);
        const isOld = added.includes(counter) || highest - counter >= 1_024;
        assert.equal(window.has(counter), isOld);
        if (isOld) continue;
        window.add(counter);
        added.push(counter);
      }
    }),
  );
});
