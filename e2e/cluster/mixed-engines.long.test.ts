import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, needs, SCALE, scaled } from "@caucus/base/testing";
import { metric, readLocal, withCluster, write } from "@caucus/cli/testing";
import { haveEqualHashes, MIXED_ENGINES } from "./mixed-engines.ts";

const KILLS = scaled(10, 3);
/** So short a log that a node needs a snapshot after each kill. */
const flags = ["--compaction-entries", "20", "--compaction-keep-entries", "10"];

test(
  "mixed engines lose no write when leaders are killed, and find their own hashes equal",
  needs("rocksdb"),
  async (t) => {
    await withCluster({ ...MIXED_ENGINES, flags }, async (cluster) => {
      const acknowledged: string[] = [];
      let isWriting = true;
      const writers = cluster.nodes.map(async (node) => {
        for (let count = 0; isWriting; count++) {
          const key = `${node.label}-${count}`;
          await eventually("a write", async () => {
            if (!isWriting) return;
            await write(node, key, key);
            acknowledged.push(key);
          });
        }
      });
      try {
        for (let kill = 0; kill < KILLS; kill++) {
          const leader = await cluster.leader();
          await leader.kill("SIGKILL");
          const enough = acknowledged.length + 200;
          await eventually("more writes", () => acknowledged.length >= enough);
          await leader.start();
          await cluster.ready();
        }
      } finally {
        isWriting = false;
        await Promise.all(writers);
      }
      const revision = await write(await cluster.leader(), "last", "last");
      await haveEqualHashes(cluster);
      for (const key of acknowledged)
        assert.equal((await readLocal(cluster.node(1), key)).value, key);
      // Members compare the hashes of their histories after a start, and then every ten minutes.
      if (SCALE < 1) {
        await Promise.all(cluster.nodes.map((node) => node.kill("SIGTERM")));
        await Promise.all(cluster.nodes.map((node) => node.start()));
      }
      for (const node of cluster.nodes) {
        const isCompared = async (): Promise<boolean> =>
          (await metric(node, "caucus_kv_compared_revision")) >= revision;
        await eventually("a comparison", isCompared, 1_300_000);
        assert.equal(await metric(node, "caucus_kv_differs"), 0);
      }
      const sent = cluster.nodes.map(
        ({ output }) => output.split('"outcome":"delivered"').length - 1,
      );
      assert.ok(Math.max(...sent) > 0, "no snapshot was needed");
      t.diagnostic(`${acknowledged.length} writes; snapshots sent by each node: ${sent}`);
    });
  },
);
