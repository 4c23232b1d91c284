/** What a user may do with keys over HTTP, for how long, and how much of it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get, request } from "node:https";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { WebSocket } from "ws";
import { type Bearer, root, serveSecured } from "./secured-api.ts";
import { SocketClient } from "./socket-client.ts";

const onA = (...allow: string[]) => ({ grants: [{ allow, prefix: "a/" }] });
const ALL_OF_A = onA("read", "write", "delete", "lock");

async function stream(
  url: string,
  { ca, headers }: Bearer,
  accept = "*/*",
): Promise<IncomingMessage> {
  const [response] = await once(
    get(url, { ca, headers: { ...headers, accept }, agent: false }),
    "response",
  );
  return response;
}

test("no route hands out or changes a key beyond the grants, whether or not it exists", async (t) => {
  const api = await serveSecured(t);
  const [r, w] = [await api.user("r", onA("read")), await api.user("w", onA("write"))];
  await api.json(w, "PUT /api/kv/a/x", "mine");
  await api.json(root, "PUT /api/kv/b/x", "classified");
  const reads = [
    "/api/kv/b/x",
    "/api/kv/b/x?wait=30s&after_revision=9",
    "/api/kv/b/x?revision=3",
    "/api/read/b/x",
    "/api/consistent_read?key=b/x",
    "/get?key=b/x",
    "/api/watch?key=b/x",
  ];
  const attacks = [
    ...reads.map((path) => [r, `GET ${path}`, undefined, 'read the key "b/x"'] as const),
    [r, "GET /api/kv/b/none", undefined, 'read the key "b/none"'],
    [r, "POST /read", "b/x", 'read the key "b/x"'],
    [r, "GET /api/kv?count_only=true", undefined, "read all keys"],
    [r, "GET /prefix?prefix=a", undefined, 'read the keys that begin with "a"'],
    [r, "GET /api/watch?from=a/x", undefined, 'read the keys from "a/x" on'],
    [r, "GET /api/locks/b", undefined, 'read the keys that begin with "b/"'],
    [r, "PUT /api/kv/a/x", 1, 'write the key "a/x"'],
    [r, "POST /set", { key: "a/x", value: "" }, 'write the key "a/x"'],
    [w, "GET /api/kv/a/x", undefined, 'read the key "a/x"'],
    [w, "POST /getset", { key: "a/x", value: "" }, 'read the key "a/x"'],
    [w, "DELETE /api/kv/a/x", undefined, 'delete the key "a/x"'],
  ] as const;
  for (const [who, line, body, what] of attacks) {
    const answer = await api.ask(who, line, body);
    assert.equal(answer.status, 403, `${line}: ${answer.text}`);
    assert.ok(answer.text.replaceAll("\\", "").includes(`may not ${what}`), answer.text);
  }
  assert.equal(await api.count('denied_total{action="keys"}'), attacks.length);
  assert.equal(api.data.revision, 3);
  assert.match((await api.ask(r, "GET /api/kv?prefix=a/")).text, /mine/);
  assert.doesNotMatch((await api.ask(r, "GET /api/kv?from=a/x&to=a")).text, /classified/);
});

test("a lease can be renewed and seen only by its owner", async (t) => {
  const api = await serveSecured(t);
  const [owner, other] = [await api.user("owner", ALL_OF_A), await api.user("other", ALL_OF_A)];
  await api.json(owner, "POST /api/leases", { id: "7", ttl_ms: 60_000 });
  for (const line of [
    "POST /api/leases/7/keep-alive",
    "GET /api/leases/7",
    "DELETE /api/leases/7",
  ]) {
    assert.match((await api.ask(other, line)).text, /"status":403.*does not own lease 7/);
    await api.json(owner, line);
  }
});

