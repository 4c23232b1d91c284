import assert from "node:assert/strict";
import { test } from "node:test";
import { TimeSlices } from "@caucus/node";
import { CrowdPacer } from "./crowd-pacer.ts";

test("H183: a crowd larger than the queue of turns is served whole, and other work overtakes it", async () => {
  const slices = new TimeSlices({ monotonicMs: () => 0 }, setImmediate);
  const crowd = new CrowdPacer(slices);
  let served = 0;
  const all = Array.from({ length: 12_000 }, async () => {
    await new Promise<void>((goOn) => crowd.enter(goOn));
    await slices.call("ordinary", () => served++);
  });
  const gone = () => assert.fail("a request that was withdrawn has had its turn");
  crowd.enter(gone);
  crowd.withdraw(gone);
  await all[1_000];
  assert.ok((await slices.call("ordinary", () => served)) < 1_500);
  await Promise.all(all);
});
