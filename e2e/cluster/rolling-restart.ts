/**
 * A rolling restart as in an operator's script, which continues only when `/readyz` returns 200.
 */
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  type NodeProcess,
  notReadyReasons,
  type ProcessCluster,
  withCluster,
  write,
} from "@caucus/cli/testing";

const VALUE = "x".repeat(64 * 1024);
const WRITERS = 4;

/** A node counts as caught up if it lacks only writes that are at most this old. */
const LAG_MS_MAX = 3_000;

export interface RollingRestart {
  /** How many writes of 64 KiB each node misses while it is down. */
  readonly missed: number;
  readonly log: (line: string) => void;
}

/** Several writers, each of which sends one 64 KiB write after another to the running nodes. */
class Load {
  readonly #cluster: ProcessCluster;
  readonly #writers: readonly Promise<void>[];
  readonly acknowledgedMs: number[] = [performance.now()];
  #isOver = false;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
    this.#writers = Array.from({ length: WRITERS }, (_, writer) => this.#write(writer));
  }

  /** How many writes were acknowledged within the last `ms`. */
  lately(ms: number): number {
    const sinceMs = performance.now() - ms;
    return this.acknowledgedMs.filter((atMs) => atMs >= sinceMs).length;
  }

  longestPauseMs(): number {
    const gaps = this.acknowledgedMs.map(
      (atMs, at) => atMs - (this.acknowledgedMs[at - 1] ?? atMs),
    );
    return Math.round(Math.max(...gaps));
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#writers);
  }

  async #write(writer: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      const { running } = this.#cluster;
      const node = running[count % running.length] as NodeProcess;
      const json = { key: `${writer}-${count % 500}`, value: VALUE };
      const answer = await ask(node, "/api/write?timeout_ms=2000", { json }).catch(() => undefined);
      if (answer?.status === 200) this.acknowledgedMs.push(performance.now());
    }
  }
}

async function revisions(nodes: readonly NodeProcess[]): Promise<readonly number[]> {
  return (await Promise.all(nodes.map(clusterView))).map(({ revision }) => revision);
}

/** Checks that no other node still lacks recent commits when `next` is stopped. */
async function othersAreCaughtUp(
  cluster: ProcessCluster,
  next: NodeProcess,
  load: Load,
  log: RollingRestart["log"],
): Promise<void> {
  const others = cluster.running.filter((node) => node !== next);
  const latest = Math.max(...(await revisions(cluster.running)));
  const lags = (await revisions(others)).map((revision) => Math.max(0, latest - revision));
  const allowed = load.lately(LAG_MS_MAX) + WRITERS;
  const text = others.map(({ label }, at) => `node ${label} lacks ${lags[at]}`).join(", ");
  log(`before node ${next.label} stops: ${text} writes; the limit is ${allowed}`);
  assert.ok(
    lags.every((lag) => lag <= allowed),
    `${text}; the limit is ${allowed}`,
  );
}

/** Restarts every node under load, the first one with an empty disk, the leader last. */
export async function restartAll(options: RollingRestart): Promise<void> {
  await withCluster({ flags: ["--replace-after-ms", "2000"] }, async (cluster) => {
    await write(cluster.node(1), "first", "1");
    const load = new Load(cluster);
    try {
      await restartUnder(load, cluster, options);
    } finally {
      await load.end();
    }
    const { acknowledgedMs } = load;
    options.log(`${acknowledgedMs.length} writes, longest pause ${load.longestPauseMs()} ms`);
  });
}

async function restartUnder(
  load: Load,
  cluster: ProcessCluster,
  { log, missed }: RollingRestart,
): Promise<void> {
  const leader = await cluster.leader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  for (const node of [...followers, leader]) {
    await othersAreCaughtUp(cluster, node, load, log);
    await node.kill("SIGTERM");
    if (node === followers[0]) await rm(node.dataDirectory, { recursive: true });
    const target = load.acknowledgedMs.length + missed;
    await eventually("enough is written", () => load.acknowledgedMs.length >= target, 300_000);
    await node.start();
    log(`node ${node.label} is ready after ${await untilReady(node, log)} ms`);
  }
  await othersAreCaughtUp(cluster, followers[0] as NodeProcess, load, log);
}

/** Waits until the node is ready. Returns how long that took, in ms. */
async function untilReady(node: NodeProcess, log: RollingRestart["log"]): Promise<number> {
  const startMs = performance.now();
  const said = new Set<string>();
  await eventually(`node ${node.label} is ready`, async () => {
    const reasons = await notReadyReasons(node);
    for (const reason of reasons) said.add(reason);
    return reasons.length === 0;
  });
  const reasons = [...said];
  log(`${reasons.length} reasons: ${reasons.slice(0, 5).join("; ")}; …; ${reasons.at(-1)}`);
  return Math.round(performance.now() - startMs);
}
