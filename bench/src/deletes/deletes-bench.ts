/** What it costs to delete the most keys that one revision allows, as a range and with their lease. */
import { withCluster } from "@caucus/cli/testing";
import { DELETED_KEYS_MAX, KEY_BYTES_MAX, LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "@caucus/kv";
import { printTable } from "../report/print-table.ts";
import { type Deletion, measureDeletion } from "./large-deletion.ts";

const DELETIONS: readonly Deletion[] = [
  [0, 5_000, 20, 100],
  [0, 100_000, 20, 100],
  [0, DELETED_KEYS_MAX, 20, 100],
  [1, LEASE_KEYS_MAX, Math.floor(RANGE_KEY_BYTES_MAX / LEASE_KEYS_MAX), 1_024],
  [1, Math.floor(RANGE_KEY_BYTES_MAX / KEY_BYTES_MAX), KEY_BYTES_MAX, 100],
  [10, 50_000, 20, 100],
];

export async function benchDeletes(): Promise<void> {
  const rows: (string | number)[][] = [];
  for (const deletion of DELETIONS) {
    await withCluster({ ports: "shared" }, async (cluster) => {
      const costs = await measureDeletion(cluster, deletion);
      rows.push([
        ...deletion,
        (costs.writesPauseMs / 1_000).toFixed(1),
        ...[costs.slowestProbeMs, costs.renewalsPauseMs, costs.slowestListMs].map(Math.round),
        `${costs.termsLost}, ${costs.leasesLost}`,
        costs.peakMegabytes.map(Math.round).join(", "),
      ]);
    });
  }
  const heads = ["leases", "keys of each, or of the range", "key B", "value B", "writes pause s"];
  const slowest = ["slowest /livez ms", "renewal ms", "list of the range ms"];
  printTable([...heads, ...slowest, "terms, leases lost", "peak MB before, after"], rows);
}
