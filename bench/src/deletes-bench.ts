/** What it costs to delete the most keys that one revision allows, as a range and with their lease. */
import assert from "node:assert/strict";
import {
  ask,
  clusterView,
  type NodeProcess,
  type ProcessCluster,
  withCluster,
} from "@caucus/cli/testing";
import { DELETED_KEYS_MAX, KEY_BYTES_MAX, LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "@caucus/kv";
import type { BenchRow } from "./bench-row.ts";
import { printTable } from "./print-table.ts";
import { peakMegabytes } from "./process-usage.ts";

/** `leases` have `keys` each, and are revoked at once. Without leases, the keys are a range. */
type Deletion = readonly [leases: number, keys: number, keyBytes: number, valueBytes: number];

const DELETIONS: readonly Deletion[] = [
  [0, 5_000, 20, 100],
  [0, DELETED_KEYS_MAX, 20, 100],
  [0, DELETED_KEYS_MAX, Math.floor(RANGE_KEY_BYTES_MAX / DELETED_KEYS_MAX), 1_024],
  [1, LEASE_KEYS_MAX, 20, 100],
  [1, Math.floor(RANGE_KEY_BYTES_MAX / KEY_BYTES_MAX), KEY_BYTES_MAX, 100],
  [10, LEASE_KEYS_MAX, 20, 100],
];
const PUTS_PER_REQUEST = 500;
const WAIT = { limitMs: 300_000 };

export async function benchDeletes(): Promise<readonly BenchRow[]> {
  const rows: (string | number)[][] = [];
  for (const deletion of DELETIONS) {
    await withCluster({ ports: "shared" }, async (cluster) => {
      rows.push([...deletion, ...(await measure(cluster, deletion))]);
    });
  }
  const heads = ["leases", "keys of each, or of the range", "key B", "value B"];
  printTable([...heads, "gone after s", "terms lost", "peak MB"], rows);
  return [];
}

async function measure(
  cluster: ProcessCluster,
  deletion: Deletion,
): Promise<readonly (string | number)[]> {
  const leader = await cluster.leader();
  const leases = Array.from({ length: deletion[0] }, (_, place) => `${place + 1}`);
  for (const id of leases) await post(leader, "/api/leases", { id, ttl_ms: 3_600_000 });
  for (const lease of leases.length > 0 ? leases : ["0"]) await fill(leader, lease, deletion);
  const { term } = await clusterView(leader);
  const beganMs = performance.now();
  await (leases.length > 0
    ? Promise.all(leases.map((lease) => revoke(leader, lease)))
    : post(leader, "/api/txn", { success: [{ op: "delete", prefix: "doomed/" }] }));
  const seconds = ((performance.now() - beganMs) / 1_000).toFixed(1);
  const terms = (await clusterView(await cluster.leader())).term - term;
  const peak = Math.max(...cluster.nodes.map(({ pid }) => peakMegabytes(pid)));
  return [seconds, terms, peak.toFixed(0)];
}

async function fill(node: NodeProcess, lease: string, deletion: Deletion): Promise<void> {
  const [, keys, keyBytes, valueBytes] = deletion;
  for (let first = 0; first < keys; first += PUTS_PER_REQUEST) {
    const success = Array.from({ length: Math.min(PUTS_PER_REQUEST, keys - first) }, (_, place) => {
      const key = `doomed/${lease}/${first + place}/`.padEnd(keyBytes, "k");
      return { op: "put", key, value: "v".repeat(valueBytes), lease };
    });
    await post(node, "/api/txn", { success });
  }
}

/** Asks until the lease is gone, because an election or the time limit may end a request. */
async function revoke({ apiAddress }: NodeProcess, lease: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const response = await fetch(`http://${apiAddress}/api/leases/${lease}`, { method: "DELETE" });
    await response.arrayBuffer();
    if (response.ok || response.status === 404) return;
  }
  assert.fail(`lease ${lease} was not revoked`);
}

async function post(node: NodeProcess, path: string, json: unknown): Promise<void> {
  const { body, status } = await ask(node, path, { json, ...WAIT });
  assert.ok(status < 300, JSON.stringify(body));
}
