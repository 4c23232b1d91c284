import assert from "node:assert/strict";
import { test } from "node:test";
import { compareTexts } from "@caucus/base";
import type { Check } from "@caucus/kv";
import { newCheck, newRegistration, type Registry } from "../src/index.ts";
import { SmallWorld } from "../testing/small-world.ts";

const PASS = { status: "passing", output: "" } as const;
const FAIL = { status: "critical", output: "broken" } as const;

function web(more: Partial<Check> = {}) {
  const check = newCheck({
    id: "c",
    type: "ttl",
    intervalMs: 3_600_000,
    status: "passing",
    ...more,
  });
  return newRegistration({ service: "web", port: 80, checks: [check] });
}

/** A leader, and agents with an instance of `web` each. */
async function withAgents(count: number, more: Partial<Check> = {}) {
  const world = new SmallWorld();
  const agents = Array.from({ length: count }, (_, at) => world.start(`a${at + 1}`));
  await world.pass(100);
  for (const agent of agents) await world.finish(world.writes(agent).register(web(more)));
  const [a1, a2] = agents as [Registry, Registry];
  const statuses = () =>
    world.leader
      .catalog()
      .service("web")
      .entries.map(({ status }) => status)
      .join();
  const kill = (agent: Registry) => {
    agent.halt();
    world.gossip(agent.nodeName, "dead");
  };
  return { world, agents, a1, a2, statuses, kill };
}

function available(node: Registry): string {
  return node
    .available("web")
    .map((entry) => entry.node.name)
    .join();
}

test("V1, V9: every node gives one index for a service, and only its own changes wake a read", async () => {
  const { a1, a2, world } = await withAgents(2);
  const view = a1.catalog().service("WEB");
  assert.deepEqual(a2.catalog().service("web"), view);
  const woken: string[] = [];
  const { signal } = new AbortController();
  for (const service of ["web", "none"]) {
    const { index } = a2.catalog().service(service);
    void a2.wait({ service }, index, 60_000, signal).then(() => woken.push(service));
  }
  await world.finish(world.writes(a1).register(newRegistration({ service: "db" })));
  await world.finish(world.writes(a1).deregister({ id: "db" }));
  await world.finish(world.writes(a1).heartbeat("web", "c", { ...PASS, output: "new" }));
  assert.deepEqual([woken, a1.catalog().service("web") === view], [[], true]);
  await world.finish(world.writes(a1).heartbeat("web", "c", FAIL));
  assert.deepEqual([woken, available(a2)], [["web"], "a2"]);
});

test("V10, V12: heartbeats and unchanged registrations make no entry, and need no member", async () => {
  const { a1, statuses, world } = await withAgents(1, { intervalMs: 5_000 });
  const before = world.entries;
  for (let second = 0; second < 20; second++) {
    if (second === 10) world.cutOff.add("a1");
    await world.finish(world.writes(a1).heartbeat("web", "c", PASS));
    await world.finish(world.writes(a1).register(web({ intervalMs: 5_000, status: "critical" })));
    await world.pass(1_000);
  }
  assert.equal(world.entries, before);
  await assert.rejects(world.writes(a1).register(newRegistration({ service: "db" })), {
    code: "unavailable",
  });
  await world.pass(4_100);
  world.cutOff.clear();
  await world.pass(2_000);
  assert.deepEqual(
    [statuses(), a1.catalog().instance("a1", "web")?.checks[0]?.output],
    ["critical", "TTL expired"],
  );
});

test("V2: a check that flaps must pass for 30 s, and fails at once", async () => {
  const { a1, statuses, world } = await withAgents(1);
  const seen = [];
  for (const result of [FAIL, PASS, FAIL, PASS, FAIL, PASS]) {
    await world.finish(world.writes(a1).heartbeat("web", "c", result));
    seen.push(statuses()[0]);
  }
  await world.pass(29_900);
  assert.deepEqual([seen.join(""), statuses()], ["cpcpcc", "critical"]);
  await world.pass(200);
  assert.equal(statuses(), "passing");
});

