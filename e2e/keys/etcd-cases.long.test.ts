/**
 * H74: cases that need time, a restart or several nodes, and whose answers were looked up in etcd.
 * Those marked "unlike etcd" are listed with their reasons in docs/reference/http-api.md.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { WatchMessageBody } from "@caucus/api";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  type Endpoint,
  type NodeProcess,
  type ProcessCluster,
  readConsistent,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { EventSource } from "@caucus/http/testing";
import { grantLease, leaseExists } from "./lease-client.ts";

/** What a busy machine may add to a time that is promised. */
const SLACK_MS = 2_000;

/** A watch ends with its node. */
function watch({ apiAddress }: Endpoint, query: string): Promise<EventSource> {
  return EventSource.open(`http://${apiAddress}/api/watch?${query}`);
}

/** Waits for `count` revisions, and returns a line for each. */
async function linesOf(source: EventSource, count: number): Promise<readonly string[]> {
  const messages = (await source.revisions(count)) as unknown as readonly WatchMessageBody[];
  return messages.map(({ events, revision }) => {
    return `${revision}: ${events.map(({ key, type }) => `${type} ${key}`).join(", ")}`;
  });
}

/** A request that must succeed. */
async function call(node: Endpoint, path: string, json?: object): Promise<Record<string, unknown>> {
  const { body, status } = await ask(node, `${path}?timeout_ms=25000`, { json });
  assert.equal(status, 200, JSON.stringify(body));
  return body as Record<string, unknown>;
}

async function attach(node: Endpoint, lease: string, ...keys: readonly string[]): Promise<void> {
  const success = keys.map((key) => ({ op: "put", key, value: "", lease }));
  await call(node, "/api/txn", { success });
}

async function remainingMs(node: Endpoint, lease: string): Promise<number> {
  return Number((await call(node, `/api/leases/${lease}`))["remaining_ms"]);
}

async function untilLeft(node: Endpoint, lease: string, leftMs: number): Promise<void> {
  await eventually(`${leftMs} ms left`, async () => (await remainingMs(node, lease)) <= leftMs);
}

function assertWithin(what: string, ms: number, leastMs: number, mostMs: number): void {
  assert.ok(ms >= leastMs && ms <= mostMs, `${what}: ${ms} ms, not ${leastMs} to ${mostMs}`);
}

const ONE_NODE: Readonly<Record<string, (node: NodeProcess) => Promise<void>>> = {
  async "a compaction of everything survives a restart, and so do its deletions"(node) {
    await write(node, "a", "1");
    await call(node, "/api/txn", { success: [{ op: "delete", prefix: "" }] });
    await call(node, "/api/kv/compact", { revision: 3 });
    await node.kill();
    await node.start();
    assert.equal((await call(node, "/api/kv"))["revision"], 3);
    assert.deepEqual(await linesOf(await watch(node, "key=a&revision=3"), 1), ["3: delete a"]);
    assert.equal(await write(node, "a", "2"), 4);
    assert.equal((await readConsistent(node, "a")).version, 1);
    assert.equal((await ask(node, "/api/kv/compact", { json: { revision: 3 } })).status, 410);
    assert.equal((await ask(node, "/api/kv?revision=2")).status, 410);
  },

  async "an idle watch gets marks with the latest revision; unlike etcd, without asking"(node) {
    const source = await watch(node, "key=quiet");
    await source.named("mark");
    const revision = await write(node, "other", "");
    await eventually("a second mark", () => source.events.length > 1, 11_000 + SLACK_MS);
    assert.deepEqual(source.events.at(-1), { name: "mark", id: `${revision}`, data: { revision } });
  },

  async "the keys of a lease expire in one revision, in byte order"(node) {
    const source = await watch(node, "only=deletes&revision=1");
    const grantedMs = performance.now();
    await attach(node, await grantLease(node, 2_000), "ez", "ea", "em");
    assert.deepEqual(await linesOf(source, 1), ["3: expired ea, expired em, expired ez"]);
    assertWithin("its life", performance.now() - grantedMs, 2_000, 2_500 + SLACK_MS);
  },

  async "leases that expire together make a revision each"(node) {
    const source = await watch(node, "only=deletes&revision=1");
    const keys = ["a", "b", "c"];
    await Promise.all(keys.map(async (key) => attach(node, await grantLease(node, 2_000), key)));
    const lines = await linesOf(source, 3);
    assert.match(lines.join("; "), /^5: expired \w; 6: expired \w; 7: expired \w$/);
    assert.deepEqual(lines.map((line) => line.at(-1)).sort(), keys);
  },

  async "the time of a lease runs down, and begins anew with a renewal"(node) {
    const grantedMs = performance.now();
    const lease = await grantLease(node, 10_000);
    await untilLeft(node, lease, 8_800);
    const renewedMs = performance.now();
    assertWithin("losing 1,200 ms", renewedMs - grantedMs, 1_190, 1_500 + SLACK_MS);
    assert.equal((await call(node, `/api/leases/${lease}/keep-alive`, {}))["ttl_ms"], 10_000);
    const leftMs = await remainingMs(node, lease);
    assertWithin("what is left", leftMs, 9_990 - (performance.now() - renewedMs), 10_000);
  },
};

