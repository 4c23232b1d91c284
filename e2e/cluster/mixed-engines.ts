import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { eventually, needs } from "@caucus/base/testing";
import {
  clusterView,
  type NodeProcess,
  type ProcessCluster,
  type ProcessClusterOptions,
} from "@caucus/cli/testing";

/** Where RocksDB has no build, the cluster is still worth testing, with LMDB alone. */
const ENGINES = ["lmdb", needs("rocksdb").skip ? "lmdb" : "rocksdb", "lmdb"] as const;

export const MIXED_ENGINES: ProcessClusterOptions = {
  ports: "shared",
  formedBy: (addresses, at) => ["--join", addresses.join(","), "--storage", String(ENGINES[at])],
};

/** Waits until every node, each on its engine, holds the same keys, values and revisions. */
export async function haveEqualHashes({ nodes }: ProcessCluster): Promise<void> {
  const views = await Promise.all(nodes.map(clusterView));
  assert.deepEqual(
    views.map(({ node }) => node.storage),
    ENGINES,
  );
  await eventually("equal hashes", async () => {
    const hashes = await Promise.all(nodes.map(hashOf));
    assert.equal(new Set(hashes).size, 1, hashes.join(", "));
  });
}

async function hashOf(node: NodeProcess): Promise<string> {
  const headers = { accept: "application/x-ndjson" };
  const response = await fetch(`http://${node.apiAddress}/api/kv?consistency=local`, { headers });
  const records = (await response.text()).split("\n").filter((line) => line.includes('"key":'));
  assert.ok(records.length > 0);
  return createHash("sha256").update(records.join()).digest("hex");
}
