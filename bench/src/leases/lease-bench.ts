/**
 * Measures when leases end after their leader was killed, and what that costs the writes. Three
 * processes hold 10,000 leases with a key each. A client renews the first half.
 *
 * Caucus runs twice. The first ends of leases run code that V8 has not compiled yet. In the second
 * cluster, that has happened before. etcd follows, if it is installed.
 */
import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import type { BenchRow } from "../bench-row.ts";
import { type HttpRequest, type HttpTarget, type LoadResult, runHttpLoad } from "../http-load.ts";
import { printTable } from "../print-table.ts";
import { startCaucus } from "../product/caucus-system.ts";
import { startEtcdIfInstalled } from "../product/product-bench.ts";
import type { System, SystemNode } from "../product/system.ts";
import { CAUCUS_LEASES } from "./caucus-leases.ts";
import { ETCD_LEASES } from "./etcd-leases.ts";
import type { LeaseApi, LeaseConnection } from "./lease-api.ts";

const LEASES = 10_000;
const RENEWED = LEASES / 2;
const TTL_MS = 30_000;
/** Each second, so that each lease is renewed every five seconds. */
const RENEWED_AT_ONCE = 1_000;
/** Writes are measured for this long before the leases are due, and after that. */
const MEASURED_MS = 5_000;
const WRITERS = 4;

/** Caucus ends leases in order of their ids. Watching them all would cost as much as ending them. */
const WATCHED_EVERY = 100;

const COLUMNS = [
  ...["", "renewed, alive", "others, alive", "first end after s", "median", "last"],
  ...["writes/s before", "meanwhile", "p99 ms before", "meanwhile", "ratio"],
];

type Row = readonly (string | number)[];

export async function benchLeases(): Promise<readonly BenchRow[]> {
  const rows = [
    await measure(await startCaucus("the first ends ever"), CAUCUS_LEASES, false),
    await measure(await startCaucus("after others have ended"), CAUCUS_LEASES, true),
  ];
  for (const etcd of await startEtcdIfInstalled()) {
    rows.push(await measure(etcd, ETCD_LEASES, false));
  }
  printTable(COLUMNS, rows);
  return [];
}

/** Stops the system afterwards. */
async function measure(system: System, api: LeaseApi, isWarm: boolean): Promise<Row> {
  const [leader, node] = system.nodes as readonly [SystemNode, SystemNode];
  let stopRenewing = (): void => {};
  try {
    await grantAll(leader, api);
    const electedMs = await replace(leader, node, api);
    const endsMs: number[] = [];
    const ended = (): void => void endsMs.push(performance.now() - electedMs);
    stopRenewing = keepRenewing(await api.connect(node, "left/watched/", ended));
    if (isWarm) await sendAll(node, (lease) => api.grant(LEASES + lease, `early/${lease}`, 2_000));
    // The first writes only warm up the new leader.
    const leftMs = electedMs + TTL_MS - MEASURED_MS - performance.now();
    assert.ok(leftMs > MEASURED_MS, "the machine is too busy: other leases are still ending");
    await write(system, node, leftMs);
    const before = await write(system, node, MEASURED_MS);
    const meanwhile = await write(system, node, MEASURED_MS);
    while ((await api.count(node, "left/")) > 0 && performance.now() < electedMs + 3 * TTL_MS) {
      await write(system, node, 1_000);
    }
    return [
      ...[system.name, await api.count(node, "renewed/"), await api.count(node, "left/")],
      ...[0, endsMs.length >> 1, -1].map((place) => (Number(endsMs.at(place)) / 1_000).toFixed(2)),
      ...[before, meanwhile].map(({ perSecond }) => Math.round(perSecond)),
      ...[before, meanwhile].map(({ p99Ms }) => p99Ms.toFixed(1)),
      (meanwhile.p99Ms / before.p99Ms).toFixed(2),
    ];
  } finally {
    stopRenewing();
    await system.stop();
  }
}

async function grantAll(leader: HttpTarget, api: LeaseApi): Promise<void> {
  const dueMs = performance.now() + TTL_MS;
  await sendAll(leader, (lease) => {
    const kind = lease % WATCHED_EVERY === 0 ? "left/watched" : "left";
    return api.grant(lease, `${lease <= RENEWED ? "renewed" : kind}/${lease}`, TTL_MS);
  });
  assert.ok(
    performance.now() < dueMs,
    "the machine is too busy: leases ended before all were granted",
  );
}

/** Sends the requests of each lease from 1 to LEASES, one after the other on one connection. */
async function sendAll(
  node: HttpTarget,
  requestsOf: (lease: number) => readonly HttpRequest[],
): Promise<void> {
  const waiting: HttpRequest[][] = [];
  let lease = 0;
  await runHttpLoad({
    ...{ targets: [node], connections: 64, durationMs: Number.POSITIVE_INFINITY },
    request(connection) {
      if (!waiting[connection]?.length && lease < LEASES) {
        waiting[connection] = [...requestsOf(++lease)];
      }
      return waiting[connection]?.shift();
    },
  });
}

/** Kills the leader. Returns the time at which `node` knew another one. */
async function replace(leader: SystemNode, node: HttpTarget, api: LeaseApi): Promise<number> {
  const killed = await api.leader(node);
  process.kill(leader.pid, "SIGKILL");
  return eventually("another leader", async () => {
    const next = await api.leader(node);
    assert.ok(next !== undefined && next !== killed);
    return performance.now();
  });
}

/** Returns the function that stops it, and closes the connection. */
function keepRenewing(connection: LeaseConnection): () => void {
  let first = 0;
  const timer = setInterval(() => {
    connection.renew(Array.from({ length: RENEWED_AT_ONCE }, (_, place) => first + place + 1));
    first = (first + RENEWED_AT_ONCE) % RENEWED;
  }, 1_000);
  return () => {
    clearInterval(timer);
    connection.close();
  };
}

function write({ requests }: System, node: HttpTarget, durationMs: number): Promise<LoadResult> {
  return runHttpLoad({
    ...{ targets: [node], connections: WRITERS, durationMs },
    request: (connection, count) => requests.write(`written/${connection}`, `${count}`),
  });
}