test("an instance that stays critical goes punctually, but not one in maintenance", async () => {
  const { a1, a2, world } = await withAgents(2, { removeAfterMs: 1_000 });
  await world.finish(world.writes(a1).heartbeat("web", "c", FAIL));
  await world.finish(world.writes(a2).setMaintenance({ id: "web" }, "why"));
  const nodes = () =>
    a2
      .catalog()
      .service("web")
      .entries.map(({ node }) => node.name)
      .join();
  await world.pass(59_900);
  assert.deepEqual([nodes(), available(a2)], ["a1,a2", ""]);
  await world.pass(200);
  assert.equal(nodes(), "a2");
});

test("V4: a node is down after 3 s with gossip's word, after 15 s without, and never by gossip alone", async () => {
  const { a1, kill, statuses, world } = await withAgents(3);
  kill(a1);
  world.cutOff.add("a2");
  world.gossip("a3", "dead");
  await world.pass(1_900);
  assert.equal(statuses(), "passing,passing,passing");
  await world.pass(1_500);
  assert.equal(statuses(), "critical,passing,passing");
  await world.pass(12_000);
  assert.equal(statuses(), "critical,critical,passing");
  world.cutOff.clear();
  await world.pass(1_500);
  assert.equal(statuses(), "critical,passing,passing");
});

test("V3: a new leader, and one that stood still, gives a silent node its full time", async () => {
  const { a1, kill, statuses, world } = await withAgents(1);
  kill(a1);
  await world.pass(1_900);
  world.term++;
  await world.pass(1_500);
  world.stall(20_000);
  await world.pass(1_000);
  assert.equal(statuses(), "passing");
  await world.pass(2_000);
  assert.equal(statuses(), "critical");
});

test("V5: a restart within 30 s changes no index, and the new process runs the checks", async () => {
  const { a1, a2, statuses, world } = await withAgents(2, { intervalMs: 40_000 });
  const { index } = world.leader.catalog().service("web");
  for (const agent of [a1, a2]) {
    await world.finish(agent.stop());
    world.gossip(agent.nodeName, "left");
  }
  await world.pass(25_000);
  const again = world.start("a1");
  await world.pass(4_000);
  assert.equal(again.catalog().service("web").index, index);
  await world.pass(2_000);
  assert.equal(statuses(), "passing,critical");
  await world.pass(35_000);
  assert.equal(statuses(), "critical,critical");
});

test("V6: the brake holds for five minutes; failed checks count meanwhile", async () => {
  const { agents, kill, statuses, world } = await withAgents(5);
  for (const agent of agents.slice(1)) kill(agent);
  await world.pass(290_000);
  await world.finish(world.writes(agents[0] as Registry).heartbeat("web", "c", FAIL));
  assert.equal(statuses(), "critical,passing,passing,passing,passing");
  assert.match(world.leader.warnings().join(), /fallen silent together/);
  await world.pass(15_000);
  assert.doesNotMatch(statuses(), /passing/);
});

test("the instances of a silent node are hidden, come back with it, and are deleted after 72 hours", async () => {
  const { a1, a2, kill, statuses, world } = await withAgents(2, { removeAfterMs: 60_000 });
  for (const agent of [a1, a2]) kill(agent);
  await world.pass(60_000);
  assert.equal(statuses(), "critical,critical");
  await world.pass(5_000);
  assert.deepEqual([statuses(), world.leader.catalog().serviceNames()], ["", []]);
  const again = world.start("a1");
  await world.pass(1_000);
  assert.equal(statuses(), "passing");
  world.stall(72 * 3_600_000);
  await world.pass(16_000);
  assert.equal(again.catalog().node("a2")?.state, "down", "the date alone removes no node");
  await world.pass(3_600_000);
  assert.deepEqual(
    again
      .catalog()
      .nodes()
      .map(({ name }) => name),
    ["a1", "leader"],
  );
});

test("V7: without a member, gossip takes failed and dead instances out, but not the last", async () => {
  const { a1, a2, agents, kill, world } = await withAgents(4);
  world.gossip("a3", "dead");
  await world.pass(3_000);
  assert.equal(available(a1), "a1,a2,a3,a4");
  for (const name of ["leader", "a1", "a2", "a3", "a4"]) world.cutOff.add(name);
  world.leader.halt();
  world.gossip("a4", "left");
  await world.pass(3_000);
  await world.writes(a2).heartbeat("web", "c", FAIL);
  await world.pass(300);
  assert.deepEqual([a1.isCutOff, available(a1)], [true, "a1,a4"]);
  kill(agents[3] as Registry);
  await world.writes(a1).heartbeat("web", "c", FAIL);
  await world.pass(300);
  assert.equal(available(a1), "a1,a2,a3,a4");
});

