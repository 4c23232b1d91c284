/** Whole nodes over real connections, whose disks are in the state that the test says. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createSecret, NodeSecurity } from "@caucus/security";
import type { DiskReading, DiskSpace, DiskState, StorageMeter } from "@caucus/storage";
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

function spaceIn(state: () => DiskState, bytes = 2 ** 20): DiskSpace {
  return {
    get reading(): DiskReading {
      const free = { bytes, inodes: 1_000 };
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

for (const [freeReserves, valueBytes, isKept] of [
  [0.7, 1_000, true],
  [0.4, 100, true],
  [0.4, 1_000, false],
] as const) {
  test(`K152: with ${freeReserves} reserves free, the expiry of nine values of ${valueBytes} bytes ${isKept ? "keeps" : "compacts"} the history`, async () => {
    await withNodes(1, async ([node]) => {
      const space = spaceIn(() => "ok", Math.floor(freeReserves * 2 ** 24));
      await node.start({ bootstrap: true }, Object.assign(node.disk.open(), { space }));
      await isReady(node);
      const { service } = node;
      const [lease, value] = [7n, new Uint8Array(valueBytes)];
      const success = [..."abcdefghi"].map((name) => ({
        kind: "put" as const,
        key: new TextEncoder().encode(name),
        value,
        lease,
        returnPrevious: false,
      }));
      const { revision } = await eventually("the keys are put in time", async () => {
        await service.write({ kind: "grant-lease", lease, ttlMs: 1_000 });
        return (await service.write({ kind: "transact", conditions: [], success, failure: [] }))
          .result;
      });
      await eventually("the expiry", async () => (await get(node, "a")) === undefined);
      const compacting = service.write({ kind: "compact", revision });
      await (isKept ? compacting : assert.rejects(compacting, { code: "compacted" }));
    });
  });
}

for (const stateLevel of [11, 12]) {
  test(`K152, K153: at level ${stateLevel}, deletions go by the space of a majority`, async () => {
    await withNodes(3, async (nodes) => {
      let state: DiskState = "ok";
      const join = nodes.map((node) => node.address);
      for (const [at, node] of nodes.entries()) {
        const space =
          at === 0 ? spaceIn(() => "ok", 2 ** 40) : spaceIn(() => state, 2 ** 24 + 3_000_000);
        await node.start({ join, stateLevel }, Object.assign(node.disk.open(), { space }));
      }
      const [{ label, service }, other] = nodes;
      await eventually("the level", () => service.status().stateLevel === stateLevel);
      await eventually("the large disk leads", () => service.transferLeadership(label));
      state = "low";
      for (const node of nodes.slice(1))
        await explains(nodes[0], new RegExp(`node ${node.label} is getting full`));
      for (const prefix of [1, 2, 3, 4]) {
        const operations = Array.from({ length: 1_000 }, (_, at) => ({
          kind: "put" as const,
          key: Uint8Array.of(prefix, at >> 8, at),
          value: new Uint8Array(1_000),
        }));
        await service.write({ kind: "batch", operations });
      }
      const remove = (from: number, to: number) =>
        other.service.write({
          kind: "delete-range",
          from: Uint8Array.of(from),
          to: Uint8Array.of(to),
        });
      const refusal = { ...REFUSED, reason: "deletion_too_large", message: /at most 1445 keys/ };
      await assert.rejects(remove(1, 5), refusal);
      const both = await Promise.allSettled([remove(1, 2), remove(2, 3)]);
      assert.deepEqual(both.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
      if (stateLevel === 11) return;
      state = "full";
      await explains(other, /writes that add data are refused/);
      const { revision } = (await remove(1, 5)).result;
      await assert.rejects(service.write({ kind: "compact", revision }), { code: "compacted" });
    });
  });
}

test("N340, N341: every member tells of the fallback, whoever leads, until a retention is chosen", async () => {
  await withNodes(3, async (nodes) => {
    const join = nodes.map((node) => node.address);
    const start = (node: TestNode): Promise<void> => {
      // The first member is in memory. Each of the others has room for 64 KiB of copies.
      const space = node === nodes[0] ? undefined : spaceIn(() => "ok");
      return node.start({ join }, Object.assign(node.disk.open(), { space }));
    };
    const allSay = (ageMaxMs: number): Promise<void> =>
      eventually(`an age of ${ageMaxMs}`, async () => {
        for (const { service } of nodes)
          assert.equal((await service.history()).policy.ageMaxMs, ageMaxMs);
      });
    const [plentiful, small] = nodes;
    const lead = ({ label }: TestNode): Promise<unknown> =>
      eventually(`node ${label} leads`, () => plentiful.service.transferLeadership(label));
    await Promise.all(nodes.map(start));
    const address = { kind: "set-client-address", member: "a", address: "a:2379" } as const;
    await eventually("etcd's API", () =>
      small.service.write(address, { principal: { kind: "member" } }),
    );
    await lead(small);
    await allSay(0);
    for (let count = 0; count < 3; count++) await put(small, "a", "x".repeat(50_000));
    await allSay(3_600_000);
    await lead(plentiful);
    await small.stop();
    await start(small);
    await allSay(3_600_000);
    await small.service.write({ kind: "set-retention", revisionsMax: 9, ageMaxMs: 0, bytesMax: 0 });
    assert.equal((await small.service.history()).policy.ageMaxMs, 0);
  });
});

test("N340, N342: with a secret, a follower with room tells of the fallback, and names the history in a refusal", async () => {
  await withNodes(3, async (nodes) => {
    const [follower, leader] = nodes;
    const [join, ring] = [nodes.map((node) => node.address), [createSecret()] as const];
    let state: DiskState = "ok";
    const meter: StorageMeter = {
      counts: () => ({ groups: 0, syncs: 0, bytesWritten: 0, bytesWaiting: 0 }),
      diskBytes: async () => 2 ** 22,
      reusableBytes: () => 0,
      observe() {},
    };
    for (const node of nodes) {
      const space = spaceIn(() => (node === follower ? "ok" : state), 2 ** 40);
      const security = await NodeSecurity.create({ ring });
      await node.start({ join, security }, Object.assign(node.disk.open(), { meter, space }));
    }
    const address = { kind: "set-client-address", member: "a", address: "a:2379" } as const;
    await eventually("etcd's API", () =>
      leader.service.write(address, { principal: { kind: "member" } }),
    );
    await eventually("a transfer", () => leader.service.transferLeadership(leader.label));
    const write = (bytes: number): Promise<unknown> =>
      follower.service.write(
        { kind: "put", key, value: new Uint8Array(bytes) },
        { principal: { kind: "root" }, timeoutMs: 25_000 },
      );
    for (let count = 0; count < 3; count++) await write(2 ** 20);
    state = "full";
    await eventually(
      "the fallback",
      async () => (await follower.service.history()).isFallback === true,
    );
    const message = /the history takes 2 MiB: "caucus kv compact \d+"/;
    await eventually("a refusal", () => assert.rejects(write(1), { ...REFUSED, message }));
  });
});
