/**
 * Measures when leases end after their leader was killed, and what that costs the writes. Three
 * processes hold 10,000 leases with a key each. A client renews the first half.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { clusterView, type NodeProcess, withCluster } from "@caucus/cli/testing";
import { WebSocket } from "ws";
import type { BenchRow } from "./bench-row.ts";
import { type LoadResult, runHttpLoad, targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";

const LEASES = 10_000;
const RENEWED = LEASES / 2;
const TTL_MS = 30_000;
/** Each second, so that each lease is renewed every five seconds. */
const RENEWED_AT_ONCE = 1_000;
/** Leases that nobody renews end at the end of this time, and perhaps later. */
const MEASURED_MS = TTL_MS + 5_000;
const WRITERS = 4;

/** The numbers of the leases that have ended, and when. */
type Ends = readonly { readonly number: number; readonly atMs: number }[];

export async function benchLeases(): Promise<readonly BenchRow[]> {
  await withCluster({ ports: "shared" }, async (cluster) => {
    const leader = await cluster.leader();
    const [node] = cluster.nodes.filter((each) => each !== leader) as [NodeProcess];
    await grantAll(leader);
    const socket = await connect(node);
    const renewing = renew(socket);
    const ends = watchEnds(socket);
    const before = await write(node, MEASURED_MS / 10);
    await leader.kill("SIGKILL");
    const electedMs = await eventually("another leader", async () => {
      const { leader: next } = await clusterView(node);
      assert.ok(next !== null && next.id !== leader.label);
      return performance.now();
    });
    await sleep(TTL_MS);
    const meanwhile = await write(node, MEASURED_MS - TTL_MS);
    clearInterval(renewing);
    socket.close();
    printEnds(ends, electedMs);
    printWrites({ "before the kill": before, "while leases end": meanwhile });
  });
  return [];
}

async function grantAll({ apiAddress }: NodeProcess): Promise<void> {
  const numbers = Array.from({ length: LEASES }, (_, place) => place + 1).values();
  const grant = async (): Promise<void> => {
    for (const number of numbers) {
      const path = `/api/kv/leased/${number}?lease=${number}&ttl_ms=${TTL_MS}`;
      const response = await fetch(`http://${apiAddress}${path}`, { method: "PUT", body: "" });
      assert.equal(response.status, 200, await response.text());
    }
  };
  await Promise.all(Array.from({ length: 64 }, grant));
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

function watchEnds(socket: WebSocket): Ends {
  const ends: { number: number; atMs: number }[] = [];
  socket.on("message", (data) => {
    const atMs = performance.now();
    const { events = [] } = JSON.parse(String(data)) as {
      readonly events?: readonly { readonly type: string; readonly key: string }[];
    };
    for (const { key } of events) ends.push({ number: Number(key.split("/")[1]), atMs });
  });
  socket.send(JSON.stringify({ kind: "watch", id: "ends", prefix: "leased/", only: "deletes" }));
  return ends;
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

function printEnds(ends: Ends, electedMs: number): void {
  const seconds = ends
    .filter(({ number }) => number > RENEWED)
    .map(({ atMs }) => ((atMs - electedMs) / 1_000).toFixed(2));
  const times = [seconds[0], seconds[seconds.length >> 1], seconds.at(-1)];
  printTable(
    ["leases", "ended", "first after s", "median s", "last s", "renewed", "ended"],
    [
      [LEASES - RENEWED, seconds.length, ...times.map((each) => each ?? "–")].concat([
        ...[RENEWED, ends.length - seconds.length],
      ]),
    ],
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
