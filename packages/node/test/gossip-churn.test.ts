/** Nodes that come and go, in virtual time. virtual-fleet.ts says how the clock is scaled. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import type { Chitchat } from "@caucus/chitchat";
import { decodeMessage, encodeMessage } from "@caucus/chitchat/wire";
import { ChitchatGossip } from "../src/gossip/chitchat-gossip.ts";
import { RETENTION_POLICY } from "../src/gossip/retention-policy.ts";
import {
  assertAllLive,
  CLUSTER,
  churn,
  DAY_MS,
  knows,
  SHORT_GRACE_MS,
  VirtualFleet,
} from "./virtual-fleet.ts";

const SERVICE = { type: "api_gateway", host: "127.0.0.1:1", shard: 0 } as const;
/** A table of seven nodes, none of which expires during a test. */
const SMALL = { digestBytesMax: 400, retention: RETENTION_POLICY };

/** Sends a Syn from port 9 that names these nodes. The last one is at that port. */
function tell(node: Chitchat, names: readonly string[], heartbeat = 1n): void {
  const at = (port: number) => ({ host: "127.0.0.1", port });
  const digest = names.map((nodeId, index) => ({
    id: { nodeId, generationId: 1n, gossipAdvertiseAddress: at(8 + names.length - index) },
    heartbeat,
    lastGcVersion: 0n,
    maxVersion: 0n,
  }));
  node.receive(encodeMessage({ kind: "syn", clusterId: node.clusterId, digest }), at(9));
}

const madeUp = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `made-${10_000 + at}`);

test("G35, G36: tables follow the live nodes while five agents are replaced ten times in a day", async () => {
  await churn(5, 1);
});

test("G34: a full table evicts the superseded, those that left, then the longest dead, and no member", async () => {
  const fleet = new VirtualFleet(SMALL);
  const seed = await fleet.member(0);
  const member = await fleet.member(1);
  const [newer, older, left, superseded] = [
    await fleet.agent(2),
    await fleet.agent(3),
    await fleet.agent(4),
    await fleet.agent(5),
  ];
  for (const index of [1, 3, 2]) {
    fleet.run(10_000);
    await fleet.kill(index);
  }
  fleet.run(15_000);
  await fleet.cluster.during(left.leave());
  await fleet.kill(4);
  await fleet.agent(5);
  const evicted: unknown[] = [];
  seed.subscribeMembership(({ id, kind }) => kind === "node-forgotten" && evicted.push(id));
  for (const index of [6, 7, 8, 9]) {
    fleet.run(15_000);
    await fleet.agent(index);
  }
  fleet.run(15_000);
  tell(seed, madeUp(20));
  assert.deepEqual(
    evicted,
    [superseded, left, older, newer].map(({ id }) => id),
  );
  assert.ok(knows(seed, member));
  assertAllLive([...fleet.running.values()]);
});

test("G34: the sender of a digest is admitted first, and is not evicted before it can prove to be live", async () => {
  const fleet = new VirtualFleet(SMALL);
  const node = await fleet.member(0);
  tell(node, [...madeUp(20), "the-sender"]);
  fleet.run(2_000);
  tell(node, madeUp(40));
  assert.ok(node.nodeStates().some(({ id }) => id.nodeId === "the-sender"));
});

test("G34: a peer that keeps offering its dead neither brings them back nor fills its Acks with them", async () => {
  const fleet = new VirtualFleet();
  const node = await fleet.member(0);
  await fleet.member(1, { retention: undefined });
  const dead = await fleet.agent(2);
  fleet.run(5_000);
  await fleet.kill(2);
  fleet.run(2 * SHORT_GRACE_MS);
  const sizes = new Set<number>();
  const receive = node.receive.bind(node);
  node.receive = (datagram, from) => {
    const message = decodeMessage(datagram);
    if (message.kind === "ack") sizes.add(message.delta.length);
    receive(datagram, from);
  };
  fleet.run(5_000);
  assert.deepEqual([knows(node, dead), [...sizes]], [false, [0]]);
});

