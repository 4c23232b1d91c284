/** A removed node returns with several writes. Each test disturbs every one of them in turn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { newCheck, newRegistration } from "../src/index.ts";
import { SmallWorld } from "../testing/small-world.ts";

const ttl = (id: string) => newCheck({ id, type: "ttl", intervalMs: 3_600_000, status: "passing" });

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

/** The node's settings declare `web`, which is failing. */
async function declaringWorld() {
  const world = new SmallWorld();
  const web = { ...newRegistration({ service: "web", checks: [ttl("w")] }), isDeclared: true };
  const own = world.writes(world.start("a1", [web]));
  await world.pass(100);
  await world.finish(own.heartbeat("web", "w", { status: "critical", output: "broken" }));
  return { own, world };
}

/** Clients have added all else that a node can have. */
async function filledWorld() {
  const { own, world } = await declaringWorld();
  await world.finish(own.register(newRegistration({ service: "db", checks: [ttl("d")] })));
  await world.finish(own.setCheck({ id: "" }, ttl("disk")));
  for (const id of ["", "web", "db"]) await world.finish(own.setMaintenance({ id }, "repairs"));
  return world;
}

const DISTURBANCES = {
  "it is removed again": remove,
  "a write fails": () => {
    throw new CaucusError("unavailable", "no member");
  },
};
/** The claim, both instances, the node's check, and three maintenances. */
const WRITES = 7;

for (const [name, disturb] of Object.entries(DISTURBANCES))
  for (const feedDelayMs of [0, 200])
    test(`V30: a node returns whole if ${name} meanwhile, with a copy ${feedDelayMs} ms behind`, async () => {
      // The first write is the claim, before which there is no node to remove.
      for (let disturbed = 2; disturbed <= WRITES; disturbed++) {
        const world = await filledWorld();
        const before = held(world);
        let writes = 0;
        world.feedDelayMs = feedDelayMs;
        world.beforeWrite = (node) => {
          if (node === "a1" && ++writes === disturbed) disturb(world);
        };
        remove(world);
        await world.pass(20_000);
        assert.ok(writes >= disturbed, `the return took only ${writes} writes`);
        assert.deepEqual(held(world), before, `at write ${disturbed}`);
      }
    });

test("V30: a failing instance does not pass because a removal has come before its declaration", async () => {
  const { world } = await declaringWorld();
  const before = held(world);
  let writes = 0;
  world.feedDelayMs = 200;
  world.beforeWrite = (node) => {
    if (node === "a1" && ++writes === 2) remove(world);
  };
  remove(world);
  await world.pass(20_000);
  assert.deepEqual(held(world), before);
});

test("V30: a registration that is refused for good is given up, and the rest returns", async () => {
  const world = await filledWorld();
  const [node, web] = held(world);
  let writes = 0;
  world.beforeWrite = (name) => {
    // The instance `db` follows the claim, `web`, and the node's maintenance and check.
    if (name === "a1" && ++writes === 5) throw new CaucusError("quota_exceeded", "it is full");
  };
  remove(world);
  await world.pass(20_000);
  assert.deepEqual(held(world), [node, web, undefined]);
  assert.match(world.warned.join(), /can't be restored.*it is full/);
});

for (const level of [15, 16])
  test(`V30: at level ${level}, a maintenance outlasts a failed write beside a refused one`, async () => {
    const world = new SmallWorld(level);
    const declared = ["alpha", "beta"].map((service) =>
      newRegistration({ service, isDeclared: true }),
    );
    let failures = 0;
    world.beforeWrite = (_node, command) => {
      const id = command.kind === "register-instance" && command.registration.id;
      if (id === "alpha") throw new CaucusError("permission_denied", "not alpha");
      if (id === "beta" && failures-- > 0) throw new CaucusError("unavailable", "no member");
    };
    const own = world.writes(world.start("a1", declared));
    await world.pass(100);
    await world.finish(own.setMaintenance({ id: "beta" }, "repairs"));
    failures = 1;
    remove(world);
    await world.pass(20_000);
    assert.equal(world.leader.catalog().instance("a1", "beta")?.maintenance, "repairs");
  });
