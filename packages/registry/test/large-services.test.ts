import assert from "node:assert/strict";
import { test } from "node:test";
import { newCheck, newRegistration } from "../src/index.ts";
import { SmallWorld } from "../testing/small-world.ts";

test("a service stays in the order of nodes and ids, in whatever order it changes", async () => {
  const world = new SmallWorld();
  const nodes = ["a-1", "a", "b"].map((name) => world.start(name));
  await world.pass(100);
  const present = new Set<string>();
  for (let step = 0; step < 120; step++) {
    const [node = world.leader, id] = [nodes[step % 3], `web-${(step * step) % 23}`];
    const [writes, key] = [world.writes(node), `${node.nodeName} ${id}`];
    if (step % 4 === 0 && present.delete(key)) await world.finish(writes.deregister({ id }));
    else {
      await world.finish(writes.register(newRegistration({ service: "web", id, port: step })));
      present.add(key);
    }
    const { entries } = world.leader.catalog().service("web");
    const listed = entries.map(({ instance }) => `${instance.node} ${instance.id}`);
    assert.deepEqual(listed, [...present].sort());
  }
});

test("a node that starts with many failing checks tells gossip once", async (context) => {
  const world = new SmallWorld();
  const failing = Array.from({ length: 30 }, (_, at) => {
    const checks = [newCheck({ id: `c${at}`, type: "ttl", intervalMs: 60_000 })];
    return newRegistration({ service: "web", id: `web-${at}`, checks, isDeclared: true });
  });
  const before = world.start("a", failing);
  await world.pass(2_000);
  before.halt();
  world.start("a", failing);
  const told = context.mock.fn((name: string, rumour: unknown) =>
    Map.prototype.set.call(world.rumours, name, rumour),
  );
  world.rumours.set = told;
  await world.pass(2_000);
  assert.equal(world.rumours.get("a")?.failing.split(",").length, failing.length);
  assert.equal(told.mock.callCount(), 1);
});
