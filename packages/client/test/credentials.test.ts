import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { createServer } from "node:tls";
import { createClient, nodeTransport } from "../src/index.ts";
import { startFakeNode } from "./fake-node.ts";
import { scriptedCluster } from "./scripted-cluster.ts";

const UNAUTHENTICATED = { status: 401, code: "unauthenticated", detail: "expired" };
const DENIED = { status: 403, code: "permission_denied", detail: "no" };
const LEASE = { id: "7", ttl_ms: 9_000 };

for (const refusal of [UNAUTHENTICATED, DENIED]) {
  const { code, status } = refusal;

  test(`${status} is final for a call, and for a lease`, async (t) => {
    const { client, pass, requests } = scriptedCluster(t, {
      token: "t",
      answer: ({ pathname }) => (pathname === "/api/leases" ? LEASE : refusal),
    });
    await assert.rejects(client.write("k", "v"), { code, outcome: "not_applied" });
    const { signal } = await client.lease({ ttlMs: 9_000 });
    await pass(3_100);
    assert.deepEqual([signal.reason?.cause.code, requests.length], [code, 3]);
  });

  test(`${status} is final for a watch, a mirror and a wait for a lock`, async (t) => {
    const page = { revision: 10, entries: [], more: false };
    const answers: Record<string, Record<string, unknown>> = {
      "/api/leases": LEASE,
      "/api/kv": page,
    };
    const { client, pass, subscriptions } = scriptedCluster(t, {
      token: "t",
      answer: ({ pathname }) => (performance.now() > 0 ? refusal : answers[pathname]),
      streams: Array(3).fill([{ kind: "error", ...refusal }]),
    });
    const mirror = await client.mirror("a/");
    await Promise.all([
      assert.rejects(client.watch("a/")[Symbol.asyncIterator]().next(), { code }),
      assert.rejects(
        client.lock("l", () => {}),
        { code },
      ),
      pass(1_000),
    ]);
    assert.deepEqual([mirror.signal.reason?.code, subscriptions.length], [code, 3]);
  });
}

test("calls share one fresh token, and give up if that is refused too", async (t) => {
  let [made, good] = [0, "Bearer t2"];
  const { client } = scriptedCluster(t, {
    token: async () => `t${++made}\n`,
    answer: (_, authorization) => (authorization === good ? undefined : UNAUTHENTICATED),
  });
  await Promise.all([client.retention(), client.retention(), client.retention()]);
  assert.equal(made, 2);
  good = "none";
  await assert.rejects(client.retention(), { code: "unauthenticated" });
  assert.equal(made, 3);
});

test("a token is also replaced if its address is throttled for bad ones", async (t) => {
  let made = 0;
  const { client } = scriptedCluster(t, {
    token: () => `t${++made}`,
    answer: () =>
      made === 1 ? { status: 429, reason: "invalid_token", "retry-after": 60 } : undefined,
  });
  assert.equal((await client.retention()).revision, 10);
});

test("a source of tokens that fails or hangs sends nothing, and is asked again", async (t) => {
  const results = [() => Promise.reject(new Error("down")), () => new Promise<string>(() => {})];
  const { client, pass, requests } = scriptedCluster(t, {
    token: () => results.shift()?.() ?? "t",
  });
  await Promise.all([
    assert.rejects(client.write("k", "v"), { outcome: "not_applied" }),
    pass(6_000),
  ]);
  await client.retention();
  assert.equal(requests.length, 1);
});

test("a lease that gets 429 holds back for as long as it is told", async (t) => {
  const isLimited = (): boolean => performance.now() > 0 && performance.now() < 30_000;
  const { client, pass, requests } = scriptedCluster(t, {
    answer: () => (isLimited() ? { status: 429, "retry-after": 10 } : { id: "7", ttl_ms: 60_000 }),
  });
  await client.lease({ ttlMs: 60_000 });
  await pass(31_000);
  assert.equal(requests.length, 4);
});

test("no token goes over plain HTTP to another machine, and no secret goes anywhere", async () => {
  const transport = { send: () => assert.fail("sent"), subscribe: () => assert.fail("sent") };
  for (const [endpoint, token, message] of [
    ["http://127.0.0.1.example", "t", /only over https/],
    ["http://localhost:1@example", "t", /only over https/],
    ["https://a", "caucus-secret-1-abc", /a secret, not a token; it was not sent$/],
    ["https://a", "two\nlines", /one word: a token or a JWT$/],
  ] as const) {
    const written = createClient({ endpoints: [endpoint], token, transport }).write("k", "v");
    await assert.rejects(written, { code: "invalid_argument", outcome: "not_applied", message });
  }
});

test("mistakes with TLS are explained at once", async () => {
  await using node = await startFakeNode(() => ({}));
  const client = createClient({ endpoints: [node.endpoint.replace("http", "https")] });
  const message = /^no secure connection to .*: it does not speak TLS/;
  await assert.rejects(client.write("k", "v"), { reason: "tls", outcome: "not_applied", message });
  assert.throws(() => nodeTransport({ ca: "ca.pem" }), /CA must be .* PEM/);
  assert.throws(() => nodeTransport({ key: "key.pem" }), /given together/);
});

test("a client that speaks TLS to an agent without a certificate is told to use http", async (t) => {
  const agent = createServer().listen(0, "127.0.0.1");
  t.after(() => agent.close());
  await once(agent, "listening");
  const client = createClient({ endpoints: [`https://127.0.0.1:${Object(agent.address()).port}`] });
  await assert.rejects(client.get("k"), { reason: "tls", message: /agent .* needs http:/ });
});
