/** More calls at once than the client sends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { createClient } from "../src/client.ts";
import { CallQueue, countedSlots } from "../src/requests/call-queue.ts";
import { pause } from "../src/requests/scope.ts";
import { retentionAt, scriptedCluster } from "./scripted-cluster.ts";

const WRITTEN = { revision: 10, index: 12, term: 3 };
const OPENED = { session: 3, ttl_ms: 600_000, window: 64 };
const GRANTED = { id: "5", ttl_ms: 3_000, revision: 10 };
const NO_LEADER = { status: 503, code: "no_leader", detail: "no leader", outcome: "not_applied" };

const isWrite = ({ pathname }: URL): boolean => pathname === "/api/write";
const slowly = (ms: number) => pause(ms).then(() => WRITTEN);

/** Counts the calls that have ended so far, by how they have. */
function ends(count: number, call: (key: string) => Promise<unknown>): Record<string, number> {
  const counts: Record<string, number> = {};
  const note = (end: string): void => {
    counts[end] = (counts[end] ?? 0) + 1;
  };
  for (let at = 0; at < count; at++) {
    call(`${at}`).then(
      () => note("ok"),
      ({ code, outcome }: CaucusError) => note(`${code} ${outcome}`),
    );
  }
  return counts;
}

test("calls leave 64 at a time and in order, and outwait their timeout while the queue advances", async (t) => {
  let [open, openMax] = [0, 0];
  const { bodies, client, pass } = scriptedCluster(t, {
    answer() {
      openMax = Math.max(openMax, ++open);
      return slowly(4_000).finally(() => open--);
    },
  });
  const counts = ends(640, (key) => client.write(key, ""));
  await pass(45_000);
  assert.deepEqual([counts, openMax], [{ ok: 640 }, 64]);
  assert.ok(bodies.every((body, at) => JSON.parse(body ?? "").key === `${at}`));
});

test("the time that a program takes to make its calls counts for none of them", async (t) => {
  const { block, client, pass } = scriptedCluster(t, {
    answer: (url) => (url.pathname === "/api/sessions" ? OPENED : slowly(1_000)),
  });
  const session = await client.session();
  for (const keys of [client, session]) {
    const counts = ends(200, (key) => {
      block(100);
      return keys.write(key, "");
    });
    await pass(5_000);
    assert.deepEqual(counts, { ok: 200 });
  }
  await Promise.all([session.close(), pass(2_000)]);
});

test("if the cluster hangs, all calls end after one timeout, and only those that were sent are unknown", async (t) => {
  const { client, pass, requests } = scriptedCluster(t, { answer: () => "hang" });
  const counts = ends(640, (key) => client.write(key, ""));
  const last = assert.rejects(client.write("last", ""), /this call was never sent/);
  await pass(5_100);
  assert.deepEqual(counts, { "timeout unknown": 64, "timeout not_applied": 576 });
  assert.equal(requests.length, 64);
  await last;
});

test("without a leader, local reads that succeed between the writes don't keep them waiting", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer: (url) => (isWrite(url) ? NO_LEADER : { value: null, found: false }),
  });
  const counts = ends(640, (key) => {
    client.readLocal(key).catch(() => {});
    return client.write(key, "");
  });
  await pass(5_100);
  assert.deepEqual(counts, { "no_leader not_applied": 640 });
});

test("the calls in the queue outlast those that a failing node takes with it", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer: ({ host }) => (host === "a" ? pause(1_000).then(() => "cut" as const) : slowly(2_000)),
  });
  const counts = ends(320, (key) => client.write(key, ""));
  await pass(10_000);
  assert.deepEqual(counts, { "unavailable unknown": 64, ok: 256 });
});

test("a call in the queue ends with its own timeout or signal, and is never sent", async (t) => {
  const { client, pass, requests } = scriptedCluster(t, { answer: () => slowly(4_000) });
  const counts = ends(64, (key) => client.write(key, ""));
  const stopping = new AbortController();
  const aborted = ends(1, (key) => client.write(key, "", { signal: stopping.signal }));
  const hasty = ends(1, (key) => client.write(key, "", { timeoutMs: 100 }));
  await pass(50);
  stopping.abort();
  await pass(100);
  assert.deepEqual([aborted, hasty], [{ "aborted not_applied": 1 }, { "timeout not_applied": 1 }]);
  await pass(5_000);
  assert.deepEqual([counts, requests.length], [{ ok: 64 }, 64]);
});

