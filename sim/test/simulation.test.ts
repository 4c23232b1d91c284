/** A few seeds of each simulation. simulation.long.test.ts has enough to meet every kind of fault. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AUTOPILOT, GOSSIP, NODES, RAFT, REGISTRY } from "../src/run/kinds.ts";
import { countsOfCleanSeeds } from "./seed-checks.ts";

// branches.test.ts runs at least ten.
test("2 seeds of Raft break no property", async () => {
  await countsOfCleanSeeds(RAFT, 2, 10_000);
});

test("3 seeds of gossip break no property", async () => {
  await countsOfCleanSeeds(GOSSIP, 3, 2_000);
});

test("3 seeds of whole nodes break no property", async () => {
  const counts = await countsOfCleanSeeds(NODES, 3, 4_000);
  assert.notEqual(counts["write acknowledged"] ?? 0, 0);
});

test("3 seeds of the registry break no property", async () => {
  await countsOfCleanSeeds(REGISTRY, 3, 10_000);
});

test("2 seeds of autopilot break no property", async () => {
  await countsOfCleanSeeds(AUTOPILOT, 2, 0);
});
