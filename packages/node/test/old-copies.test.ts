/** N23: a data directory that was restored from a copy, or started twice (docs/design/membership.md). */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { DurableMemory } from "./durable-memory.ts";
import {
  CONCURRENTLY,
  followersOf,
  formCluster,
  get,
  isReady,
  leaderOf,
  put,
  type TestNode,
  until,
  withNodes,
} from "./test-cluster.ts";

type Three = readonly [TestNode, TestNode, TestNode];

/** Stops the node, copies its disk, and starts it again. */
async function backUp(node: TestNode): Promise<DurableMemory> {
  await node.stop();
  const copy = node.disk.copy();
  await node.start();
  await isReady(node);
  return copy;
}

async function handOver(leader: TestNode, target: TestNode): Promise<void> {
  await until(
    async () => {
      // On a busy machine the transfer may come too late, and another node may lead in between.
      await leader.service.transferLeadership(target.label).catch(() => {});
      return target.service.status().role === "leader";
    },
    () => `node ${target.label} leads`,
  );
}

async function refusalOf(node: TestNode): Promise<string> {
  const end = await node.node.ended;
  assert.equal(end.kind, "refused");
  return end.kind === "refused" ? end.error.message : "";
}

/** The leader, the node that will be restored from a copy, and the third one. */
async function rolesOf(nodes: Three): Promise<Three> {
  const [restored, other] = (await followersOf(nodes)) as [TestNode, TestNode];
  return [await leaderOf(nodes), restored, other];
}

describe("an old copy of a data directory", CONCURRENTLY, () => {
  for (const starts of [1, 2, 5]) {
    for (const isLeaderNew of [false, true]) {
      const who = isLeaderNew ? "a new leader" : "the same leader";
      it(`N23: is refused under ${who} when it was started ${starts} times`, async () => {
        await withNodes(3, async (nodes) => {
          await formCluster(nodes);
          const [leader, restored, other] = await rolesOf(nodes);
          const copy = await backUp(restored);
          await put(leader, "a", "1");
          await restored.stop();
          if (isLeaderNew) await handOver(leader, other);
          for (let start = 1; start < starts; start++) copy.open();
          restored.disk = copy;
          await restored.start();
          const message = await refusalOf(restored);
          assert.match(message, /is an old copy: other members have seen a newer state of it/);
          assert.match(message, /run "caucus rejoin --discard-data/);
          assert.equal(await get(other, "a"), "1");
        });
      });
    }
  }
});

describe("an old copy of a data directory and its peers", CONCURRENTLY, () => {
  it("N23: is refused by a member that has only heard of what the copy lacks", async () => {
    await withNodes(3, async (nodes) => {
      await formCluster(nodes);
      const [leader, restored, away] = await rolesOf(nodes);
      await away.stop();
      const copy = await backUp(restored);
      await put(leader, "a", "1");
      await restored.stop();
      // The node that was away learns from the leader which receipts the stopped node's disk has
      // held.
      await away.start();
      const { memberKey } = restored.disk.identity;
      const met = leader.disk.identity.memberKey;
      const known = restored.disk.identity.receipts[memberKey]?.[met];
      await until(
        () => away.disk.identity.receipts[memberKey]?.[met] === known,
        () => "the one that was away is told",
      );
      await leader.stop();
      restored.disk = copy;
      await restored.start();
      assert.match(await refusalOf(restored), /is an old copy/);
      assert.notEqual(away.service.status().role, "leader");
      await leader.start();
      await until(
        () => away.service.readiness().isReady,
        () => "two of three are a quorum",
      );
      assert.equal(await get(away, "a"), "1");
    });
  });

  it("N23: beside the original is refused, and the original stays", async () => {
    await withNodes(4, async ([first, second, third, elsewhere]) => {
      const nodes = [first, second, third] as const;
      await formCluster(nodes);
      const [leader, cloned] = await rolesOf(nodes);
      elsewhere.disk = await backUp(cloned);
      await elsewhere.start({ label: cloned.label });
      assert.match(await refusalOf(elsewhere), /is an old copy/);
      await put(cloned, "a", "1");
      assert.equal(await get(leader, "a"), "1");
    });
  });

  it("N23: is taken only where nobody can know, and there acknowledged writes can be lost", async () => {
    await withNodes(3, async (nodes) => {
      await formCluster(nodes);
      const [leader, restored, away] = await rolesOf(nodes);
      await away.stop();
      const copy = await backUp(restored);
      await put(leader, "a", "1");
      await Promise.all([leader.stop(), restored.stop()]);
      restored.disk = copy;
      // The copy and a member that has missed everything since then form a majority of three.
      await Promise.all([restored.start(), away.start()]);
      await isReady(away);
      assert.equal(await get(away, "a"), undefined);
      // A member that knows about the old copy comes back. Its report must not stop the node that
      // was away.
      await leader.start();
      assert.match(await refusalOf(restored), /is an old copy/);
      assert.equal(away.service.status().state, "running");
    });
  });
});

describe("a disk that has lost nothing", CONCURRENTLY, () => {
  it("T20: is never refused: started often while alone, all at once, and from copies of all", async () => {
    await withNodes(3, async (nodes) => {
      await formCluster(nodes);
      await put(nodes[0], "a", "1");
      const [lonely, ...others] = nodes;
      await Promise.all(others.map((node) => node.stop()));
      for (let start = 0; start < 4; start++) {
        await lonely.stop();
        await lonely.start();
      }
      await Promise.all(others.map((node) => node.start()));
      await Promise.all(nodes.map(isReady));
      await Promise.all(nodes.map((node) => node.stop()));
      for (const node of nodes) node.disk = node.disk.copy();
      await Promise.all(nodes.map((node) => node.start()));
      await Promise.all(nodes.map(isReady));
      assert.equal(await get(lonely, "a"), "1");
    });
  });
});
