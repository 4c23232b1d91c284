/** RocksDB beside LMDB: a cluster of three processes for each, which take turns. */
import { ask, ProcessCluster } from "@caucus/cli/testing";
import type { BenchRow } from "./bench-row.ts";
import { type HttpLoad, runHttpLoad, targetOf } from "./http-load.ts";
import { medianOf } from "./median.ts";
import { printTable } from "./print-table.ts";
import { residentMegabytes } from "./process-usage.ts";
import { writeKeys } from "./write-keys.ts";

const ENGINES = ["rocksdb", "lmdb"];
const KEYS = 200_000;
const VALUE = "v".repeat(100);

type Measure = (cluster: ProcessCluster) => Promise<number>;

const anyKey = (): string => `listed-${String(Math.floor(Math.random() * KEYS)).padStart(6, "0")}`;

const WRITE: HttpLoad["request"] = () => {
  const body = JSON.stringify({ key: anyKey(), value: VALUE });
  return { method: "POST", path: "/api/write", body };
};
const READ: HttpLoad["request"] = () => ({
  method: "GET",
  path: `/api/consistent_read/${anyKey()}`,
});

/** What is measured, and in how many rounds. The table shows their median. */
const ROWS: readonly (readonly [string, number, Measure])[] = [
  ["writing the keys, 1,000 in a request, s", 1, timed(fill)],
  ["database after that, MB", 1, diskMegabytes],
  ["random writes, 64 connections, per s", 5, loaded(WRITE, 64, "perSecond")],
  ["random writes, 64 connections, p99 ms", 3, loaded(WRITE, 64, "p99Ms")],
  ["random writes, 1 connection, median ms", 3, loaded(WRITE, 1, "medianMs")],
  ["random linearizable reads, 64 connections, per s", 5, loaded(READ, 64, "perSecond")],
  [
    "memory of the leader, with mapped files, MB",
    1,
    async (cluster) => residentMegabytes((await cluster.leader()).pid),
  ],
  ["a follower stops and restarts, until it is ready, s", 3, timed(restart)],
  ["a new node joins, until it is ready, s", 1, timed(join)],
];

export async function benchEngines(): Promise<readonly BenchRow[]> {
  const clusters: ProcessCluster[] = [];
  try {
    for (const engine of ENGINES) {
      clusters.push(await ProcessCluster.start({ ports: "shared", flags: ["--storage", engine] }));
    }
    const table: string[][] = [];
    for (const [name, rounds, measure] of ROWS) {
      const sides = clusters.map((cluster) => ({ cluster, figures: [] as number[] }));
      for (let round = 0; round < rounds; round++) {
        for (const { cluster, figures } of sides) figures.push(await measure(cluster));
      }
      const digits = { maximumSignificantDigits: 2 };
      table.push([
        name,
        ...sides.map(({ figures }) => medianOf(figures).toLocaleString("en", digits)),
      ]);
    }
    printTable([`three nodes, ${KEYS.toLocaleString("en")} keys`, ...ENGINES], table);
    return [];
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

function loaded(
  request: HttpLoad["request"],
  connections: number,
  figure: "perSecond" | "medianMs" | "p99Ms",
): Measure {
  return async (cluster) => {
    const targets = [targetOf(await cluster.leader())];
    return (await runHttpLoad({ targets, connections, durationMs: 1_000, request }))[figure];
  };
}

function timed(work: (cluster: ProcessCluster) => Promise<void>): Measure {
  return async (cluster) => {
    const beganMs = performance.now();
    await work(cluster);
    await cluster.ready();
    return (performance.now() - beganMs) / 1_000;
  };
}

async function fill(cluster: ProcessCluster): Promise<void> {
  await writeKeys(targetOf(await cluster.leader()), KEYS);
}

async function diskMegabytes(cluster: ProcessCluster): Promise<number> {
  const { body } = await ask(await cluster.leader(), "/metrics/prometheus");
  return Number(/^caucus_storage_disk_bytes (\d+)/m.exec(String(body))?.[1]) / 1e6;
}

async function restart(cluster: ProcessCluster): Promise<void> {
  const follower = cluster.node(((await cluster.leader()).label % 3) + 1);
  await follower.kill("SIGTERM");
  await follower.start();
}

async function join(cluster: ProcessCluster): Promise<void> {
  const node = await cluster.add({ label: 4, flags: ["--join", cluster.node(1).rpcAddress] });
  await node.start();
}
