import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_REGISTRY, type RegistryNode, readRegistryNode } from "@caucus/kv";
import { evictions } from "../src/core/presence/evictions.ts";
import { SmallWorld } from "../testing/small-world.ts";

test("V25: a registry full of down nodes admits a new agent, and keeps the youngest", async () => {
  const world = new SmallWorld();
  await world.pass(100);
  for (let at = 1; at < 5_000; at++) {
    const name = `n${at}`;
    const definition = {
      name,
      address: "10.0.0.2",
      meta: [],
      gossipName: name,
      session: "s",
      owner: "",
    };
    world.write({ kind: "claim-node", definition, ifVersion: 0 });
    const ifVersion = readRegistryNode(world.state, name)?.version ?? 0;
    const downAtMs = 1e12 - 7_200_000 - at;
    world.write({ kind: "mark-node", node: name, ifVersion, state: "down", downAtMs, silentMs: 0 });
  }
  const agent = world.start("new");
  await world.pass(25_000);
  assert.match(agent.warnings().join(), /5000 nodes exist/);
  await world.pass(30_000);
  const catalog = agent.catalog();
  assert.deepEqual(
    [catalog.head.nodes, ...["new", "n3748", "n3749"].map((name) => catalog.node(name)?.state)],
    [3_750, "up", "down", undefined],
  );
});

test("V25: for instances, only down nodes that have some go, and recent ones as a last resort", () => {
  const nodes = [
    { name: "up", state: "up", downAtMs: 0, instances: 9 },
    { name: "empty", state: "down", downAtMs: -9e6, instances: 0 },
    { name: "seconds", state: "down", downAtMs: -5_000, instances: 9 },
    { name: "minute", state: "down", downAtMs: -60_000, instances: 9 },
    { name: "hours", state: "down", downAtMs: -8e6, instances: 9 },
  ] as RegistryNode[];
  const evicted = (instances: number, level = 12, silenceMs = 30_000): string =>
    evictions(
      { head: { ...EMPTY_REGISTRY, instances }, nodes: () => nodes },
      level,
      0,
      () => silenceMs,
    )
      .map(({ node }) => node)
      .join();
  assert.deepEqual(
    [evicted(75_000), evicted(95_009), evicted(100_000), evicted(40_000, 11)],
    ["", "hours", "hours,minute", "hours"],
  );
  assert.equal(evicted(100_000, 12, 29_000), "", "the date alone removes none");
});
