import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { clock } from "../src/requests/clock.ts";
import { scriptedCluster } from "./scripted-cluster.ts";

const LEASE = { id: "7", ttl_ms: 9_000 };
const LEASE_GONE = { kind: "error", code: "not_found", reason: "unknown_lease", detail: "" };
const CLAIM = { key: "l/7", lease: "7", token: 5, revision: 5 };

test("a lease is lost within its time after the sending of the last good renewal", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer() {
      const nowMs = performance.now();
      if (nowMs === 0) return LEASE;
      return nowMs > 3_000
        ? "hang"
        : new Promise((resolve) => clock.after(2_000, () => resolve(LEASE)));
    },
  });
  const { signal } = await client.lease({ ttlMs: 9_000 });
  await pass(10_000);
  assert.equal(signal.aborted, false);
  await pass(1_999);
  assert.equal(signal.reason?.code, "lease_lost");
});

test("a lease outlives a node that hangs", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer: ({ host }) => (host === "a" && performance.now() > 0 ? "hang" : LEASE),
  });
  const lease = await client.lease({ ttlMs: 9_000 });
  await pass(60_000);
  assert.ok(lease.isAlive);
});

test("a lease outlives a proxy that answers 500 for a second", async (t) => {
  const isBroken = (): boolean => performance.now() > 0 && performance.now() < 4_000;
  const { client, pass } = scriptedCluster(t, {
    answer: () => (isBroken() ? { status: 500 } : LEASE),
  });
  const lease = await client.lease({ ttlMs: 9_000 });
  await pass(20_000);
  assert.ok(lease.isAlive);
});

test("a lease of a year is renewed three times a year", async (t) => {
  const ttlMs = 365 * 86_400_000;
  const { client, pass, requests } = scriptedCluster(t, {
    answer: () => ({ id: "7", ttl_ms: ttlMs }),
  });
  const lease = await client.lease({ ttlMs });
  await pass(1.1 * ttlMs);
  assert.deepEqual([lease.isAlive, requests.length], [true, 4]);
});

test("a waiter leaves a silent node with the same lease, and takes a new one if that has ended", async (t) => {
  let leases = 0;
  const { client, pass, subscriptions } = scriptedCluster(t, {
    answer: ({ pathname }) =>
      pathname === "/api/leases" ? { ...LEASE, id: `${++leases}` } : undefined,
    streams: [[{ kind: "queued" }], [], [], [LEASE_GONE], [{ kind: "queued" }]],
  });
  const told: string[] = [];
  const onInterrupted = ({ message }: Error): unknown => told.push(message);
  const failed = assert.rejects(
    client.lock("l", () => {}, { ttlMs: 9_000, waitMs: 13_000, onInterrupted }),
    { code: "lock_held" },
  );
  await pass(14_000);
  await failed;
  assert.match(`${told.at(-1)}`, /place in the queue .* its lease 1 has ended/);
  const asked = subscriptions.map((each) => `${each.endpoint} ${"lease" in each && each.lease}`);
  assert.deepEqual(asked, ["http://a 1", "http://b 1", "http://a 1", "http://b 1", "http://b 2"]);
});

test("a suspension of the machine counts against leases, locks and mirrors", async (t) => {
  const { client, pass, suspend } = scriptedCluster(t, {
    answer({ pathname }) {
      if (performance.now() > 0) return "hang";
      if (pathname === "/api/kv") return { entries: [], more: false, revision: 10 };
      return pathname === "/api/leases" ? LEASE : undefined;
    },
    streams: [[], [{ kind: "acquired", ...CLAIM, revision: 10 }]],
  });
  const [asked, unasked] = [
    await client.lease({ ttlMs: 9_000 }),
    await client.lease({ ttlMs: 9_000 }),
  ];
  const mirror = await client.mirror("");
  let isLockLost = false;
  const locked = client.lock("l", async ({ signal }) => {
    await once(signal, "abort");
    isLockLost = true;
  });
  const failed = assert.rejects(locked, { code: "lock_lost" });
  await pass(10);
  suspend(9_000);
  assert.deepEqual([asked.isAlive, mirror.ageMs > 9_000], [false, true]);
  await pass(300);
  assert.deepEqual([unasked.signal.reason?.code, isLockLost], ["lease_lost", true]);
  mirror.close();
  await Promise.all([failed, pass(6_000)]);
});

test("after a short suspension, a lease is renewed at once", async (t) => {
  const { client, pass, requests, suspend } = scriptedCluster(t, { answer: () => LEASE });
  const lease = await client.lease({ ttlMs: 9_000 });
  suspend(8_000);
  await pass(1_000);
  assert.deepEqual([lease.isAlive, requests.length], [true, 2]);
});

test("a lock whose lease can't be renewed is lost, although its work returns", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer: () => (performance.now() === 0 ? LEASE : "cut"),
    streams: [[{ kind: "acquired", ...CLAIM }]],
  });
  const locked = client.lock("l", ({ signal }) => once(signal, "abort"), { ttlMs: 9_000 });
  await Promise.all([assert.rejects(locked, { code: "lock_lost" }), pass(20_000)]);
});
