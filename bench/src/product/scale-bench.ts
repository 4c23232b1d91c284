/**
 * `npm run bench -- scale [--full]`: what a write costs as the work grows. Each row takes turns with a
 * plain cluster: three nodes, 64 connections, 1,000 keys of 100 bytes. `--full` adds ten million keys.
 */
import { parseArgs } from "node:util";
import { runHttpLoad } from "../http-load.ts";
import { medianOf } from "../median.ts";
import { printTable } from "../print-table.ts";
import { residentMegabytes } from "../process-usage.ts";
import { watch } from "../watch-bench.ts";
import { writeKeys } from "../write-keys.ts";
import type { BenchCase } from "./bench-case.ts";
import { startCaucusWith } from "./caucus-system.ts";
import { type Measurement, measure, warmUp } from "./rounds.ts";
import type { System, SystemNode } from "./system.ts";

const PLAIN: BenchCase = { operation: "write", connections: 64, at: "all nodes", valueBytes: 100 };
const ROUNDS = 3;
const ROUND_MS = 1_000;

/** Measures one row, in which this differs from the plain case. */
type Row = (name: string, changes?: Partial<BenchCase>) => Promise<void>;
/** Rows that share a cluster. */
type Series = (row: Row, leader: SystemNode) => Promise<void>;

export async function benchScale(args: readonly string[]): Promise<void> {
  const { full } = parseArgs({ args: [...args], options: { full: { type: "boolean" } } }).values;
  const rows: (string | number)[][] = [];
  await withSystem(3, async (plain) => {
    const run = (series: Series, size = 3): Promise<void> =>
      withSystem(size, (system) =>
        series(async (name, changes) => {
          rows.push([name, ...(await compare(system, { ...PLAIN, ...changes }, plain))]);
        }, leaderOf(system)),
      );
    for (const size of [1, 5, 7]) await run((row) => row(`nodes: ${size}`), size);
    await run(byRequests);
    await run(byRecords);
    await run(byKeys([1e4, 1e5, 1e6, ...(full === true ? [1e7] : [])]));
  });
  printTable(["fsync", "writes/s", "÷ plain", "p99 ms", "CPU µs", "leader MB"], rows);
}

const byRequests: Series = async (row, leader) => {
  await row("nodes: 3");
  for (const connections of [1, 16, 256, 1_024, 4_096]) {
    await row(`connections: ${connections}`, { connections });
  }
  for (const length of [100, 1_000]) {
    const opening = Array.from({ length }, (_, place) =>
      watch(leader, `key-${100 + (place % 900)}`, []),
    );
    const sockets = await Promise.all(opening);
    await row(`watchers of one key each: ${length}`);
    for (const socket of sockets) socket.destroy();
  }
  for (const valueBytes of [1_024, 8_192, 65_536])
    await row(`value: ${valueBytes} B`, { valueBytes });
};

const byRecords: Series = async (row, leader) => {
  let granted = 0;
  for (const leases of [10_000, 50_000]) {
    await runHttpLoad({
      ...{ targets: [leader], connections: 256, durationMs: Number.POSITIVE_INFINITY },
      request: () =>
        granted < leases
          ? { method: "PUT", path: `/api/kv/leased-${granted++}?ttl_ms=3600000`, body: "" }
          : undefined,
    });
    await row(`leases: ${leases}`);
  }
  for (const versions of [500_000, 1_000_000]) {
    await writeKeys(leader, 500_000, (number) => `key-${number % 1_000}`);
    await row(`those, and a history of ${versions} more versions`);
  }
};

function byKeys(counts: readonly number[]): Series {
  return async (row, leader) => {
    let written = 0;
    for (const keys of counts) {
      await writeKeys(leader, keys - written, () => `key-${written++}`);
      await row(`keys: ${keys}`, { keys });
    }
  };
}

async function compare(system: System, measured: BenchCase, plain: System): Promise<string[]> {
  const rounds: (Measurement & { readonly ratio: number })[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const { perSecond } = await measure(plain, PLAIN, ROUND_MS);
    // With thousands of connections, one write takes most of a second.
    const own = await measure(system, measured, ROUND_MS + measured.connections);
    rounds.push({ ...own, ratio: own.perSecond / perSecond });
  }
  const medians = (["perSecond", "ratio", "p99Ms", "processorMicros"] as const).map((name) =>
    medianOf(rounds.map((round) => round[name])).toFixed(name === "ratio" ? 2 : 0),
  );
  return [...medians, residentMegabytes(leaderOf(system).pid).toFixed(0)];
}

async function withSystem(size: number, body: (system: System) => Promise<void>): Promise<void> {
  const system = await startCaucusWith("caucus", { size });
  try {
    await warmUp([system], "write");
    await body(system);
  } finally {
    await system.stop();
  }
}

function leaderOf({ nodes }: System): SystemNode {
  return nodes[0] as SystemNode;
}