test("a call in the queue sends its arguments as they were", async (t) => {
  const { bodies, client, pass } = scriptedCluster(t, { answer: () => slowly(10) });
  const meta = { place: "" };
  ends(100, (place) => client.services.register("web", { meta: Object.assign(meta, { place }) }));
  await pass(100);
  assert.equal(new Set(bodies).size, 100);
});

test("renewals, watches and locks pass a queue that stands still", async (t) => {
  const { client, pass, requests, subscriptions } = scriptedCluster(t, {
    answer(url) {
      if (isWrite(url)) return "hang";
      if (url.pathname === "/api/kv") return { entries: [], more: false, revision: 10 };
      return url.pathname.startsWith("/api/leases") ? GRANTED : retentionAt(10);
    },
  });
  const stopping = new AbortController();
  const { signal } = stopping;
  const lease = await client.lease({ ttlMs: 3_000, signal });
  const counts = ends(100, (key) => client.write(key, "", { signal }));
  await pass(1);
  const passing = [
    () => client.watch("w", { signal })[Symbol.asyncIterator]().next(),
    () => client.mirror("m", { signal }),
    () => client.lock("l", async () => {}, { signal }),
    () => client.observe("o", { signal })[Symbol.asyncIterator]().next(),
    () => client.balancer("b", { signal }),
    () => client.services.watch({ signal })[Symbol.asyncIterator]().next(),
    () => client.services.heartbeat({ service: "s", id: "i" }, { signal }),
    () => client.addLearner(4, { wait: true, signal }),
  ];
  for (const call of passing) {
    const before = requests.length;
    call().catch(() => {});
    await pass(1);
    assert.ok(requests.length > before, String(call));
  }
  await pass(4_000);
  assert.deepEqual([lease.isAlive, counts], [true, {}]);
  assert.deepEqual(new Set(subscriptions.map(({ kind }) => kind)), new Set(["watch", "acquire"]));
  stopping.abort();
  await pass(5_000);
});

test("a download that is read slowly holds no slot, so its reader can call the client", async () => {
  async function* bytes(): AsyncGenerator<Uint8Array> {
    yield* [Uint8Array.of(1), Uint8Array.of(2)];
  }
  const client = createClient({
    endpoints: ["http://a"],
    callsMax: 1,
    transport: {
      send: async ({ isDownload }) => ({
        status: 200,
        header: () => "c",
        text: JSON.stringify(WRITTEN),
        bytes: isDownload ? bytes() : undefined,
      }),
      subscribe: () => assert.fail(),
    },
  });
  const revisions: number[] = [];
  for await (const _ of client.backup()) revisions.push((await client.write("a", "")).revision);
  assert.deepEqual(revisions, [10, 10]);
});

test("a session's writes wait behind its window and behind other calls, in the order of their numbers", async (t) => {
  const { client, pass, requests } = scriptedCluster(t, {
    answer: (url) => (isWrite(url) ? slowly(2_000) : OPENED),
  });
  await using session = await client.session();
  const plain = ends(320, (key) => client.write(key, ""));
  const numbered = ends(320, (key) => session.write(key, ""));
  await pass(25_000);
  assert.deepEqual([plain, numbered], [{ ok: 320 }, { ok: 320 }]);
  const sequences = requests.flatMap(({ searchParams }) => searchParams.get("sequence") ?? []);
  assert.ok(sequences.length === 320 && sequences.every((text, at) => text === `${at + 1}`));
});

test("if the cluster hangs, a session's writes end after one timeout too", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer: (url) => (isWrite(url) ? "hang" : OPENED),
  });
  await using session = await client.session();
  const counts = ends(320, (key) => session.write(key, ""));
  await pass(5_100);
  assert.deepEqual(counts, { "timeout unknown": 64, "timeout not_applied": 256 });
});

test("a full queue refuses further calls", async () => {
  const queue = new CallQueue(countedSlots(1), { waitingMax: 2 });
  const calls = [1, 2, 3, 4].map((at) =>
    queue.run(1_000, undefined, async () => at).catch((thrown) => CaucusError.from(thrown).code),
  );
  assert.deepEqual(await Promise.all(calls), [1, 2, 3, "overloaded"]);
});
