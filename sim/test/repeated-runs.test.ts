import { test } from "node:test";
import { GOSSIP, NODES, RAFT, REGISTRY } from "../src/run/kinds.ts";
import { assertRepeats } from "./seed-checks.ts";

test("the same seed gives the same run, with and without a readable trace", async () => {
  await assertRepeats(RAFT, 3, 3_000);
  await assertRepeats(GOSSIP, 4, 1_000);
  await assertRepeats(NODES, 8, 1_000);
  await assertRepeats(REGISTRY, 2, 5_000);
});
