/**
 * 2,000 connections write for a minute as fast as they are answered, and ignore Retry-After. Small
 * writes only queue. Large ones would wait too long, so that many are refused.
 */
import { clusterView, type ProcessCluster, withCluster } from "@caucus/cli/testing";
import type { BenchRow } from "./bench-row.ts";
import { runHttpLoad, targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";
import { CAUCUS_REQUESTS } from "./product/caucus-system.ts";

const PHASES = [
  { name: "warm-up", connections: 64, durationMs: 15_000 },
  // Long enough for RocksDB to merge tables. A database that need not do that yet is faster.
  { name: "before", connections: 256, durationMs: 30_000 },
  { name: "before", connections: 64, durationMs: 5_000 },
  { name: "overload", connections: 2_000, durationMs: 60_000 },
  { name: "the 2 s after", connections: 64, durationMs: 2_000 },
  { name: "then", connections: 64, durationMs: 5_000 },
  { name: "then", connections: 256, durationMs: 10_000 },
];

export async function benchOverload(): Promise<readonly BenchRow[]> {
  const rows: (string | number)[][] = [];
  for (const valueBytes of [100, 30_000]) {
    await withCluster({ ports: "shared" }, async (cluster) => {
      for (const phase of PHASES) rows.push(await measure(cluster, valueBytes, phase));
    });
  }
  const head = [
    "value B",
    "phase",
    "connections",
    "writes/s",
    "p50 ms",
    "p99 ms",
    "term",
    "refused",
  ];
  printTable(head, rows);
  return [];
}

async function measure(
  cluster: ProcessCluster,
  valueBytes: number,
  { connections, durationMs, name }: (typeof PHASES)[number],
): Promise<(string | number)[]> {
  const value = "v".repeat(valueBytes);
  const refusals = new Map<string, number>();
  const { medianMs, p99Ms, perSecond } = await runHttpLoad({
    ...{ targets: cluster.nodes.map(targetOf), connections, durationMs },
    request: (connection, count) =>
      CAUCUS_REQUESTS.write(`key-${(connection + count) % 1_000}`, value),
    refused(answer) {
      const code = /"code":"(\w+)"/.exec(answer)?.[1];
      const kind = `${code} ${/^retry-after:/im.test(answer) ? "with" : "without"} Retry-After`;
      refusals.set(kind, (refusals.get(kind) ?? 0) + 1);
    },
  });
  const { term } = await clusterView(await cluster.leader());
  return [
    ...[valueBytes, name, connections, ...[perSecond, medianMs, p99Ms].map(Math.round), term],
    [...refusals].map(([kind, count]) => `${count} ${kind}`).join(", "),
  ];
}
