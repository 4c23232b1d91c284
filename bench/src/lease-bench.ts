/**
 * Measures when leases end after their leader was killed, and what that costs the writes. Three
 * processes hold 10,000 leases with a key each. A client renews the first half.
 *
 * It runs twice. The first end of a lease makes V8 throw away the optimized code for applying entries,
 * and compile it again. In the second cluster, that has happened before.
 */
import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import { ask, clusterView, type NodeProcess, withCluster } from "@caucus/cli/testing";
import { WebSocket } from "ws";
import type { BenchRow } from "./bench-row.ts";
import { type LoadResult, runHttpLoad, targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";

const LEASES = 10_000;
const RENEWED = LEASES / 2;
const TTL_MS = 30_000;
/** Each second, so that each lease is renewed every five seconds. */
const RENEWED_AT_ONCE = 1_000;
/** Writes are measured for this long before the leases are due, and after that. */
const MEASURED_MS = 5_000;
const WRITERS = 4;

/** Leases end in order of their ids. Watching them all would cost as much as ending them. */
const WATCHED_EVERY = 100;

export async function benchLeases(): Promise<readonly BenchRow[]> {
  for (const isWarm of [false, true]) {
    console.log(isWarm ? "\nAfter others have ended:\n" : "As the first that ever end:\n");
    await measure(isWarm);
  }
  return [];
}

async function measure(isWarm: boolean): Promise<void> {
  await withCluster({ ports: "shared" }, async (cluster) => {
    const leader = await cluster.leader();
    const [node] = cluster.nodes.filter((each) => each !== leader) as [NodeProcess];
    const dueMs = performance.now() + TTL_MS;
    await grantAll(leader);
    assert.ok(
      performance.now() < dueMs,
      "the machine is too busy: leases ended before all were granted",
    );
    const socket = await connect(node);
    const renewing = renew(socket);
    const ends = watchEnds(socket);
    await leader.kill("SIGKILL");
    const electedMs = await eventually("another leader", async () => {
      const { leader: next } = await clusterView(node);
      assert.ok(next !== null && next.id !== leader.label);
      return performance.now();
    });
    if (isWarm) await letLeasesEnd(node);
    // The first writes only warm up the new leader.
    const leftMs = electedMs + TTL_MS - MEASURED_MS - performance.now();
    assert.ok(leftMs > MEASURED_MS, "the machine is too busy: other leases are still ending");
    await write(node, leftMs);
    const before = await write(node, MEASURED_MS);
    const meanwhile = await write(node, MEASURED_MS);
    clearInterval(renewing);
    socket.close();
    await printEnds(
      node,
      ends.map((atMs) => atMs - electedMs),
    );
    console.log();
    printWrites({ "just before": before, "while leases end": meanwhile });
  });
}

async function letLeasesEnd(node: NodeProcess): Promise<void> {
  let number = 0;
  await runHttpLoad({
    ...{ targets: [targetOf(node)], connections: 64, durationMs: Number.POSITIVE_INFINITY },
    request: () =>
      ++number > LEASES
        ? undefined
        : { method: "PUT", path: `/api/kv/earlier/${number}?ttl_ms=2000`, body: "" },
  });
}

async function grantAll(node: NodeProcess): Promise<void> {
  let number = 0;
  await runHttpLoad({
    ...{ targets: [targetOf(node)], connections: 64, durationMs: Number.POSITIVE_INFINITY },
    request() {
      if (++number > LEASES) return undefined;
      const kind = number % WATCHED_EVERY === 0 ? "left/watched" : "left";
      const key = `${number <= RENEWED ? "renewed" : kind}/${number}`;
      return { method: "PUT", path: `/api/kv/${key}?lease=${number}&ttl_ms=${TTL_MS}`, body: "" };
    },
  });
}

function connect({ apiAddress }: NodeProcess): Promise<WebSocket> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`ws://${apiAddress}/api/socket`);
    socket.on("open", () => resolve(socket)).on("error", reject);
  });
}

function renew(socket: WebSocket): NodeJS.Timeout {
  let first = 0;
  return setInterval(() => {
    const leases = Array.from({ length: RENEWED_AT_ONCE }, (_, place) => `${first + place + 1}`);
    socket.send(JSON.stringify({ kind: "renew", leases }));
    first = (first + RENEWED_AT_ONCE) % RENEWED;
  }, 1_000);
}

/** Returns the times at which leases have ended so far. */
function watchEnds(socket: WebSocket): readonly number[] {
  const endsMs: number[] = [];
  socket.on("message", (data) => {
    if (String(data).includes('"expired"')) endsMs.push(performance.now());
  });
  socket.send(JSON.stringify({ kind: "watch", id: "ends", prefix: "left/watched/" }));
  return endsMs;
}

function write(node: NodeProcess, durationMs: number): Promise<LoadResult> {
  return runHttpLoad({
    ...{ targets: [targetOf(node)], connections: WRITERS, durationMs },
    request: (connection, count) => {
      const body = JSON.stringify({ key: `written/${connection}`, value: `${count}` });
      return { method: "POST", path: "/api/write", body };
    },
  });
}

async function printEnds(node: NodeProcess, endsMs: readonly number[]): Promise<void> {
  const alive = async (prefix: string): Promise<number> =>
    ((await ask(node, `/api/kv?prefix=${prefix}&count_only=true`)).body as { count: number }).count;
  const seconds = [0, endsMs.length >> 1, -1].map((place) =>
    (Number(endsMs.at(place)) / 1_000).toFixed(2),
  );
  printTable(
    ["renewed", "alive", "not renewed", "alive", "first end after s", "median", "last"],
    [[RENEWED, await alive("renewed/"), LEASES - RENEWED, await alive("left/"), ...seconds]],
  );
}

function printWrites(results: Readonly<Record<string, LoadResult>>): void {
  printTable(
    ["", "writes/s", "median ms", "p99 ms"],
    Object.entries(results).map(([name, { medianMs, p99Ms, perSecond }]) => [
      ...[name, Math.round(perSecond), medianMs.toFixed(1), p99Ms.toFixed(1)],
    ]),
  );
}
