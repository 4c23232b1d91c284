/**
 * H73: eight clients count to 10,000 together while leaders are killed, and repeat each request until
 * it is answered. The version of a key counts how often it was written.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, scaled } from "@caucus/base/testing";
import {
  ask,
  type NodeProcess,
  type ProcessCluster,
  readConsistent,
  withCluster,
} from "@caucus/cli/testing";

const CLIENTS = 8;
const INCREMENTS = scaled(10_000, 4_000);
const KILLS = scaled(10, 4);
const KEY = "counter";

/** Counts to INCREMENTS while leaders are killed. Returns how often the key was written. */
async function count(cluster: ProcessCluster, hasSessions: boolean): Promise<number> {
  let begun = 0;
  let answered = 0;
  let repeated = 0;

  const client = async (place: number): Promise<void> => {
    const session = hasSessions ? await openSession(cluster) : undefined;
    for (let sequence = 1; begun < INCREMENTS; sequence++) {
      begun++;
      const tag = session === undefined ? "" : `&session=${session}&sequence=${sequence}`;
      for (let attempt = 0; !(await increment(cluster, place + attempt, tag)); attempt++) {
        repeated++;
      }
      answered++;
    }
  };

  const clients = Promise.all(Array.from({ length: CLIENTS }, (_, place) => client(place)));
  for (let kill = 1; kill <= KILLS; kill++) {
    const target = (kill * INCREMENTS) / (KILLS + 1);
    await eventually("the clients go on", () => answered >= target, 120_000);
    const leader = await cluster.leader();
    await leader.kill("SIGKILL");
    await cluster.leader();
    await leader.start();
    await cluster.ready();
  }
  await clients;
  assert.equal(answered, INCREMENTS);
  assert.ok(repeated > 0, "no request had to be repeated");
  return (await readConsistent(cluster.running[0] as NodeProcess, KEY)).version;
}

async function openSession(cluster: ProcessCluster): Promise<number> {
  const path = "/api/sessions?timeout_ms=25000";
  const { body, status } = await ask(cluster.node(1), path, { json: {} });
  assert.equal(status, 200, JSON.stringify(body));
  return (body as { readonly session: number }).session;
}

/** Returns whether the request was answered with a success. */
async function increment(cluster: ProcessCluster, place: number, tag: string): Promise<boolean> {
  const { running } = cluster;
  const node = running[place % running.length] as NodeProcess;
  const json = { success: [{ op: "put", key: KEY, value: "" }] };
  const path = `/api/txn?timeout_ms=1000${tag}`;
  const answer = await ask(node, path, { json, limitMs: 2_000 }).catch(() => undefined);
  if (answer === undefined || answer.status >= 500) return false;
  assert.equal(answer.status, 200, JSON.stringify(answer.body));
  return true;
}

test(`H73: within sessions, ${INCREMENTS} repeated increments add up through ${KILLS} leader kills`, async () => {
  await withCluster({}, async (cluster) => {
    assert.equal(await count(cluster, true), INCREMENTS);
  });
});

test("H73: without sessions, they do not", async () => {
  await withCluster({}, async (cluster) => {
    assert.ok((await count(cluster, false)) > INCREMENTS);
  });
});