test("V11: the later of two namesakes at one address keeps the name for as long as it lives", async () => {
  const { a1, world } = await withAgents(1);
  const later = world.start("a1");
  await world.pass(1_000);
  const before = world.entries;
  await world.pass(20_000);
  assert.deepEqual([world.entries, later.warnings()], [before, []]);
  await assert.rejects(
    world.writes(a1).heartbeat("web", "c", PASS),
    /another process has taken the name/,
  );
  later.halt();
  await world.pass(17_000);
  await world.finish(world.writes(a1).heartbeat("web", "c", PASS));
});

test("V11: a namesake elsewhere says why it waits, changes nothing, and gets the name of a holder that is down", async () => {
  const world = new SmallWorld();
  const declared = [newRegistration({ service: "db", isDeclared: true })];
  const holder = world.start("a1", declared);
  await world.pass(1_000);
  const before = world.entries;
  const clone = world.start("a1", [], [], "10.0.0.2");
  await world.pass(20_000);
  const why = /the node at 10.0.0.1 has the name a1 .* this one at 10.0.0.2 waits/;
  assert.match(clone.warnings().join(), why);
  assert.deepEqual(world.warned, clone.warnings());
  const writes = world.writes(clone);
  await assert.rejects(writes.register(web()), why);
  await assert.rejects(writes.deregister({ node: "a1", id: "db" }), why);
  await assert.rejects(writes.removeNode("a1"), why);
  assert.equal(world.entries, before);
  const where = () => [
    world.leader.catalog().node("a1")?.address,
    world.leader.catalog().serviceNames(),
  ];
  await world.finish(holder.stop());
  await world.pass(25_000);
  const again = world.start("a1", declared);
  await world.pass(10_000);
  assert.deepEqual(where(), ["10.0.0.1", ["db"]]);
  again.halt();
  await world.pass(17_000);
  assert.deepEqual([where(), clone.warnings()], [["10.0.0.2", []], []]);
});

test("V18: of two registrations at once with one id of a check, one gets a conflict", async () => {
  const { a1, world } = await withAgents(1);
  const { checks } = web({ id: "same" });
  const both = ["x", "y"].map((service) =>
    world.writes(a1).register(newRegistration({ service, checks })),
  );
  const outcomes = await world.finish(Promise.allSettled(both));
  assert.deepEqual(
    outcomes.map((each) => (each.status === "rejected" ? each.reason.code : "ok")),
    ["ok", "conflict"],
  );
});

test("V17: an overdue check is counted and logged, and the probe of a removed one is ended", async () => {
  const { a1, world } = await withAgents(1);
  const signals: (AbortSignal | undefined)[] = [];
  world.probe = (_check, signal) => new Promise(() => signals.push(signal));
  await world.finish(
    world.writes(a1).register(web({ type: "tcp", target: "db:1", timeoutMs: 5_000 })),
  );
  await world.pass(6_000);
  assert.deepEqual([a1.stats().overdueChecks, world.warned], [0, []]);
  await world.pass(20_000);
  assert.deepEqual(
    [a1.stats().overdueChecks, world.warned.length, signals[0]?.aborted],
    [1, 1, false],
  );
  assert.match(world.warned.join(), /checks are overdue.*"c"/);
  await world.finish(world.writes(a1).deregister({ id: "web" }));
  assert.deepEqual([a1.stats().overdueChecks, signals[0]?.aborted], [0, true]);
});

test("V21: a node removes an instance that its earlier process declared, even if that write comes late", async () => {
  const world = new SmallWorld();
  const [lost, kept] = ["lost", "kept"].map((service) =>
    newRegistration({ service, isDeclared: true }),
  );
  const node = world.start("a1", kept && [kept]);
  await world.pass(5_000);
  await world.finish(world.writes(node).register(lost ?? assert.fail()));
  assert.ok(world.leader.catalog().serviceNames().includes("lost"));
  await world.pass(5_000);
  assert.deepEqual(world.leader.catalog().serviceNames(), ["kept"]);
});

