/**
 * Measures the memory of a node while it sends a million keys as one stream. It must not grow with
 * the keys sent, even while the client reads nothing.
 */
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { withCluster } from "@caucus/cli/testing";
import type { BenchRow } from "./bench-row.ts";
import { targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";
import { residentMegabytes } from "./process-usage.ts";
import { writeKeys } from "./write-keys.ts";

const KEYS = 1_000_000;
const KEYS_PER_ROW = 200_000;
/** The client stops reading for this long, after the first row of keys. */
const PAUSE_MS = 10_000;
const NEWLINE = 0x0a;

export async function benchStream(): Promise<readonly BenchRow[]> {
  await withCluster({ size: 1 }, async (cluster) => {
    const node = cluster.node(1);
    await writeKeys(targetOf(node), KEYS);
    const beganMs = performance.now();
    const rows: (readonly (string | number)[])[] = [];
    const look = (what: string | number): void => {
      const seconds = (performance.now() - beganMs) / 1_000;
      rows.push([what, seconds.toFixed(1), Math.round(residentMegabytes(node.pid))]);
    };
    look(0);
    const headers = { accept: "application/x-ndjson" };
    const { body } = await fetch(`http://${node.apiAddress}/api/kv?prefix=listed-`, { headers });
    let keys = 0;
    for await (const chunk of body ?? []) {
      for (const byte of chunk) {
        if (byte !== NEWLINE || ++keys % KEYS_PER_ROW !== 0) continue;
        look(keys);
        if (keys !== KEYS_PER_ROW) continue;
        await setTimeout(PAUSE_MS);
        look("after a pause of the client");
      }
    }
    assert.equal(keys, KEYS);
    printTable(["keys received", "after s", "node's MB"], rows);
  });
  return [];
}
