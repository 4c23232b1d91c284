/** Rights on three real nodes with a secret. The tests share the cluster. */
import assert from "node:assert/strict";
import { Agent } from "node:https";
import { after, test } from "node:test";
import { compareTexts } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  FAULTY_MACHINES,
  type NodeProcess,
  ProcessCluster,
  setFaults,
} from "@caucus/cli/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";
import { type HttpsAnswer, requestHttps } from "@caucus/security/testing";

const cluster = await ProcessCluster.start({ ...FAULTY_MACHINES, secret: createSecret() });
after(() => cluster.stop());
const leader = await cluster.leader();
const { auth } = createClient({
  endpoints: [`https://${leader.apiAddress}`],
  transport: nodeTransport(leader.tls),
  timeoutMs: 25_000,
});

const agent = new Agent({ ca: leader.tls?.ca, keepAlive: true });

function send(
  node: NodeProcess,
  token: string | undefined,
  line: string,
  json?: unknown,
): Promise<HttpsAnswer> {
  const [method, path] = line.split(" ");
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return requestHttps(`https://${node.apiAddress}${path}`, {
    agent,
    method,
    headers,
    json,
  });
}

type Operations = Record<string, { readonly security?: [{ readonly bearer: readonly string[] }] }>;

test("H100, S0-74, S1-51: every route refuses a stranger and a user without its right, but for the public ones", async () => {
  const { token } = await auth.createToken({ name: "idle", roles: [] });
  const { paths } = (await ask(leader, "/spec")).body as { paths: Record<string, Operations> };
  const open: string[] = [];
  for (const [path, operations] of Object.entries(paths)) {
    for (const [method, { security }] of Object.entries(operations)) {
      const line = `${method.toUpperCase()} ${path.replace(/{.*?}/g, "1")}`;
      if ((await send(leader, undefined, line)).status !== 401) open.push(line);
      const right = security?.[0].bearer[0];
      if (right === undefined) continue;
      const { status, text } = await send(leader, token, line);
      assert.ok(status === 403 && text.includes(right), `${line}: ${text}`);
    }
  }
  assert.deepEqual(open.sort(compareTexts), [
    "GET /api/ca",
    "GET /healthz",
    "GET /leader",
    "GET /livez",
    "GET /readyz",
    "GET /spec",
    "POST /api/auth/invitations/redeem",
    "POST /api/auth/sign-in",
  ]);
  for (const line of ["HEAD /api/kv/a", "GET /set_kv/?key=a&value=b"]) {
    assert.equal((await send(leader, undefined, line)).status, 401, line);
  }
});

test("N104: a lock outlasts the exchange of its holder's token, but not the end of the last one", async (t) => {
  const [old, next] = await Promise.all(
    [1, 2].map(() => auth.createToken({ name: "app", roles: ["writer"] })),
  );
  assert.ok(old !== undefined && next !== undefined);
  const mortal = await auth.createToken({ name: "mortal", roles: ["writer"], ttlMs: 3_000 });
  const holderOf = async (lock: string): Promise<unknown> =>
    ((await ask(leader, `/api/locks/${lock}`)).body as { holder: unknown }).holder;
  for (const [lease, { token }] of [
    ["2", mortal],
    ["1", old],
  ] as const) {
    await send(leader, token, "POST /api/leases", { id: lease, ttl_ms: 3_600_000 });
    assert.equal((await send(leader, token, `POST /api/locks/${lease}`, { lease })).status, 200);
  }
  const watches = cluster.nodes.map((node) => send(node, next.token, "GET /api/watch?key=a"));
  await auth.revokeToken(old.id);
  await eventually(
    "the lock of the expired token is free",
    async () => (await holderOf("2")) === null,
  );
  assert.notEqual(await holderOf("1"), null);

  await auth.revokeToken(next.id);
  const revokedMs = performance.now();
  for (const { text } of await Promise.all(watches)) assert.match(text, /permission_revoked/);
  await eventually("the lock is free", async () => (await holderOf("1")) === null);
  t.diagnostic(`watches and lock ended after ${Math.round(performance.now() - revokedMs)} ms`);
});

test("N100, N102: a node that is cut off neither refuses a new token nor honours a revoked one for long", async () => {
  const lagging = cluster.nodes.find((node) => node !== leader) as NodeProcess;
  const revoked = await auth.createToken({ name: "revoked", roles: ["admin"] });
  const statusOf = async (token: string, line: string): Promise<number> =>
    (await send(lagging, token, line)).status;
  assert.equal(await statusOf(revoked.token, "GET /api/consistent_read/a"), 200);
  await setFaults(lagging, { isCutOff: true });
  assert.equal(await statusOf(revoked.token, "GET /api/read/a"), 200);
  await auth.revokeToken(revoked.id);
  const fresh = await auth.createToken({ name: "fresh", roles: ["reader"] });
  // The node goes by both of its clocks, so moving one of them saves the wait.
  await setFaults(lagging, { isCutOff: true, clockOffsetMs: 10_001 });
  const held = [
    statusOf(fresh.token, "GET /api/read/a"),
    statusOf(revoked.token, "POST /api/compact"),
    statusOf(revoked.token, "PUT /api/kv/late?timeout_ms=25000"),
  ];
  assert.ok((await statusOf(revoked.token, "GET /api/read/a?timeout_ms=300")) >= 503);
  assert.equal(await statusOf(revoked.token, "GET /metrics"), 200);
  await setFaults(lagging, {});
  const [ofFresh, ofCompact, ofWrite] = await Promise.all(held);
  assert.ok(ofFresh === 200 || ofFresh === 503, String(ofFresh));
  assert.ok(ofCompact === 401 || ofCompact === 503, String(ofCompact));
  assert.equal(ofWrite, 401);
  assert.equal((await ask(leader, "/api/kv/late")).status, 404);
});

test("N100: a new token works at once even from an address that is throttled", async () => {
  const follower = cluster.nodes.findLast((node) => node !== leader) as NodeProcess;
  for (let round = 0; round < 10; round++) {
    while ((await send(follower, "bad", "GET /api/read/a")).status === 401);
    const { token } = await auth.createToken({ name: "new", roles: ["reader"] });
    assert.equal((await send(follower, token, "GET /api/read/a")).status, 200);
  }
});
