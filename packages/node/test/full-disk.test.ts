/** Whole nodes over real connections, whose disks are in the state that the test says. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { DiskReading, DiskSpace, DiskState } from "@caucus/storage";
import {
  followersOf,
  get,
  isReady,
  leaderOf,
  put,
  saysWhy,
  type TestNode,
  withNodes,
} from "./test-cluster.ts";

const key = new TextEncoder().encode("a");
const REFUSED = { code: "disk_full", outcome: "not_applied", message: /delete keys/ };

function spaceIn(state: () => DiskState): DiskSpace {
  return {
    get reading(): DiskReading {
      const free = { bytes: 2 ** 20, inodes: 1_000 };
      const sizes = { sizeBytes: 2 ** 30, reserveBytes: 0, reserveTargetBytes: 2 ** 24 };
      return { ...sizes, free, state: state(), isNearlyFull: true, lacks: "space" };
    },
    look: async () => {},
    reclaim: () => {},
  };
}

function explains(node: TestNode, pattern: RegExp): Promise<void> {
  return eventually("an explanation", async () => {
    assert.match((await node.service.explain()).leader.join("; "), pattern);
  });
}

test("the disks of a cluster fill up one after another", async (t) => {
  await withNodes(3, async (nodes) => {
    const states = new Map<TestNode, DiskState>();
    const join = nodes.map((node) => node.address);
    for (const node of nodes) {
      const space = spaceIn(() => states.get(node) ?? "ok");
      await node.start({ join }, Object.assign(node.disk.open(), { space }));
    }
    await Promise.all(nodes.map(isReady));
    const first = await leaderOf(nodes);
    const [second, third] = (await followersOf(nodes)) as [TestNode, TestNode];

    await t.test("a disk that is getting full is a warning", async () => {
      states.set(second, "low");
      await saysWhy(second, /is getting full \(1 MiB free\)/);
      await isReady(second);
      await explains(third, new RegExp(`node ${second.label} is getting full`));
    });

    await t.test("N151: a full leader hands over, and can't be chosen again", async () => {
      states.set(first, "full");
      while (first.service.status().role === "leader") await put(second, "a", "meanwhile");
      await explains(third, new RegExp(`node ${first.label} is full`));
      await assert.rejects(third.service.transferLeadership(first.label), /target is full/);
    });

    await t.test("N152: an exhausted member takes no entries, and stops nothing", async () => {
      states.set(first, "exhausted");
      await explains(third, /reserve is running out/);
      await put(first, "a", "missed");
      assert.equal(await get(third, "a"), "missed");
      assert.equal(await get(first, "a", "local"), "meanwhile");
      await assert.rejects(get(first, "a"), { code: "unavailable", message: /disk is full/ });
      assert.equal(first.service.readiness().isReady, false);
    });

    await t.test("N150: without a majority that has room, only puts are refused", async () => {
      for (const node of nodes) states.set(node, "exhausted");
      await explains(third, /writes that add data are refused/);
      await Promise.all(nodes.map(isReady));
      for (const node of nodes) await assert.rejects(put(node, "a", "refused"), REFUSED);
      assert.equal(await get(first, "a"), "missed");
      const { result } = await third.service.write({ kind: "delete", key });
      await third.service.write({ kind: "compact", revision: result.revision });
      await eventually("a transfer", () => third.service.transferLeadership(first.label));
      await assert.rejects(put(first, "a", "refused"), REFUSED);
      await eventually("a removal", () => first.service.removeMember({ label: third.label }));
    });

    await t.test("puts are taken again as soon as there is room", async () => {
      states.clear();
      await eventually("a put", () => put(second, "a", "again"));
    });
  });
});
