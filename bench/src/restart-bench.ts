/**
 * `npm run bench restart [BUILD]`: the memory of a node and the time until it is ready, when it is
 * empty and with a million keys. BUILD is a commit or the folder of a built checkout.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type NodeProcess, type ProcessCluster, withCluster } from "@caucus/cli/testing";
import { runHttpLoad, targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";
import { residentMegabytes } from "./process-usage.ts";
import { CAUCUS_REQUESTS } from "./product/caucus-system.ts";
import { withBuild } from "./product/other-build.ts";
import { writeKeys } from "./write-keys.ts";

const KEYS = 1_000_000;
const RESTARTS = 3;
/** V8 gives memory back only after a while without much to do. */
const REST_MS = 45_000;

export async function benchRestart([build = "."]: readonly string[]): Promise<void> {
  await withBuild(build, (checkout) =>
    withCluster(
      { ports: "shared", program: join(checkout, "packages/cli/bin/caucus.js") },
      measure,
    ),
  );
}

async function measure(cluster: ProcessCluster): Promise<void> {
  const leader = await cluster.leader();
  const follower = cluster.nodes.find((node) => node !== leader);
  assert.ok(follower !== undefined);
  const memory = (): string =>
    cluster.nodes.map(({ pid }) => residentMegabytes(pid).toFixed(0)).join(", ");
  printTable(
    ["three nodes, fsync", "measured"],
    [
      ["empty: memory, MB", memory()],
      [`… after ${REST_MS / 1_000} s of rest`, await sleep(REST_MS).then(memory)],
      ["empty: a follower restarts, s until it is ready", await restarts(cluster, follower)],
      [
        "1,000,000 keys, 500 in a request: keys/s",
        Math.round(await writeKeys(targetOf(leader), KEYS)),
      ],
      ["then: memory, MB", memory()],
      [`… after ${REST_MS / 1_000} s of rest`, await sleep(REST_MS).then(memory)],
      ["then: a follower restarts, s", await restarts(cluster, follower)],
      ["then: a new node joins beside 100 writes/s, s", await joinBesideWrites(cluster, leader)],
    ],
  );
}

async function restarts(cluster: ProcessCluster, node: NodeProcess): Promise<string> {
  const seconds: string[] = [];
  for (let restart = 0; restart < RESTARTS; restart++) {
    await node.kill("SIGTERM");
    seconds.push(await secondsToReady(cluster, node));
  }
  return seconds.join(", ");
}

async function joinBesideWrites(cluster: ProcessCluster, leader: NodeProcess): Promise<string> {
  let seconds: string | undefined;
  const writing = runHttpLoad({
    ...{ targets: [targetOf(leader)], connections: 4, durationMs: 600_000, perSecondMax: 100 },
    request: () => (seconds === undefined ? CAUCUS_REQUESTS.write("beside", "x") : undefined),
  });
  const joined = await cluster.add({ label: 4, flags: ["--join", leader.rpcAddress] });
  seconds = await secondsToReady(cluster, joined);
  await writing;
  return seconds;
}

async function secondsToReady(cluster: ProcessCluster, node: NodeProcess): Promise<string> {
  const beganMs = performance.now();
  await node.start();
  await cluster.ready([node]);
  return ((performance.now() - beganMs) / 1_000).toFixed(2);
}
