import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { withCluster } from "@caucus/cli/testing";
import { DELETED_KEYS_MAX, LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "@caucus/kv";
import { type Deletion, measureDeletion } from "./large-deletion.ts";

const LONGEST_KEY_BYTES: number = Math.floor(RANGE_KEY_BYTES_MAX / DELETED_KEYS_MAX);

const CASES: readonly (readonly [what: string, engine: string, deletion: Deletion])[] = [
  ["a range", "rocksdb", [0, scaled(DELETED_KEYS_MAX), 20, 100]],
  [
    "a lease with the largest records",
    "rocksdb",
    [1, scaled(LEASE_KEYS_MAX), LONGEST_KEY_BYTES, 1_024],
  ],
  ["a range", "lmdb", [0, scaled(DELETED_KEYS_MAX), 20, 100]],
];

for (const [what, engine, deletion] of CASES) {
  test(`N160: deleting ${what} on ${engine} costs no term and no renewed lease`, (context) =>
    withCluster({ ports: "shared", flags: ["--storage", engine] }, async (cluster) => {
      const costs = await measureDeletion(cluster, deletion);
      context.diagnostic(JSON.stringify(costs));
      assert.deepEqual([costs.termsLost, costs.leasesLost], [0, 0]);
    }));
}
