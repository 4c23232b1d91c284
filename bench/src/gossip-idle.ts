/** CPU use of one process whose members gossip over real UDP but have nothing new to report. */

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Chitchat,
  createChitchat,
  formatSocketAddress,
  type SealOptions,
} from "@caucus/chitchat";
import type { BenchRow } from "./bench-row.ts";
import { medianOf } from "./median.ts";
import { printTable } from "./print-table.ts";

const INTERVAL_MS = 500;
const MEASURED_MS = 5_000;
/** Plain and sealed runs alternate, so that both meet the same load on the machine. */
const PAIRS = 5;

export async function benchGossipIdle(): Promise<readonly BenchRow[]> {
  const rows: string[][] = [];
  const keys = [{ id: 1, key: randomBytes(32) }];
  for (const size of [5, 100]) {
    const pairs: { readonly plain: number; readonly sealed: number }[] = [];
    for (let pair = 0; pair < PAIRS; pair++) {
      const plain = await measure(size, undefined);
      pairs.push({
        plain,
        sealed: await measure(size, { mode: () => "required", keys: () => keys }),
      });
    }
    const ratios = pairs.map(({ plain, sealed }) => sealed / plain);
    rows.push([
      String(size),
      medianOf(pairs.map(({ plain }) => plain)).toFixed(2),
      medianOf(pairs.map(({ sealed }) => sealed)).toFixed(2),
      medianOf(ratios).toFixed(2),
      ratios.map((ratio) => ratio.toFixed(2)).join(" "),
      (process.memoryUsage().rss / 1_048_576).toFixed(0),
    ]);
  }
  printTable(["members", "CPU plain %", "CPU sealed %", "ratio", "of each pair", "RSS MB"], rows);
  return [];
}

/** Returns the CPU use of the process, in percent of one core. */
async function measure(size: number, seal: SealOptions | undefined): Promise<number> {
  const nodes: Chitchat[] = [];
  for (let at = 0; at < size; at++) {
    const seeds = nodes.slice(0, 1).map((node) => formatSocketAddress(node.listenAddress));
    const nodeId = `node-${10_001 + at}`;
    nodes.push(await createChitchat({ nodeId, seal, seeds, gossipIntervalMs: INTERVAL_MS }));
  }
  for (let tries = 0; tries < 200; tries++) {
    if (nodes.every((node) => node.liveNodes().length === size)) break;
    await sleep(100);
  }
  await sleep(2_000);
  const usage = process.cpuUsage();
  const startMs = performance.now();
  await sleep(MEASURED_MS);
  const { user, system } = process.cpuUsage(usage);
  const share = (user + system) / 10 / (performance.now() - startMs);
  for (const node of nodes) await node.close();
  return share;
}