for (const [name, run] of Object.entries(ONE_NODE)) {
  test(`H74: ${name}`, () => withCluster({ size: 1 }, (cluster) => run(cluster.node(1))));
}

const THREE_NODES: Readonly<Record<string, (cluster: ProcessCluster) => Promise<void>>> = {
  async "a lease can be renewed on one node as soon as another has granted it"(cluster) {
    for (let round = 0; round < 30; round++) {
      const lease = await grantLease(cluster.node((round % 3) + 1), 10_000);
      const other = cluster.node(((round + 1) % 3) + 1);
      assert.equal((await call(other, `/api/leases/${lease}/keep-alive`, {}))["ttl_ms"], 10_000);
    }
  },

  async "after the leader's death a lease ends, but not before its time"(cluster) {
    const leader = await cluster.leader();
    const grantedMs = performance.now();
    const lease = await grantLease(leader, 10_000);
    await attach(leader, lease, "a");
    await untilLeft(leader, lease, 3_000);
    await leader.kill();
    const successor = await cluster.leader();
    const electedMs = performance.now();
    const source = await watch(successor, "revision=3");
    assert.deepEqual(await linesOf(source, 1), ["3: expired a"]);
    const mostMs = electedMs - grantedMs + 10_000 + SLACK_MS;
    assertWithin("its life", performance.now() - grantedMs, 10_000, mostMs);
    assert.equal(await leaseExists(successor, lease), false);
  },

  async "the first successor of its leader gives a lease its full time again"(cluster) {
    const leader = await cluster.leader();
    const lease = await grantLease(leader, 5_000);
    await untilLeft(leader, lease, 2_000);
    const transferMs = performance.now();
    await call(leader, "/api/transfer-leadership", {});
    const leftMs = await remainingMs(await cluster.leader(), lease);
    assertWithin("what is left", leftMs, 4_990 - (performance.now() - transferMs), 5_000);
  },

  async "a node without its cluster serves its past; unlike etcd, its watches wait"(cluster) {
    const [node, ...others] = cluster.nodes as [NodeProcess, ...NodeProcess[]];
    const early = await watch(node, "revision=1");
    await write(node, "a", "1");
    await early.revisions(1);
    for (const other of others) await other.kill();
    const lostMs = performance.now();
    assert.match(String((await early.named("waiting")).data["reason"]), /lost its cluster/);
    assertWithin("the silence", performance.now() - lostMs, 0, 10_000 + SLACK_MS);
    const late = await watch(node, "revision=1");
    assert.deepEqual(await linesOf(late, 1), ["2: put a"]);
    assert.equal(early.hasEnded, false);
  },
};

for (const [name, run] of Object.entries(THREE_NODES)) {
  test(`H74: ${name}`, () => withCluster({}, run));
}