test("V13: a node without a copy refuses reads, and registers what it declares once it has one", async () => {
  const world = new SmallWorld();
  const [one, two] = ["one", "two"].map((service) =>
    newRegistration({ service, isDeclared: true }),
  );
  world.cutOff.add("a1");
  const first = world.start(
    "a1",
    [one, two].filter((each) => each !== undefined),
  );
  await world.pass(2_000);
  assert.throws(() => first.available("one"), /no copy of the registry yet: no member/);
  world.cutOff.clear();
  await world.pass(2_000);
  assert.deepEqual(first.catalog().serviceNames(), ["one", "two"]);
  await world.finish(world.writes(world.leader).deregister({ node: "a1", id: "two" }));
  await world.pass(3_000);
  assert.deepEqual(first.catalog().serviceNames(), ["one"]);
  await world.finish(first.stop());
  const second = world.start("a1", two && [two]);
  await world.pass(1_000);
  assert.deepEqual(second.catalog().serviceNames(), ["two"]);
  await world.finish(second.stop(true));
  assert.equal(world.leader.catalog().node("a1"), undefined);
});

test("V30: a node that somebody else removes returns with its registrations, and one that leaves does not", async () => {
  const { a1, a2, statuses, world } = await withAgents(2);
  const own = world.writes(a1);
  const disk = newCheck({ id: "disk", type: "ttl", intervalMs: 3_600_000, status: "passing" });
  await world.finish(own.setCheck({ id: "" }, disk));
  for (const service of ["db", "gone"])
    await world.finish(own.register(newRegistration({ service })));
  await world.finish(own.setMaintenance({ id: "db" }, "repairs"));
  await world.finish(own.deregister({ id: "gone" }));
  const held = (name: string) => [
    world.leader
      .catalog()
      .node(name)
      ?.checks.map(({ id }) => id),
    ...Array.from(
      world.leader.catalog().instancesOf(name),
      (each) => `${each.id} ${each.maintenance}`,
    ).sort(compareTexts),
  ];

  world.cutOff.add("a1");
  await world.finish(world.writes(world.leader).removeNode("a1"));
  assert.deepEqual(held("a1"), [undefined]);
  world.cutOff.delete("a1");
  await world.pass(5_000);
  assert.deepEqual(held("a1"), [["disk"], "db repairs", "web undefined"]);
  assert.equal(statuses(), "passing,passing");

  await world.finish(world.writes(a2).removeNode("a2"));
  await world.finish(world.writes(a2).register(newRegistration({ service: "new" })));
  await world.pass(5_000);
  assert.deepEqual(held("a2"), [[], "new undefined"]);
});

test("V30: what a client removes before its node has learned of its own removal stays removed", async () => {
  const { a1, world } = await withAgents(1);
  const own = world.writes(a1);
  await world.finish(own.register(newRegistration({ service: "db" })));
  world.cutOff.add("a1");
  await world.finish(world.writes(world.leader).removeNode("a1"));
  world.cutOff.delete("a1");
  const changes = Promise.all([own.deregister({ id: "db" }), own.removeCheck({ id: "web" }, "c")]);
  await Promise.all([changes, world.pass(10_000)]);
  const held = Array.from(world.leader.catalog().instancesOf("a1"), ({ checks, id }) => [
    id,
    checks,
  ]);
  assert.deepEqual(held, [["web", []]]);
});

test("V30: a check from the settings returns with its last result, and not with its first", async () => {
  const world = new SmallWorld();
  const agent = world.start("a1", [{ ...web(), isDeclared: true }]);
  await world.pass(100);
  await world.finish(world.writes(agent).heartbeat("web", "c", FAIL));
  await world.finish(world.writes(world.leader).removeNode("a1"));
  await world.pass(10_000);
  const [check] = world.leader.catalog().instance("a1", "web")?.checks ?? [];
  assert.deepEqual([check?.status, check?.output], [FAIL.status, FAIL.output]);
});
