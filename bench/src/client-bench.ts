/** Measures what many users of `@caucus/client` cost a cluster: in a queue, and with flapping watches. */
import { readdirSync } from "node:fs";
import { Agent } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, clusterView, type NodeProcess, withCluster } from "@caucus/cli/testing";
import { type Client, createClient, nodeTransport, type Transport } from "@caucus/client";
import type { BenchRow } from "./bench-row.ts";
import { printTable } from "./print-table.ts";
import { residentMegabytes } from "./process-usage.ts";

type Row = readonly (string | number)[];

const HAND_OVERS = 500;
const CLIENTS = 200;
const WATCHES = 10;
const FLAPS = 50;

/** Lets a node collect its garbage at a signal. Only what is left then says anything of leaks. */
const COLLECTING = [
  "--expose-gc",
  "--import",
  'data:text/javascript,process.on("SIGURG", () => gc())',
];

export async function benchLocks(): Promise<readonly BenchRow[]> {
  const rows: Row[] = [];
  await withCluster({}, async ({ nodes }) => {
    for (const waiters of [10, 10, 100, 1_000]) rows.push(await handOver(nodes, waiters));
  });
  const columns = ["waiters", "log entries per hand-over", "requests", "median ms", "p99 ms"];
  // The first row only warms up.
  printTable(columns, rows.slice(1));
  return [];
}

/** Whoever has held the lock queues again, so the figures include joining the queue. */
async function handOver(nodes: readonly NodeProcess[], waiters: number): Promise<Row> {
  let requests = 0;
  const counted = <Result>(result: Result): Result => {
    requests++;
    return result;
  };
  const { send, subscribe } = nodeTransport();
  const transport: Transport = {
    send: (request) => counted(send(request)),
    subscribe: (...given) => counted(subscribe(...given)),
  };
  const clients = nodes.map((node) => clientOf(node, transport));
  const counts = async (): Promise<readonly [number, number]> => [
    (await clusterView(nodes[0] as NodeProcess)).commit_index,
    requests,
  ];
  const stopping = new AbortController();
  const timesMs: number[] = [];
  let after: readonly number[] = [];
  const work = async (): Promise<void> => {
    if (timesMs.push(performance.now()) <= HAND_OVERS) return;
    after = await counts();
    stopping.abort();
  };
  const contend = async (client: Client): Promise<never> => {
    for (;;) await client.lock("lock", work, { signal: stopping.signal });
  };
  const first = clients[0] as Client;
  let ended: Promise<unknown> | undefined;
  const before = await first.lock("lock", async () => {
    ended = Promise.allSettled(
      Array.from({ length: waiters }, (_, place) => contend(clients[place % 3] as Client)),
    );
    await eventually("all wait", async () => (await first.showLock("lock")).waiters === waiters);
    return counts();
  });
  await ended;
  const gapsMs = timesMs
    .slice(1)
    .map((atMs, place) => atMs - (timesMs[place] as number))
    .sort((a, b) => a - b);
  return [
    waiters,
    ...before.map((count, place) => ((Number(after[place]) - count) / HAND_OVERS).toFixed(2)),
    ...[0.5, 0.99].map((share) => gapsMs[share * HAND_OVERS]?.toFixed(0) ?? ""),
  ];
}

/** Linux only. All watches go to one node, and all their connections are cut again and again. */
export async function benchFlaps(): Promise<readonly BenchRow[]> {
  await withCluster({ size: 1, nodeOptions: COLLECTING }, async (cluster) => {
    const node = cluster.node(1);
    const rows = [await usage("before", node)];
    const agent = new Agent({ keepAlive: true });
    const clients = Array.from({ length: CLIENTS }, () => clientOf(node, nodeTransport({ agent })));
    const watches = clients.flatMap((client) =>
      Array.from({ length: WATCHES }, () => client.watch("", { from: 1 })),
    );
    let changes = 0;
    const loops = Promise.all(
      watches.map(async (watch) => {
        for await (const _ of watch) changes++;
      }),
    );
    for (let flaps = 0; flaps <= FLAPS; flaps++) {
      if (flaps > 0) agent.destroy();
      // Each second cut hits connections that are just coming back.
      if (flaps % 2 === 1) {
        await sleep(20 * flaps);
        continue;
      }
      await clientOf(node, nodeTransport()).write("key", "");
      await eventually(
        "each watch has each change once",
        () => changes === (flaps / 2 + 1) * watches.length,
      );
      if (flaps % FLAPS === 0) rows.push(await usage(`after ${flaps} flaps`, node));
    }
    for (const watch of watches) watch.close();
    await loops;
    agent.destroy();
    await sleep(2_000);
    rows.push(await usage("after the end", node));
    printTable(
      [
        "",
        "connections",
        "watches",
        "descriptors",
        "heap MB",
        "memory MB",
        "clients: descriptors",
        "heap MB",
      ],
      rows,
    );
  });
  return [];
}

function clientOf({ apiAddress }: NodeProcess, transport: Transport): Client {
  return createClient({ endpoints: [`http://${apiAddress}`], timeoutMs: 30_000, transport });
}

async function usage(name: string, node: NodeProcess): Promise<Row> {
  node.signal("SIGURG");
  await sleep(1_000);
  const lines = String((await ask(node, "/metrics/prometheus")).body).split("\n");
  const metric = (series: string): number =>
    Number(
      lines
        .find((line) => line.startsWith(series))
        ?.split(" ")
        .at(-1),
    );
  const counts = [
    'caucus_connections_open{kind="http"',
    "caucus_watches_open",
    "process_open_fds",
  ].map(metric);
  const memory = [metric("nodejs_heap_size_used_bytes") / 1e6, residentMegabytes(node.pid)];
  const own = [readdirSync("/proc/self/fd").length, process.memoryUsage().heapUsed / 1e6];
  return [name, ...[...counts, ...memory, ...own].map(Math.round)];
}
