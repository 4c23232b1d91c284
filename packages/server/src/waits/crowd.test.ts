import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgentService, TimeSlices } from "@caucus/node";
import { Server } from "../server.ts";

test("H183: a crowd larger than the queue of turns is served whole, and other work overtakes it", async (t) => {
  const slices = new TimeSlices({ monotonicMs: () => 0 }, setImmediate);
  const service = createAgentService({ apiAddress: "h:1", version: "0" });
  const server = new Server({ service, slices });
  t.after(() => server.endStreams());
  const { crowd } = server.waits;
  let served = 0;
  const all = Array.from({ length: 12_000 }, async () => {
    await new Promise<void>((goOn) => crowd.run(goOn));
    await slices.call("ordinary", () => served++);
  });
  const gone = () => assert.fail("a request that was withdrawn has had its turn");
  crowd.run(gone);
  crowd.withdraw(gone);
  await all[1_000];
  assert.ok((await slices.call("ordinary", () => served)) < 1_500);
  await Promise.all(all);
});
