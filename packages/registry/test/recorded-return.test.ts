/** From state level 16 on, a removed node gets back what the state has recorded of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { readOldestRemoval } from "@caucus/kv";
import { newCheck, newRegistration } from "../src/index.ts";
import { SmallWorld } from "../testing/small-world.ts";

const ttl = (id: string) => newCheck({ id, type: "ttl", intervalMs: 3_600_000, status: "passing" });
const WEB = [newRegistration({ service: "web", checks: [ttl("w")], isDeclared: true })];

function remove(world: SmallWorld) {
  world.write({ kind: "remove-node", node: "a1", ifVersion: 0, reason: "" });
}

/** The node and its instances, each with its maintenance and the status of its checks. */
function held({ leader }: SmallWorld) {
  const catalog = leader.catalog();
  return [catalog.node("a1"), catalog.instance("a1", "web"), catalog.instance("a1", "db")].map(
    (each) => each && [each.maintenance, each.checks.map(({ id, status }) => `${id} ${status}`)],
  );
}

const ONLY_DECLARED = [[undefined, []], [undefined, ["w passing"]], undefined];

/** With `isNarrow`, the node's own token may register only `web`, which its settings declare. */
async function filledWorld(isNarrow = true) {
  const world = new SmallWorld(16);
  world.beforeWrite = (_node, command, by) => {
    const service =
      "registration" in command
        ? command.registration.service
        : "service" in command && command.service;
    if (isNarrow && by === "node" && service !== false && service !== "web")
      throw new CaucusError("permission_denied", "the node's token may not do this");
  };
  const agent = world.start("a1", WEB);
  const own = world.writes(agent);
  await world.pass(100);
  await world.finish(own.heartbeat("web", "w", { status: "critical", output: "broken" }));
  await world.finish(own.register(newRegistration({ service: "db", checks: [ttl("d")] })));
  await world.finish(own.setCheck({ id: "" }, ttl("disk")));
  for (const id of ["", "web", "db"]) await world.finish(own.setMaintenance({ id }, "repairs"));
  return { agent, before: held(world), own, world };
}

test("V33: a node that has restarted returns with what clients gave to its earlier process", async () => {
  const { agent, before, world } = await filledWorld();
  await world.finish(agent.stop());
  world.start("a1", WEB);
  await world.pass(1_000);
  for (const _ of ["once", "twice"]) {
    remove(world);
    await world.pass(10_000);
    assert.deepEqual(held(world), before);
  }
  assert.deepEqual(world.warned, []);
});

test("V33: a node that was up at its removal returns whole if it crashes before its return", async () => {
  const { agent, before, world } = await filledWorld();
  agent.halt();
  remove(world);
  world.start("a1", WEB);
  await world.pass(10_000);
  assert.deepEqual(held(world), before);
});

test("V33: a node returns with the changes that its copy has missed", async () => {
  const { before, world } = await filledWorld(false);
  const other = world.writes(world.leader);
  world.cutOff.add("a1");
  await world.finish(other.deregister({ node: "a1", id: "db" }));
  await world.finish(other.register(newRegistration({ service: "new" }), { node: "a1" }));
  remove(world);
  world.cutOff.delete("a1");
  await world.pass(10_000);
  assert.deepEqual(held(world), before.with(2, undefined));
  assert.ok(world.leader.catalog().instance("a1", "new"));
});

test("V33: no copy shows a returning node without its maintenance", async () => {
  const { before, world } = await filledWorld();
  const shown = new Set<string>();
  world.leader.subscribe(() => shown.add(JSON.stringify(held(world))));
  remove(world);
  await world.pass(10_000);
  assert.deepEqual([...shown], ["[null,null,null]", JSON.stringify(before)]);
});

test("V33: a paused node returns whole after the leader has marked it down", async () => {
  const { before, world } = await filledWorld();
  world.cutOff.add("a1");
  await world.pass(20_000);
  assert.equal(world.leader.catalog().node("a1")?.state, "down");
  remove(world);
  world.cutOff.delete("a1");
  await world.pass(10_000);
  assert.deepEqual(held(world), before);
});

