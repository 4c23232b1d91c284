import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { FEED_START, readFeedPage, readRegistryHead } from "@caucus/kv";
import { Catalog } from "../src/core/catalog.ts";
import {
  decodeSharedPage,
  encodeSharedPage,
  metaOfFacts,
  newRegistration,
  packRows,
  SharedFeed,
  unpacked,
} from "../src/index.ts";
import { FleetFeed } from "../src/member/fleet-feed.ts";
import { LOADS_MAX, LoadSlots } from "../src/member/load-slots.ts";
import { SmallWorld } from "../testing/small-world.ts";

const NO_GOSSIP = metaOfFacts({ version: "0.6.0" });

/** A state without running nodes, whose instances a test changes. */
async function stateWith(instances: number) {
  const world = new SmallWorld();
  await world.pass(100);
  world.leader.halt();
  for (const name of ["n0", "n1", "n2"]) {
    const definition = {
      name,
      address: "10.0.0.1",
      meta: [],
      gossipName: "",
      session: "",
      owner: "",
    };
    world.write({ kind: "claim-node", definition, ifVersion: 0 });
  }
  const ports = new Map<number, number>();
  /** The sum of all ports, by the index of the registry. */
  const sums = new Map<number, number>();
  let sum = 0;
  /** Port 0 removes the instance. */
  const set = (number: number, port: number) => {
    const [node, id, service] = [`n${number % 3}`, `i${number}`, "web"];
    if (port === (ports.get(number) ?? 0)) return;
    sum += port - (ports.get(number) ?? 0);
    ports.set(number, port);
    const registration = newRegistration({ service, id, port });
    sums.set(
      world.write(
        port === 0
          ? { kind: "deregister-instance", node, id, service, reason: "" }
          : { kind: "register-instance", node, registration, replaces: "", keepsChecks: false },
      ),
      sum,
    );
  };
  for (let number = 0; number < instances; number++) set(number, 1);
  const newCopy = () => {
    const catalog = new Catalog();
    let cursor = FEED_START;
    /** Returns whether the copy has all. */
    return (feed: SharedFeed): boolean => {
      const before = catalog.head.index;
      const page = decodeSharedPage(
        encodeSharedPage(feed.read(world.state, cursor) ?? assert.fail()),
      );
      cursor = page.next;
      if (catalog.take(unpacked(page))) {
        const shown = catalog
          .service("web")
          .entries.reduce((all, { instance }) => all + instance.port, 0);
        assert.equal(shown, sums.get(catalog.head.index));
        assert.ok(catalog.head.index >= before);
      }
      return catalog.head.index === readRegistryHead(world.state).index;
    };
  };
  return { newCopy, set, state: world.state };
}

test("V1 V23: copies that change between members, while the state changes, show only states that it has had", async () => {
  const { newCopy, set } = await stateWith(1_200);
  const rng = createSeededRng(1);
  const feeds = [0, 1, 2].map(() => new SharedFeed(packRows));
  const anyFeed = () => feeds[nextInteger(rng, 3)] ?? assert.fail();
  const [sleeper, copies] = [newCopy(), Array.from({ length: 5 }, newCopy)];
  while (!sleeper(anyFeed()));
  for (let step = 0; step < 450; step++) {
    for (let left = step % 15 === 0 ? 400 : nextInteger(rng, 2); left > 0; left--)
      set(nextInteger(rng, 1_300), nextInteger(rng, 8) && 1 + nextInteger(rng, 60_000));
    if (step % 40 === 0) copies[nextInteger(rng, 5)] = newCopy();
    copies[nextInteger(rng, 5)]?.(anyFeed());
  }
  for (const read of [sleeper, ...copies])
    for (let pages = 0; !read(anyFeed()); pages++) assert.ok(pages < 100, "each copy catches up");
});

test("V23: a first load and a change are read once for all copies", async () => {
  const { newCopy, set, state } = await stateWith(1_200);
  let reads = 0;
  const feed = new SharedFeed((rows) => {
    reads++;
    return packRows(rows);
  });
  const copies = Array.from({ length: 10 }, newCopy);
  for (const read of copies) while (!read(feed));
  assert.equal(reads, 3);
  set(1, 2);
  assert.ok(copies.every((read) => read(feed)));
  assert.equal(reads, 4);
  const { next } = readFeedPage(state, FEED_START) ?? assert.fail();
  assert.equal(feed.read(state, { ...next, seenIndex: next.index + 1 }), undefined);
});

test("V6 V22: an agent without gossip is down after 20 s of silence, unless most are silent", async () => {
  const world = new SmallWorld();
  const names = ["a1", "a2", "a3", "a4"];
  const agents = names.map((name) => world.start(name, [], NO_GOSSIP));
  const down = () => names.filter((name) => world.leader.catalog().node(name)?.state !== "up");
  world.rumours.clear();
  await world.pass(31_000);
  assert.ok(agents.every(({ isCutOff }) => !isCutOff));
  world.cutOff.add("a1");
  await world.pass(18_500);
  assert.deepEqual([down(), agents[0]?.isCutOff], [[], true]);
  await world.pass(1_000);
  assert.deepEqual(down(), ["a1"]);
  for (const name of names) world.cutOff.add(name);
  await world.pass(60_000);
  assert.deepEqual(down(), ["a1"]);
  world.cutOff.clear();
  await world.pass(3_000);
  assert.deepEqual(down(), []);
});

test("V6: when the members are cut off from all agents, those that gossip are not marked down first", async () => {
  const world = new SmallWorld();
  const names = ["gossiper", "a1", "a2", "a3"];
  for (const [at, name] of names.entries()) world.start(name, [], at === 0 ? [] : NO_GOSSIP);
  await world.pass(10_500);
  world.rumours.clear();
  for (const name of names) world.cutOff.add(name);
  await world.pass(60_000);
  assert.equal(world.leader.catalog().node("gossiper")?.state, "up");
});

test("V24: a further load waits until another has ended or stalled, or its own time is over", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const [slots, first] = [new LoadSlots(), {}];
  const take = (waitMs: number, connection = {}) => slots.take(connection, waitMs, () => {});
  for (let count = 0; count < LOADS_MAX; count++)
    assert.ok(await take(1, count === 0 ? first : {}));
  const waits = [take(100), take(100), take(60_000)];
  slots.release(first);
  t.mock.timers.tick(100);
  t.mock.timers.tick(3_000);
  assert.deepEqual(await Promise.all(waits), [true, false, true]);
});

test("V22: below state level 12, a member gives an agent without gossip no page", async () => {
  const feed = new FleetFeed(Object({ access: { level: 11 } }), Object({ cluster: () => "c" }));
  const read = {
    connection: {},
    cursor: FEED_START,
    readsDates: true,
    rightsVersion: 0,
    waitMs: 0,
    onClose() {},
  };
  await assert.rejects(feed.read(read), /level 11, and agents without gossip need 12/);
});
