/**
 * Measures what watches cost the leader of three processes, and how late events come. Clients write
 * at a fixed rate if they can; the value of each write is the time at which it was sent.
 */
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Address } from "@caucus/base";
import { withCluster } from "@caucus/cli/testing";
import type { BenchRow } from "./bench-row.ts";
import { runHttpLoad, targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";
import { residentMegabytes } from "./process-usage.ts";

const DURATION_MS = 8_000;
const SETTLE_MS = 2_000;
const WRITERS = 64;

interface Scene {
  readonly name: string;
  readonly prefixes: number;
  readonly readers: number;
  /** Clients that open a watch and then read nothing. */
  readonly silent: number;
  /** How many writes per second the clients offer. */
  readonly perSecondMax: number;
}

const MANY = { prefixes: 100, perSecondMax: 2_000 };
const ONE = { prefixes: 1, perSecondMax: 500 };
const NOBODY = { readers: 0, silent: 0 };

const SCENES: readonly Scene[] = [
  { name: "2,000 writes/s, no watches", ...MANY, ...NOBODY },
  { name: "… 1,000 watches of 100 prefixes, half not read", ...MANY, readers: 500, silent: 500 },
  { name: "500 writes/s, no watches", ...ONE, ...NOBODY },
  { name: "… 100 watches of one prefix", ...ONE, readers: 100, silent: 0 },
];

export async function benchWatches(): Promise<readonly BenchRow[]> {
  const rows: (readonly (string | number)[])[] = [];
  await withCluster({ ports: "shared" }, async (cluster) => {
    const leader = await cluster.leader();
    // Warms up the compilers of the nodes.
    await run({ name: "", ...MANY, ...NOBODY }, targetOf(leader));
    for (const scene of SCENES) {
      const { delaysMs, perSecond } = await run(scene, targetOf(leader));
      delaysMs.sort((a, b) => a - b);
      const delay = (share: number): string =>
        delaysMs[Math.floor(delaysMs.length * share)]?.toFixed(0) ?? "";
      rows.push([
        scene.name,
        Math.round(perSecond),
        Math.round(delaysMs.length / (DURATION_MS / 1_000)),
        delay(0.5),
        delay(0.99),
        Math.round(residentMegabytes(leader.pid)),
      ]);
    }
  });
  printTable(["", "writes/s", "events/s", "delay median ms", "p99 ms", "leader MB"], rows);
  return [];
}

async function run(
  { prefixes, readers, silent, perSecondMax }: Scene,
  target: Address,
): Promise<{ readonly perSecond: number; readonly delaysMs: number[] }> {
  const delaysMs: number[] = [];
  const sockets = await Promise.all(
    Array.from({ length: readers + silent }, (_, place) =>
      watch(target, `p${place % prefixes}/`, place < readers ? delaysMs : undefined),
    ),
  );
  // The marks with which all watches begin are not part of the measurement.
  await sleep(SETTLE_MS);
  const { perSecond } = await runHttpLoad({
    targets: [target],
    connections: WRITERS,
    perSecondMax,
    durationMs: DURATION_MS,
    request: (connection, count) => ({
      method: "POST",
      path: "/api/write",
      body: JSON.stringify({
        key: `p${(connection + count * WRITERS) % prefixes}/${count % 10}`,
        value: `sent ${performance.now().toFixed(1)}`,
      }),
    }),
  });
  for (const socket of sockets) socket.destroy();
  return { perSecond, delaysMs };
}

/** `delaysMs`: collects how late each event came; undefined reads nothing after the head. */
export function watch(
  { host, port }: Address,
  prefix: string,
  delaysMs: number[] | undefined,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, host);
    socket.on("error", reject);
    socket.write(`GET /api/watch?prefix=${prefix} HTTP/1.1\r\nHost: ${host}:${port}\r\n\r\n`);
    socket.once("data", () => {
      resolve(socket);
      if (delaysMs === undefined) {
        socket.pause();
        return;
      }
      socket.on("data", (chunk) => {
        const nowMs = performance.now();
        for (const [, sentMs] of chunk.toString("latin1").matchAll(/"sent ([\d.]+)"/g)) {
          delaysMs.push(nowMs - Number(sentMs));
        }
      });
    });
  });
}
