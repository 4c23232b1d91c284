/** Backups of whole nodes, and the clusters that `restore` and `recover` make. */
import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { describe, it } from "node:test";
import { VALUE_BYTES_MAX } from "@caucus/kv";
import type { OpenedStorage } from "@caucus/storage";
import type { ReadOptions } from "../src/api/request-options.ts";
import { type BackupSummary, readBackup } from "../src/backup/read-backup.ts";
import { recoverInto } from "../src/backup/recover-cluster.ts";
import { restoreInto } from "../src/backup/restore-backup.ts";
import { inPieces } from "../testing/backup-damage.ts";
import {
  CONCURRENTLY,
  failureOf,
  followersOf,
  formCluster,
  get,
  isReady,
  leaderOf,
  put,
  saysWhy,
  type TestNode,
  until,
  withNodes,
} from "./test-cluster.ts";

async function summaryOf({ node }: TestNode, options?: ReadOptions): Promise<BackupSummary> {
  return readBackup((await node.backups.open(options)).bytes);
}

/** Gives the node a new disk, and fills it. */
async function refill(
  node: TestNode,
  fill: (storage: OpenedStorage) => Promise<unknown>,
): Promise<void> {
  node.wipe();
  const storage = node.disk.open();
  await fill(storage);
  await storage.close();
}

describe("a backup", CONCURRENTLY, () => {
  for (const damage of ["altered", "missing"])
    it(`N140, N141, N94: has one revision, and ends a member with a key that is ${damage}`, () =>
      withNodes(3, async (nodes) => {
        const [good, , bad] = nodes;
        const storage = bad.disk.open();
        const join = nodes.map(({ address }) => address);
        await Promise.all(
          nodes.map((node) => node.start({ join }, node === bad ? storage : undefined)),
        );
        await Promise.all(nodes.map(isReady));
        for (const key of ["a", "b", "c"]) await put(good, key, "x".repeat(VALUE_BYTES_MAX));
        const { digest, keys } = await summaryOf(bad);
        const open = [await good.node.backups.open(), await good.node.backups.open()];
        await assert.rejects(good.node.backups.open(), /at most 2 backups at once/);
        for (const key of ["b", "z"]) await put(good, key, "later");
        for (const { bytes } of open) {
          const read = await readBackup(bytes);
          assert.deepEqual(
            [keys, read.digest, read.comparedWith.length, read.notCompared],
            [3, digest, 1, undefined],
          );
        }

        await get(bad, "z");
        const key = Buffer.from("dz");
        const altered = Buffer.concat([storage.stateStore.get(key) as Uint8Array, Buffer.of(1)]);
        storage.stateStore.write([{ key, value: damage === "altered" ? altered : undefined }]);
        await put(bad, "a", "after the damage");
        assert.equal((await summaryOf(good)).comparedWith.at(-1), 2);
        await assert.rejects(summaryOf(bad), /of node 3 .*differs? from (those|that) of node/);
        assert.equal((await bad.node.ended).kind, "poisoned");
      }));

  it("N140: waits for a snapshot that has what was acknowledged", () =>
    withNodes(1, async ([node]) => {
      const storage = node.disk.open();
      await node.start({ bootstrap: true }, storage);
      await isReady(node);
      const snapshot = storage.stateStore.snapshot.bind(storage.stateStore);
      const stale = [snapshot()];
      storage.stateStore.snapshot = () => stale.pop() ?? snapshot();
      await put(node, "k", "v");
      assert.equal((await summaryOf(node)).keys, 1);
    }));
});

describe("a new cluster", CONCURRENTLY, () => {
  it("N144, N145: has the keys of its backup, and stays apart from the old one", () =>
    withNodes(3, async ([first, second, old]) => {
      await old.start({ bootstrap: true });
      await isReady(old);
      await put(old, "k", "saved");
      const backup = await buffer((await old.node.backups.open()).bytes);
      await put(old, "k", "lost");
      await old.stop();
      const { disk } = old;
      await refill(first, (storage) => restoreInto(storage, inPieces(backup)));
      await first.start();
      old.wipe();
      for (const node of [second, old]) await node.start({ join: [first.address] });
      await Promise.all([second, old].map(isReady));
      const [before, after] = [await readBackup(inPieces(backup)), await summaryOf(second)];
      assert.equal(after.digest, before.digest);
      assert.ok(after.cluster !== before.cluster && after.revision > 1e9);
      await until(
        () => second.service.status().configuration.voters.length === 3,
        () => "all vote",
      );

      // The founder finds its address in the other cluster, as it would after losing its disk.
      await old.stop();
      old.disk = disk;
      await old.start({ join: [first.address] });
      await saysWhy(old, /node 1 at .* which was restored from this one/);
      await second.stop();
      await second.start({ join: [old.address] });
      await saysWhy(second, /node 3 at .* from which this one was restored/);
      await isReady(second);
      assert.deepEqual([await get(old, "k"), await get(second, "k")], ["lost", "saved"]);
    }));

  it("N140, N146: has the whole log of a survivor, which could make only local backups", () =>
    withNodes(3, async (nodes) => {
      await formCluster(nodes, { raft: { electionTimeoutMs: 1_000, heartbeatIntervalMs: 50 } });
      const [survivor, lost] = [await leaderOf(nodes), await followersOf(nodes)];
      await until(
        async () => {
          await put(survivor, "k", "applied");
          return (await summaryOf(survivor, { consistency: "local" })).completeUntilMs > 0;
        },
        () => "writes have a date",
      );
      for (const node of lost) node.disk.hang();
      // N51: on a busy machine, so short a timeout can pass before the write is appended.
      await until(
        async () => {
          const { error } = await failureOf(put(survivor, "k", "only in the log", 200));
          return error.outcome === "unknown";
        },
        () => "the write is in the log",
      );
      const copy = survivor.disk.copy();
      for (const node of lost) node.disk.resume();
      await Promise.all(lost.map((node) => node.stop()));
      await assert.rejects(summaryOf(survivor, { timeoutMs: 50 }), /leader|time/);
      const local = await summaryOf(survivor, { consistency: "local" });
      assert.ok(local.isLocal && local.completeUntilMs < local.createdAtMs - 100);
      await survivor.stop();

      await refill(survivor, (storage) => recoverInto(storage, copy.open()));
      await Promise.all(nodes.map((node) => node.start({ join: [survivor.address] })));
      for (const node of lost) await saysWhy(node, /restored from this one/);
      assert.equal(await get(survivor, "k"), "only in the log");
      await put(survivor, "k", "new");
      assert.equal(survivor.service.status().peers.length, 1);
    }));
});
