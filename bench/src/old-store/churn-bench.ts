/** `npm run bench churn`: whether three members grow or slow down under a load that stays the same. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { compact, latestRevision } from "../etcd-client/checked-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount } from "../product/product-options.ts";
import { printTable } from "../report/print-table.ts";
import { type ClusterTrial, runTrial } from "../runs/cluster-trial.ts";
import { readSize, SIZE_OPTIONS } from "../runs/sized-runs.ts";
import { diskMegabytes, residentMegabytes } from "../systems/process-usage.ts";
import { CHURN_CLIENTS, type ChurnClient } from "./churn-clients.ts";

const GROWTH_MAX = 1.25;
const FIGURES = ["memory, MB", "disk, MB", "p99, ms"] as const;

interface Churn extends ClusterTrial {
  readonly beganMs: number;
  readonly durationMs: number;
  /** Operations a second, of all clients together. */
  readonly rate: number;
  /** Those of the current quarter. */
  readonly latenciesMs: number[];
}

export async function benchChurn(args: readonly string[]): Promise<void> {
  const options = {
    minutes: { type: "string", default: "60" },
    rate: { type: "string", default: "150" },
    ...SIZE_OPTIONS,
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  const durationMs = readSize(values)(60_000 * readCount("--minutes", values.minutes, 1_440));
  const rate = readCount("--rate", values.rate, 10_000);
  await runTrial(values.storage, async (trial) => {
    const churn: Churn = {
      ...trial,
      beganMs: performance.now(),
      durationMs,
      rate,
      latenciesMs: [],
    };
    await Promise.all([report(churn), compactRegularly(churn), ...startClients(churn)]);
  });
}

async function sleepUntil(ms: number): Promise<void> {
  while (performance.now() < ms) await sleep(Math.max(1, Math.ceil(ms - performance.now())));
}

function startClients(churn: Churn): Promise<void>[] {
  const { beganMs, check, durationMs, latenciesMs, ports, rate } = churn;
  const isRunning = (): boolean => performance.now() < beganMs + durationMs;
  // A client waits for each answer, so it takes many to hold the rate while answers are slow.
  const clients = [...ports, ...ports, ...ports].flatMap((port) =>
    Object.entries(CHURN_CLIENTS).map(([name, run]) => ({ port, name, run })),
  );
  const intervalMs = (1_000 * clients.length) / rate;
  return clients.map(async ({ port, name, run }, at) => {
    let dueMs = beganMs + (at * intervalMs) / clients.length;
    const paced: ChurnClient["paced"] = async (operation) => {
      dueMs += intervalMs;
      await sleepUntil(dueMs);
      // Timed from when it was due, every operation that a pause holds up shows that pause.
      return operation().finally(() => latenciesMs.push(performance.now() - dueMs));
    };
    // After an error, a client no longer knows its keys, so it goes on under a new prefix.
    for (let attempt = 0; isRunning(); attempt++) {
      using client = new KvClient(port);
      const prefix = `/${name}/${at}-${attempt}/`;
      await check(`a client "${name}"`, () => run({ client, port, prefix, isRunning, paced }));
    }
  });
}

/** Like Kubernetes, this keeps the history of one interval, so that watches can resume. */
async function compactRegularly({ beganMs, check, durationMs, ports }: Churn): Promise<void> {
  let revision = 0;
  for (let twelfth = 0; twelfth < 12; twelfth++) {
    await sleepUntil(beganMs + (twelfth * durationMs) / 12);
    using client = new KvClient(ports[0] as number);
    await check("a compaction", async () => {
      const earlier = revision;
      revision = await latestRevision(client);
      if (earlier > 1) await compact(client, earlier);
    });
  }
}

async function report(churn: Churn): Promise<void> {
  const { beganMs, check, durationMs, latenciesMs, rate, system } = churn;
  printTable(["quarter", ...FIGURES, "operations/s"], []);
  const quarters: number[][] = [];
  for (const quarter of [1, 2, 3, 4]) {
    const endMs = beganMs + (quarter * durationMs) / 4;
    let [memory, disk, samples] = [0, 0, 0];
    while (performance.now() < endMs) {
      await sleepUntil(Math.min(endMs, performance.now() + 1_000));
      for (const { pid, dataDirectory = "" } of system.nodes) {
        memory += residentMegabytes(pid);
        disk += diskMegabytes(dataDirectory);
        samples++;
      }
    }
    const sorted = Float64Array.from(latenciesMs.splice(0)).sort();
    const p99 = sorted[Math.ceil(0.99 * sorted.length) - 1] ?? Number.NaN;
    const figures = [memory / samples, disk / samples, p99, (4_000 * sorted.length) / durationMs];
    quarters.push(figures);
    console.log(`| ${quarter} | ${figures.map((each) => each.toFixed(1)).join(" | ")} |`);
  }
  const [, second = [], , last = []] = quarters;
  const ratios = last.map((figure, at) => figure / (second[at] as number));
  console.log(`| 4 ÷ 2 | ${ratios.map((each) => each.toFixed(2)).join(" | ")} |`);
  await check("the rate", () =>
    assert.ok(
      [second, last].every((figures) => (figures.at(-1) as number) >= 0.95 * rate),
      `${rate} operations a second were not held`,
    ),
  );
  for (const [at, title] of FIGURES.entries())
    await check(title, () =>
      assert.ok(
        (ratios[at] as number) <= GROWTH_MAX,
        "the last quarter is over 25 % above the second",
      ),
    );
}
