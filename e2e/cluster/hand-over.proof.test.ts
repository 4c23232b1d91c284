import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import {
  metric,
  type NodeProcess,
  type ProcessCluster,
  readConsistent,
  setLags,
  write,
} from "@caucus/cli/testing";
import { ELECTION_TIMEOUT_MS, hangAmidWrite, type Scene, withScene } from "./lagging-members.ts";

const STEPS_DOWN = /stepping down, because the disk hangs and voters can't connect/;
/** A hung leader begins to look for its silent voters after three seconds, so by then it has looked often. */
const STAYS_SECONDS = 8;
const PAUSE_MS = 200;

/** Hangs the disks of `nodes` until each has logged `pattern`, and returns the matches. */
async function hangUntil(
  members: ProcessCluster,
  nodes: readonly NodeProcess[],
  pattern: RegExp,
): Promise<readonly RegExpExecArray[]> {
  const printed = nodes.map(({ output }) => output.length);
  await hangAmidWrite(await members.leader(), nodes);
  return await Promise.all(
    nodes.map((node, at) =>
      eventually(`${pattern}`, () => pattern.exec(node.output.slice(printed[at])) ?? false),
    ),
  );
}

async function recover(members: ProcessCluster, nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) await setLags(node, {});
  for (const node of members.nodes) await eventually("a write", () => write(node, "key", ""));
  await members.ready();
}

/** Hangs the leader's disk until another member leads. Returns how long it has waited, on Raft's clock. */
async function handOver(members: ProcessCluster): Promise<number> {
  const leader = await members.leader();
  const line = /"waitedMs":(\d+).*handing over leadership while the disk hangs/;
  const [match] = await hangUntil(members, [leader], line);
  await members.leader(members.nodes.filter((node) => node !== leader));
  await recover(members, [leader]);
  return Number(match?.[1]);
}

test("R56: a leader whose disk hangs hands over in time, and later once a hand-over has not helped", (t) =>
  withScene(t, { hasSecret: false }, async ({ cluster: { members } }) => {
    const waitsMs = [await handOver(members)];
    // The leader's disk recovers first, or it would hand over for this stall too.
    const leader = await members.leader();
    const all = [leader, ...members.nodes.filter((node) => node !== leader)];
    await hangUntil(members, all, /the disk hangs: a write is still pending/);
    await recover(members, all);
    // Stalls alone delay nothing. It takes a hand-over among members whose disks have all hung.
    waitsMs.push(await handOver(members), await handOver(members));
    t.diagnostic(`the leaders waited ${waitsMs.join(", ")} ms`);
    const doublings = waitsMs.map((ms) => Math.floor(Math.log2(ms / ELECTION_TIMEOUT_MS)));
    assert.deepEqual(doublings, [0, 0, 1]);
  }));

/** Kills a follower, and then hangs the leader's disk, so that nothing commits. Returns that follower. */
async function hangWithoutFollower({ followers: [killed], leader }: Scene): Promise<NodeProcess> {
  await write(leader, "before", "stored");
  await killed.kill();
  await hangAmidWrite(leader, [leader]);
  return killed;
}

test("N334: the followers serve writes if one of them restarts while the leader's disk hangs", (t) =>
  withScene(t, { hasSecret: false }, async (scene) => {
    const { cluster, followers, leader } = scene;
    const killed = await hangWithoutFollower(scene);
    await killed.start();
    await cluster.members.leader(followers);
    for (const node of followers) await eventually("a write", () => write(node, "key", ""));
    // If the handshake had got past the hung disk, an ordinary hand-over would have done this.
    assert.match(leader.output, STEPS_DOWN);
    await recover(cluster.members, [leader]);
  }));

test("N334: while that follower is dead, the leader whose disk hangs stays and serves reads", (t) =>
  withScene(t, { hasSecret: false }, async (scene) => {
    const { cluster, followers, leader } = scene;
    await hangWithoutFollower(scene);
    const running = [leader, followers[1]];
    for (let isOver = false; !isOver; await sleep(PAUSE_MS)) {
      isOver = (await metric(leader, "caucus_raft_disk_wait_seconds")) >= STAYS_SECONDS;
      assert.equal((await readConsistent(leader, "before")).value, "stored");
      assert.doesNotMatch(leader.output, STEPS_DOWN);
    }
    assert.equal(await cluster.members.leader(running), leader);
    await setLags(leader, {});
    for (const node of running) await eventually("a write", () => write(node, "key", ""));
  }));
