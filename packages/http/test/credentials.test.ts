/** Who gets in at all, and how tokens, roles and users are managed. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createSecret, createToken } from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";
import { fastify } from "fastify";
import { WebSocket } from "ws";
import { RouteTable } from "../src/hooks/route-table.ts";
import { createApi } from "./api.ts";
import { bearer, nobody, root, secret, serveSecured } from "./secured-api.ts";

const WHOAMI = "GET /api/auth/whoami";

test("H100: a route that does not say who may use it can't be registered", () => {
  const app = fastify();
  new RouteTable(app, []);
  assert.throws(
    () => app.get("/docs-of-mine", async () => ""),
    /GET \/docs-of-mine must declare its access/,
  );
  // @ts-expect-error A route without a kind does not compile either.
  assert.throws(() => app.get("/mine", { access: "public" }, async () => ""), /and its kind/);
});

test("H101, S3-71: all bad tokens get the same answer, but for one that has expired", async (t) => {
  const api = await serveSecured(t);
  const [mortal, revoked] = [await api.user("mortal", {}, 1_000), await api.user("revoked", {})];
  assert.equal((await api.json(revoked, WHOAMI))["user"], "token:revoked");
  await api.json(root, `DELETE /api/auth/tokens/${revoked.id}`);
  await eventually("the token expires", async () =>
    /credential_expired/.test((await api.ask(mortal, WHOAMI)).text),
  );
  const guessed = `caucus_${mortal.id}_${"A".repeat(43)}`;
  const texts = new Set<string>();
  for (const token of ["nonsense", "a.b.c", createToken().text, guessed, revoked.token]) {
    const { headers, status, text } = await api.ask(bearer(token), WHOAMI);
    assert.deepEqual(
      [status, headers["www-authenticate"]],
      [401, 'Bearer realm="caucus", error="invalid_token"'],
    );
    texts.add(text);
  }
  assert.equal(texts.size, 1);
  assert.equal(
    (await api.ask(nobody, WHOAMI)).headers["www-authenticate"],
    'Bearer realm="caucus"',
  );
  const inUrl = await api.ask(nobody, `${WHOAMI}?token=${mortal.token}`);
  assert.match(inUrl.text, /"status":401.*Authorization: Bearer/);
  assert.ok(!inUrl.text.includes(mortal.token));
  const counts = {
    malformed: 2,
    invalid_token: 3,
    credential_expired: 1,
    no_credential: 1,
    in_url: 1,
  };
  for (const [reason, count] of Object.entries(counts)) {
    assert.equal(await api.count(`auth_failures_total{reason="${reason}"}`), count, reason);
  }
});

test("H102: an address that keeps failing gets 429, but its good token and other addresses do not", async (t) => {
  const api = await serveSecured(t);
  const good = await api.user("good", {});
  const statusOf = async (token: string, remoteAddress: string): Promise<number> => {
    const { headers } = bearer(token);
    return (await api.server.inject({ url: "/api/auth/whoami", headers, remoteAddress }))
      .statusCode;
  };
  const statuses: number[] = [];
  for (let count = 0; count < 50; count++)
    statuses.push(await statusOf(createToken().text, "10.0.0.1"));
  assert.ok(statuses.indexOf(429) >= 20 && statuses.indexOf(429) < 30, statuses.join());
  assert.equal(await statusOf(good.token, "10.0.0.1"), 200);
  assert.equal(await statusOf(createToken().text, "10.0.0.2"), 401);
  assert.equal(
    await api.count('auth_failures_total{reason="throttled"}'),
    statuses.filter((each) => each === 429).length,
  );
});

test("a throttled client still learns what is wrong with its credential", async (t) => {
  const api = await serveSecured(t);
  const url = `/api/auth/whoami?token=${createToken().text}`;
  const responses = await Promise.all(Array.from({ length: 50 }, () => api.server.inject({ url })));
  const throttled = responses.find(({ statusCode }) => statusCode === 429);
  assert.match(`${throttled?.body}`, /within a minute: a token in a URL is not accepted/);
});

test("a token that has expired does not use up the limit of its successor", async (t) => {
  const api = await serveSecured(t);
  const role = { limits: { requests_per_second: 1 } };
  const [old, next] = [await api.user("app", role), await api.user("app", role)];
  const record = api.data.access.read("token", old.id);
  assert.ok(record !== undefined);
  await api.data.access.writeAsMember({
    kind: "put-auth-record",
    record: { ...record, expiresAtMs: 1 },
  });
  for (let count = 0; count < 5; count++) assert.equal((await api.ask(old, WHOAMI)).status, 401);
  await api.json(next, WHOAMI);
});

test("a certificate has the roles of its user, and a bad token beside it is not overlooked", async (t) => {
  const api = await serveSecured(t);
  const app = { ...nobody, ...(await certificateFor(secret, "app")) };
  assert.equal((await api.ask(app, "GET /api/read/a")).status, 403);
  await api.json(root, "PUT /api/auth/users/cert:app", { roles: ["reader"] });
  await api.json(app, "GET /api/read/a");
  assert.equal((await api.ask({ ...root, ...bearer("bad") }, WHOAMI)).status, 401);
  assert.equal(
    (await api.ask({ ...nobody, ...(await certificateFor(createSecret(), "app")) }, WHOAMI)).status,
    401,
  );
  await api.json(root, "PUT /api/auth/users/cert:app", { is_disabled: true });
  assert.equal((await api.ask(app, WHOAMI)).status, 401);
});

test("a WebSocket takes the token as a subprotocol, and never sends it back", async (t) => {
  const api = await serveSecured(t);
  const { token } = await api.user("page", {});
  const open = (text: string): WebSocket =>
    new WebSocket(
      `${api.url}/api/socket`,
      [`caucus.bearer.${Buffer.from(text).toString("base64url")}`, "caucus.v1"],
      { ca: root.ca },
    );
  await assert.rejects(once(open(createToken().text), "open"), /401/);
  const socket = open(token);
  await once(socket, "open");
  assert.equal(socket.protocol, "caucus.v1");
  socket.close();
});

test("while anybody may still write, nobody can make a token without the secret", async (t) => {
  const api = await serveSecured(t, {}, "mixed");
  const admin = { name: "sly", roles: ["admin"] };
  await api.json(nobody, "PUT /api/kv/a", 1);
  assert.equal((await api.ask(nobody, "POST /api/auth/tokens", admin)).status, 401);
  await api.data.access.writeAsMember({ kind: "require-auth" });
  assert.equal((await api.ask(nobody, "GET /api/kv/a")).status, 401);
  assert.deepEqual(await api.json(nobody, "GET /readyz"), { ready: true, reasons: [] });
  assert.match(
    (await (await createApi()).post("/api/auth/tokens", admin)).text,
    /"status":409.*caucus secret create/,
  );
});

test("lists show what was set, page by page, and when a token was last used", async (t) => {
  const api = await serveSecured(t);
  const grants = [
    { key: "k" },
    { prefix: "é" },
    { prefix: "" },
    { from: "a", to: "c" },
    { from: "x" },
  ].map((keys) => ({ allow: ["read"], ...keys }));
  const app = await api.user("app", { grants, rights: ["metrics"], limits: { leases: 3 } });
  const limits = {
    requests_per_second: 0,
    write_bytes_per_second: 0,
    streams: 0,
    leases: 3,
    sessions: 0,
  };
  assert.deepEqual(await api.json(root, "GET /api/auth/roles?after=admin&limit=1"), {
    roles: [{ name: "app", is_built_in: false, grants, rights: ["metrics"], limits }],
    more: true,
  });
  const listed = async () =>
    JSON.parse((await api.ask(root, "GET /api/auth/tokens")).text).tokens[0];
  const unused = await listed();
  assert.deepEqual(
    [unused.used_at_ms, unused.expires_at_ms - unused.created_at_ms],
    [null, 90 * 86_400_000],
  );
  assert.deepEqual(await api.json(app, "POST /api/auth/can", { verb: "write", key: "k" }), {
    allowed: false,
    reason: 'token:app may not write the key "k"',
  });
  assert.deepEqual(await api.json(app, "POST /api/auth/can", { right: "metrics" }), {
    allowed: true,
    reason: null,
  });
  assert.equal(typeof (await listed()).used_at_ms, "number");
});

test("bad input is refused in words, without repeating a token", async (t) => {
  const api = await serveSecured(t);
  const { text: token } = createToken();
  for (const [line, body, words] of [
    ["POST /api/auth/tokens", { name: "a", roles: ["raeder"] }, /there is no role "raeder"/],
    ["POST /api/auth/tokens", { name: "a b", roles: [] }, /name must be 1 to 64 letters/],
    ["POST /api/auth/tokens", { name: "a", roles: [], ttl_ms: 0 }, /ttl_ms/],
    [`DELETE /api/auth/tokens/${token}`, undefined, /^id must be 16 hexadecimal digits$/],
    ["PUT /api/auth/roles/admin", {}, /built in/],
    [
      "PUT /api/auth/roles/a",
      { grants: [{ allow: ["read"] }] },
      /grants\[0\] must have key, prefix or from/,
    ],
    [
      "PUT /api/auth/roles/a",
      { grants: [{ allow: ["read"], from: "b", to: "a" }] },
      /must be above/,
    ],
    [
      "PUT /api/auth/roles/a",
      { grants: [{ allow: ["eat"], key: "b" }] },
      /read.*write.*delete.*lock/,
    ],
    ["PUT /api/auth/users/root", { is_disabled: true }, /token:NAME, jwt:SUBJECT or cert:NAME/],
    ["POST /api/auth/can", { right: "metrics", key: "a" }, /either right, or verb/],
    ["PUT /api/quotas", { prefix: "a", bytes_max: -1 }, /bytes_max/],
  ] as const) {
    const { status, text } = await api.ask(root, line, body);
    assert.equal(status, 400, text);
    assert.match(JSON.parse(text).detail, words);
  }
});