type Filled = Awaited<ReturnType<typeof filledWorld>>;

const ENDINGS: Record<string, (filled: Filled) => Promise<unknown>> = {
  "was removed after it had died": async ({ agent, world }) => {
    agent.halt();
    await world.pass(20_000);
    remove(world);
  },
  "was removed after it had stopped": async ({ agent, world }) => {
    await world.finish(agent.stop());
    remove(world);
  },
  "has left at its stop": ({ agent, world }) => world.finish(agent.stop(true)),
  "has left at a client's request": async ({ agent, own, world }) => {
    await world.finish(own.removeNode("a1"));
    agent.halt();
  },
};

for (const [name, end] of Object.entries(ENDINGS))
  test(`V33: a node that ${name} starts with only what it declares`, async () => {
    const filled = await filledWorld();
    await end(filled);
    filled.world.start("a1", WEB);
    await filled.world.pass(10_000);
    assert.deepEqual(held(filled.world), ONLY_DECLARED);
  });

test("V33: a node that has left returns empty when a client registers something", async () => {
  const { own, world } = await filledWorld();
  await world.finish(own.removeNode("a1"));
  await world.finish(own.register(newRegistration({ service: "new" })));
  await world.pass(10_000);
  assert.deepEqual(held(world), ONLY_DECLARED);
});

test("V30: what a client removes while the state holds its node's record stays removed", async () => {
  const { before, own, world } = await filledWorld();
  world.feedDelayMs = 200;
  remove(world);
  await Promise.all([own.deregister({ id: "db" }), world.pass(10_000)]);
  assert.deepEqual(held(world), before.with(2, undefined));
});

test("V33: without a record, only the credentials of its clients restore what they gave a node", async () => {
  const { before, world } = await filledWorld(false);
  await world.finish(
    world.writes(world.leader).register(newRegistration({ service: "far" }), { node: "a1" }),
  );
  world.cutOff.add("a1");
  const { version: ifVersion = 0 } = world.leader.catalog().node("a1") ?? {};
  // Such a removal is not recorded.
  world.write({ kind: "remove-node", node: "a1", ifVersion, reason: "" });
  const ofNode: string[] = [];
  world.beforeWrite = (_node, { kind }, by) => void (by === "node" && ofNode.push(kind));
  world.cutOff.delete("a1");
  await world.pass(10_000);
  assert.deepEqual(held(world), before);
  assert.deepEqual(ofNode, ["restore-node", "register-instance"]);
  assert.equal(world.leader.catalog().instance("a1", "far"), undefined);
  assert.match(world.warned.join(), /can't be restored/);
});

test("K202: the leader has the record of a removal forgotten after 72 hours", async () => {
  const { agent, world } = await filledWorld();
  agent.halt();
  remove(world);
  await world.pass(1_000);
  const { entries } = world;
  world.dateMs += 72 * 3_600_000 - 10_000;
  await world.pass(5_000);
  assert.deepEqual([readOldestRemoval(world.state)?.node.name, world.entries], ["a1", entries]);
  await world.pass(10_000);
  assert.deepEqual([readOldestRemoval(world.state), world.entries], [undefined, entries + 1]);
});

test("V33: what a client may not write is refused, whatever its node's token may", async () => {
  const { before, own, world } = await filledWorld(false);
  world.beforeWrite = (_node, _command, by) => {
    if (by === "client") throw new CaucusError("permission_denied", "not this client");
  };
  const external = { address: "10.0.0.9", meta: [] };
  const registration = newRegistration({ service: "new" });
  for (const write of [
    () => own.register(registration),
    () => own.registerEntry({ node: "far", external, registration, checks: [] }),
    () => own.putExternalNode({ ...external, name: "far" }),
    () => own.deregister({ id: "db" }),
    () => own.setMaintenance({ id: "db" }, undefined),
    () => own.setCheck({ id: "db" }, ttl("more")),
    () => own.removeCheck({ id: "db" }, "d"),
    () => own.removeNode("a1"),
  ])
    await assert.rejects(world.finish(write()), /not this client/);
  await world.pass(10_000);
  assert.deepEqual(held(world), before);
});