test("a right that has ended is of no use to a lease, or to a request whose body was held back", async (t) => {
  const api = await serveSecured(t);
  const user = await api.user("user", { ...ALL_OF_A, rights: ["cluster:operate"] });
  const headers = { ...user.headers, "content-type": "application/json" };
  const held = request(`${api.url}/api/membership-policy`, {
    ca: user.ca,
    method: "POST",
    headers,
    agent: false,
  });
  held.write("{");
  await eventually(
    "the gate has let it in",
    () => api.data.access.read("token", user.id)?.usedAtMs !== 0,
  );
  await api.json(user, "POST /api/leases", { id: "7", ttl_ms: 60_000 });
  await api.json(root, "DELETE /api/auth/roles/user");
  const [response] = await once(held.end('"automatic":true}'), "response");
  assert.match(await text(response), /"status":403/);
  assert.equal((await api.ask(user, "POST /api/leases/7/keep-alive")).status, 403);
});

test("H43: a stream of keys that may not be read is refused before it asks for a place", async (t) => {
  const api = await serveSecured(t);
  const user = await api.user("user", ALL_OF_A);
  for (let others = 0; others < 1_024; others++) await api.data.openView();
  for (const [prefix, status] of [
    ["a/", 503],
    ["b/", 403],
  ] as const) {
    const response = await stream(
      `${api.url}/api/kv?prefix=${prefix}`,
      user,
      "application/x-ndjson",
    );
    assert.equal(response.resume().statusCode, status);
  }
});

