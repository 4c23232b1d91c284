/**
 * Measures how long clients can't write after the leader is killed or told to stop. Three processes
 * run on RocksDB with default timing. Each client writes continuously, with one request in flight,
 * and moves on to the next node after a failure.
 */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, clusterView, type NodeProcess, ProcessCluster } from "@caucus/cli/testing";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";

export interface FailoverBenchOptions {
  /** Number of leaders to kill with SIGKILL. */
  readonly kills: number;
  /** Number of leaders to stop with SIGTERM. */
  readonly stops: number;
  readonly clients: number;
}

/** What was done to the leader, and how long each interruption lasted. */
export interface FailoverRow {
  readonly event: string;
  readonly measured: string;
  readonly interruptionsMs: readonly number[];
}

/** How long the clients write undisturbed before and after an event. */
const CALM_MS = 1_000;

interface Acknowledgement {
  readonly atMs: number;
  readonly term: number;
}

class Clients {
  readonly #nodes: readonly NodeProcess[];
  readonly #acknowledgements: Acknowledgement[] = [];
  readonly #loops: readonly Promise<void>[];
  #isStopping = false;

  constructor(nodes: readonly NodeProcess[], count: number) {
    this.#nodes = nodes;
    this.#loops = Array.from({ length: count }, (_, client) => this.#write(client));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
  }

  /** Time from `sinceMs` to the first write acknowledged in a later term than `term`. */
  interruption(sinceMs: number, term: number): Promise<number> {
    return eventually("the next leader acknowledges a write", () => {
      const first = this.#acknowledgements.find((write) => write.term > term);
      assert.ok(first !== undefined);
      return first.atMs - sinceMs;
    });
  }

  /** Longest time between two acknowledged writes since `sinceMs`. */
  longestGap(sinceMs: number): number {
    const times = this.#acknowledgements.map(({ atMs }) => atMs).filter((atMs) => atMs >= sinceMs);
    return Math.max(...times.map((atMs, position) => atMs - (times[position - 1] ?? sinceMs)));
  }

  async #write(client: number): Promise<void> {
    let position = client;
    for (let count = 0; !this.#isStopping; count++) {
      const node = this.#nodes[position % this.#nodes.length] as NodeProcess;
      const json = { key: `client-${client}`, value: `${count}` };
      const answer = await ask(node, "/api/write", { json }).catch(() => undefined);
      if (answer?.status === 200) {
        const { term } = answer.body as { readonly term: number };
        this.#acknowledgements.push({ atMs: performance.now(), term });
      } else {
        position += 1;
      }
    }
  }
}

export async function benchFailover(options: FailoverBenchOptions): Promise<FailoverRow[]> {
  const cluster = await ProcessCluster.start({ ports: "shared" });
  const clients = new Clients(cluster.nodes, options.clients);
  try {
    const nothing = await repeat(options.stops, async () => {
      const sinceMs = performance.now();
      await sleep(2 * CALM_MS);
      return clients.longestGap(sinceMs);
    });
    const killed = await repeat(options.kills, async () => {
      const leader = await cluster.leader();
      const { term } = await clusterView(leader);
      const killedMs = performance.now();
      const [, interruptionMs] = await Promise.all([
        leader.kill("SIGKILL"),
        clients.interruption(killedMs, term),
      ]);
      await bringBack(cluster, leader);
      return interruptionMs;
    });
    const stopped = await repeat(options.stops, async () => {
      const leader = await cluster.leader();
      const sinceMs = performance.now();
      await leader.kill("SIGTERM");
      await sleep(CALM_MS);
      const gapMs = clients.longestGap(sinceMs);
      await bringBack(cluster, leader);
      return gapMs;
    });
    const gap = "longest gap between two acknowledged writes";
    return [
      { event: "nothing happens", measured: gap, interruptionsMs: nothing },
      {
        event: "kill -9 of the leader",
        measured: "from the kill to the first write acknowledged by the next leader",
        interruptionsMs: killed,
      },
      { event: "SIGTERM of the leader", measured: gap, interruptionsMs: stopped },
    ];
  } finally {
    await clients.stop();
    await cluster.stop();
  }
}

export function printFailovers(rows: readonly FailoverRow[]): void {
  printTable(
    ["event", "measured", "times", "median ms", "worst ms"],
    rows.map(({ event, measured, interruptionsMs }) => [
      ...[event, measured, `${interruptionsMs.length}`],
      ...[medianOf(interruptionsMs), Math.max(...interruptionsMs)].map((ms) => ms.toFixed(0)),
    ]),
  );
}

async function repeat(times: number, measure: () => Promise<number>): Promise<number[]> {
  const results: number[] = [];
  for (let round = 0; round < times; round++) results.push(await measure());
  return results;
}

async function bringBack(cluster: ProcessCluster, node: NodeProcess): Promise<void> {
  await node.start();
  await cluster.ready();
  await sleep(CALM_MS);
}
