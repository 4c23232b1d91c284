/** Holders of leases and sessions beside a real deletion, in a cluster with a secret. */
import assert from "node:assert/strict";
import { Agent } from "node:https";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, type Endpoint, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";

const KEYS = 400_000;
const HOLDERS = 150;
/** A holder gives up after this long without a renewal. Consul's shortest TTL is twice as long. */
const TTL_MS = 5_000;

async function fill(node: Endpoint): Promise<void> {
  const value = "v".repeat(100);
  for (let first = 0; first < KEYS; first += 1_000) {
    const success = Array.from({ length: 1_000 }, (_, n) => ({
      op: "put",
      key: `big/${first + n}`,
      value,
    }));
    const { body, status } = await ask(node, "/api/txn?timeout_ms=25000", { json: { success } });
    assert.equal(status, 200, JSON.stringify(body));
  }
}

/** Returns the longest time from the sending of one good renewal to the answer of the next, in ms. */
async function hold(api: ConsulApi, renewal: string, until: AbortSignal): Promise<number> {
  let [renewedMs, longestMs] = [performance.now(), 0];
  for (let isLast = false; !isLast; ) {
    // As in the TypeScript client, both the pause and the life count from the sending.
    await sleep(Math.max(100, renewedMs + TTL_MS / 3 - performance.now()));
    isLast = until.aborted;
    const sentMs = performance.now();
    const answer = await api.ask(renewal, {}).catch(() => undefined);
    if (answer?.status === 404) return Number.POSITIVE_INFINITY;
    longestMs = Math.max(longestMs, performance.now() - renewedMs);
    if (answer?.status === 200) renewedMs = sentMs;
  }
  return longestMs;
}

test("N85 N102: 150 sessions and 150 leases of 5 s outlast a deletion of 400,000 keys", async (t) => {
  await using cluster = await RegistryCluster.start({ size: 3, secret: createSecret() });
  const { members } = cluster;
  const token = await cluster.token("app", "read,write=app/*");
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const leader = await members.leader();
  await fill(leader);
  const deleted = new AbortController();
  t.after(() => deleted.abort());
  // Each holder keeps its connection. A shared pool would open hundreds at the first delay.
  const connect = (count: number): ConsulApi =>
    new ConsulApi(members.node(1 + (count % 3)), headers, new Agent({ keepAlive: true }));
  const holders: Promise<number>[] = [];
  for (let count = 0; count < HOLDERS; count++) {
    const [consul, own] = [connect(count), connect(count)];
    const { ID } = await consul.ok<{ ID: string }>("PUT session/create", { TTL: "10s" });
    holders.push(hold(consul, `PUT session/renew/${ID}`, deleted.signal));
    const { id } = await own.ok<{ id: string }>("POST /api/leases", { ttl_ms: TTL_MS });
    holders.push(hold(own, `POST /api/leases/${id}/keep-alive`, deleted.signal));
  }
  const beganMs = performance.now();
  const json = { success: [{ op: "delete", prefix: "big/" }] };
  await ask(leader, "/api/txn?timeout_ms=500", { json });
  const unready = new Set<string>();
  const isDeletedOn = async (node: Endpoint): Promise<boolean> => {
    const [ready, read] = [
      await ask(node, "/readyz"),
      await ask(node, "/api/kv?prefix=big/&limit=1&consistency=local"),
    ];
    if (ready.status !== 200) unready.add(JSON.stringify(ready.body));
    return Object(read.body).entries?.length === 0;
  };
  while (!(await Promise.all(members.nodes.map(isDeletedOn))).every(Boolean)) {
    assert.ok(performance.now() - beganMs < 300_000, "the deletion must end");
    await sleep(500);
  }
  t.diagnostic(`the deletion took ${Math.round(performance.now() - beganMs)} ms`);
  deleted.abort();
  const gapsMs = await Promise.all(holders);
  t.diagnostic(`the longest time without a renewal was ${Math.round(Math.max(...gapsMs))} ms`);
  assert.equal(gapsMs.filter((gapMs) => gapMs >= TTL_MS).length, 0, "no holder may give up");
  assert.deepEqual([...unready], []);
});