test("G35: a member's last entry and a node of no cluster keep their day, also if a clock went back", async () => {
  const fleet = new VirtualFleet();
  const seed = await fleet.member(0);
  const plain = { nodeId: "plain", keyValues: { a: "b" } };
  const lives = [await fleet.member(1), await fleet.agent(2, plain)];
  fleet.run(5_000);
  await fleet.kill(2);
  lives.push(await fleet.member(1), await fleet.agent(3, { ...plain, generationId: 1n }));
  fleet.run(2 * SHORT_GRACE_MS);
  await fleet.kill(3);
  await fleet.member(1, {}, false);
  fleet.run(DAY_MS - 1_000);
  assert.deepEqual(
    lives.map((life) => knows(seed, life)),
    [false, false, true, true],
  );
  fleet.run(SHORT_GRACE_MS);
  assert.equal(seed.nodeStates().length, 2);
});

test("G35: a dead agent is passed on for only half of the short grace", async () => {
  const fleet = new VirtualFleet();
  const [seed, dead] = [await fleet.member(0), await fleet.agent(1)];
  fleet.run(5_000);
  await fleet.cluster.during(dead.leave());
  const early = await fleet.agent(2);
  fleet.run(0.6 * SHORT_GRACE_MS);
  const late = await fleet.agent(3);
  fleet.run(3_000);
  assert.deepEqual(
    [seed, early, late].map((node) => knows(node, dead)),
    [true, true, false],
  );
});

test("G35: a partition that outlasts the short grace heals, even without the seed", async () => {
  const fleet = new VirtualFleet();
  await fleet.agent(0);
  const [member, agent] = [await fleet.member(1), await fleet.agent(2)];
  fleet.run(5_000);
  await fleet.kill(0);
  fleet.cluster.network.partition([agent.listenAddress]);
  fleet.run(0.75 * DAY_MS);
  assert.ok(!knows(member, agent));
  fleet.cluster.network.heal();
  fleet.run(10_000);
  assertAllLive([member, agent]);
});

for (const role of ["member", "agent"] as const) {
  test(`G36, N44: a wiped member learns of its cluster from a later ${role} that never saw it run`, async () => {
    const fleet = new VirtualFleet();
    await fleet.member(0);
    await fleet.member(1);
    fleet.run(5_000);
    await fleet.kill(1);
    fleet.run(2 * SHORT_GRACE_MS);
    await fleet[role](2);
    fleet.run(5_000);
    await fleet.kill(0);
    fleet.run(2 * SHORT_GRACE_MS);
    const wiped = await fleet.member(1, { seeds: ["127.0.0.1:10003"] }, false);
    fleet.run(2_000);
    assert.ok(new ChitchatGossip(wiped, SERVICE).isLinkedTo(CLUSTER));
  });
}

test("G36: agents that keep starting do not keep a dead member in circulation", async () => {
  const fleet = new VirtualFleet({ deadNodeGraceMs: 60_000 });
  await fleet.member(0);
  const dead = await fleet.member(1);
  fleet.run(5_000);
  for (let count = 0; count < 15; count++) {
    await fleet.agent(1 + (count % 3));
    fleet.run(6_000);
  }
  for (const node of fleet.running.values()) assert.ok(!knows(node, dead));
});

test("G37: a table that is full of live nodes warns once, refuses an agent and admits a member", async () => {
  const fleet = new VirtualFleet({ digestBytesMax: 4_000 });
  const seed = await fleet.member(0);
  const logged: string[] = [];
  const logger = { ...silentLogger, warn: (text: string) => void logged.push(text) };
  const gossip = new ChitchatGossip(seed, SERVICE, undefined, logger);
  let heartbeat = 1n;
  const runWith = (count: number): void => {
    for (let round = 0; round < 15; round++) {
      tell(seed, madeUp(count).reverse(), heartbeat++);
      fleet.run(1_000);
    }
  };
  runWith(55);
  assert.deepEqual([gossip.warnings(), logged.length], [[], 0]);
  runWith(90);
  const [agent, member] = [await fleet.agent(1), await fleet.member(2)];
  runWith(90);
  assertAllLive([seed, member]);
  assert.ok(!knows(seed, agent));
  assert.match(gossip.warnings().join(), /the gossip table is 100 % full/);
  assert.equal(logged.length, 1);
  fleet.run(40_000);
  assertAllLive([seed, member, agent]);
  assert.deepEqual(gossip.warnings(), []);
});