test("N101: whatever lasts ends with its token, and tells nothing that came later", async (t) => {
  const api = await serveSecured(t);
  const user = await api.user("user", { ...ALL_OF_A, rights: ["cluster:view"] });
  await api.json(root, "POST /api/leases", { id: "1", ttl_ms: 60_000 });
  await api.json(root, "POST /api/locks/a", { lease: "1" });
  await api.json(user, "POST /api/leases", { id: "2", ttl_ms: 60_000 });
  for (let key = 0; key < 24; key++) {
    api.data.apply({
      kind: "put",
      key: Buffer.from(`a/large/${key}`),
      value: Buffer.alloc(1 << 20, 65),
    });
  }
  const unread = await stream(`${api.url}/api/kv?prefix=a/large/`, user, "application/x-ndjson");
  const waits = [
    api.ask(user, "POST /api/locks/a?wait=60s", { lease: "2" }),
    api.ask(user, "GET /api/kv/a/y?wait=60s"),
  ];
  const watch = text(await stream(`${api.url}/api/watch?key=a/x`, user));
  const client = new SocketClient(api.url, user);
  const events = new WebSocket(`${api.url}/api/cluster/events`, user);
  await Promise.all([client.opened, once(events, "open")]);
  const eventsEnded = once(events, "close");
  await client.watch({ id: "w", key: "a/x" });
  await eventually(
    "the user waits",
    async () => (await api.json(root, "GET /api/locks/a"))["waiters"] === 1,
  );

  await api.data.access.writeAsMember({
    kind: "delete-auth-record",
    table: "token",
    name: user.id,
  });
  api.data.apply({ kind: "put", key: Buffer.from("a/x"), value: Buffer.from("classified") });
  assert.match(await watch, /event: error\ndata: .*"permission_revoked"/);
  assert.deepEqual(await client.ended, [1008, "permission_revoked"]);
  await client.heard({ kind: "error", id: "w", code: "unauthenticated" });
  assert.doesNotMatch((await watch) + JSON.stringify(client.messages), /classified/);
  assert.equal((await eventsEnded)[0], 1008);
  for (const { status } of await Promise.all(waits)) assert.equal(status, 401);
  assert.match((await text(unread)).slice(-400), /\n\{"error":.*"permission_revoked".*\n$/);
});

test("N101: a smaller role ends only the watches beyond it", async (t) => {
  const api = await serveSecured(t);
  const client = new SocketClient(api.url, await api.user("user", onA("read")));
  await client.opened;
  await client.watch({ id: "wide", prefix: "a/" });
  await client.watch({ id: "narrow", key: "a/x" });
  client.send({ kind: "watch", id: "foreign", prefix: "b/" });
  await client.heard({ kind: "error", id: "foreign", code: "permission_denied" });
  await api.json(root, "PUT /api/auth/roles/user", { grants: [{ allow: ["read"], key: "a/x" }] });
  await client.heard({ kind: "error", id: "wide", reason: "permission_revoked" });
  await api.json(root, "PUT /api/kv/a/x", 1);
  await client.heard({ kind: "events", id: "narrow" });
});

test("N103: each limit of a user names itself, and concerns nobody else", async (t) => {
  const api = await serveSecured(t);
  const free = await api.user("free", ALL_OF_A);
  for (const [limit, words] of [
    ["requests_per_second", "requests"],
    ["write_bytes_per_second", "written bytes"],
  ] as const) {
    const user = await api.user(limit, { ...ALL_OF_A, limits: { [limit]: 1 } });
    const answers = await Promise.all(
      Array.from({ length: 8 }, () => api.ask(user, "PUT /api/kv/a/x", 1)),
    );
    const refused = answers.find(({ status }) => status === 429);
    assert.match(refused?.text ?? "", new RegExp(`limit of 1 ${words} per second on this node`));
    assert.equal(refused?.headers["retry-after"], "1");
    await api.json(free, "PUT /api/kv/a/x", 1);
  }
  const single = await api.user("single", { ...ALL_OF_A, limits: { streams: 1 } });
  const watch = await stream(`${api.url}/api/watch?key=a/x`, single);
  assert.match((await api.ask(single, "GET /api/watch?key=a/x")).text, /"status":429.*1 streams/);
  watch.destroy();
  await eventually(
    "there is room again",
    async () => (await api.ask(single, "GET /api/kv/a/x?wait=1ms")).status === 200,
  );
  assert.ok((await api.count('quota_refused_total{code="rate_limited"}')) >= 3);
});

test("a prefix beyond its quota gets 507, and deleting makes room", async (t) => {
  const api = await serveSecured(t);
  await api.json(root, "PUT /api/kv/a/1", 12345);
  assert.deepEqual(await api.json(root, "PUT /api/quotas", { prefix: "a/", bytes_max: 10 }), {
    quotas: [{ prefix: "a/", bytes_max: 10, keys_max: 0, bytes: 8, keys: 1, is_counted: true }],
  });
  assert.match(
    (await api.ask(root, "PUT /api/kv/a/2", 1)).text,
    /"status":507.*its quota is 10.*not_applied/,
  );
  await api.json(root, "PUT /api/kv/b/2", 1);
  await api.json(root, "DELETE /api/kv/a/1");
  await api.json(root, "PUT /api/kv/a/2", 1);
  assert.equal(await api.count('quota_refused_total{code="quota_exceeded"}'), 1);
});

test("K85: a lease neither names nor deletes a key on which its owner has no right", async (t) => {
  const { ask, json, user } = await serveSecured(t);
  const ann = await user("ann", { grants: [{ allow: ["write", "delete"], prefix: "m/" }] });
  await json(ann, "POST /api/leases", { id: "7", ttl_ms: 60_000 });
  const attach = (who: typeof ann | typeof root, key: string): Promise<unknown> =>
    json(who, "POST /api/write", { key, value: "", lease: "7" });
  for (const key of ["a/hidden", "b/hidden", "z/hidden"]) await attach(root, key);
  for (const key of ["m/1", "m/2"]) await attach(ann, key);
  const page = async (query: string): Promise<unknown> => {
    const { keys, more } = await json(ann, `GET /api/leases/7?${query}`);
    return [keys, more];
  };
  assert.deepEqual(await page("limit=1"), [["m/1"], true]);
  // Otherwise `more` would tell, byte by byte, what the hidden key is called.
  assert.deepEqual(await page("limit=1&after=m/1"), [["m/2"], false]);
  assert.deepEqual(await page("after=z"), [[], false]);
  const refused = await ask(ann, "DELETE /api/leases/7");
  assert.equal(refused.status, 403);
  assert.doesNotMatch(refused.text, /hidden/);
  assert.equal(((await json(root, "GET /api/leases/7"))["keys"] as string[]).length, 5);
});
