import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "@caucus/cli/testing";
import { DELETED_KEYS_MAX, LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "@caucus/kv";
import { type Deletion, measureDeletion } from "./large-deletion.ts";

const LONGEST_KEY_BYTES: number = Math.floor(RANGE_KEY_BYTES_MAX / DELETED_KEYS_MAX);

const CASES: readonly (readonly [what: string, engine: string, deletion: Deletion])[] = [
  ["a range of 100,000 keys", "rocksdb", [0, DELETED_KEYS_MAX, 20, 100]],
  ["the largest range", "rocksdb", [0, DELETED_KEYS_MAX, LONGEST_KEY_BYTES, 1_024]],
  ["a lease of 50,000 keys", "rocksdb", [1, LEASE_KEYS_MAX, 20, 100]],
  ["a range of 100,000 keys", "lmdb", [0, DELETED_KEYS_MAX, 20, 100]],
];

for (const [what, engine, deletion] of CASES) {
  test(`N160: deleting ${what} on ${engine} costs no term and no renewed lease`, (context) =>
    withCluster({ ports: "shared", flags: ["--storage", engine] }, async (cluster) => {
      const costs = await measureDeletion(cluster, deletion);
      context.diagnostic(JSON.stringify(costs));
      assert.deepEqual([costs.termsLost, costs.leasesLost], [0, 0]);
    }));
}
