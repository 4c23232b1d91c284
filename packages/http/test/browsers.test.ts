import assert from "node:assert/strict";
import { test } from "node:test";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";
import { CURL, createApi } from "./api.ts";
import { withGossip } from "./gossip-api.ts";
import { say } from "./raw-client.ts";

/** A body that would make node 1 the only voter. */
const FORGED = "[1]";

/** What a browser sends over plain HTTP to any host but loopback: no `Sec-Fetch-Site`. */
const BROWSER = { host: "10.0.0.5:10001", "user-agent": "Mozilla/5.0 (X11; Linux x86_64)" };

test("H7: what a browser marks as cross-site is refused before any route runs", async () => {
  const api = await createApi();
  const headers = { "sec-fetch-site": "cross-site", origin: "https://evil.example" };
  const write = await api.post("/write", '{"Set":{"key":"a","value":"b"}}', {
    ...headers,
    "content-type": "text/plain",
  });
  assert.equal(write.status, 403);
  assert.match(write.type, /problem\+json/);
  assert.equal(api.service.status().lastLogIndex, 1);
  assert.equal((await api.get("/api/cluster", headers)).status, 403);
  assert.equal((await api.get("/api/cluster", { "sec-fetch-site": "same-origin" })).status, 200);
});

test("H7: CORS is off by default and open to the listed origins only", async () => {
  const closed = await createApi();
  const origin = "https://console.example";
  const plain = await closed.get("/api/cluster", { origin });
  assert.equal(plain.status, 403);
  assert.equal(plain.headers["access-control-allow-origin"], undefined);

  const api = await createApi({ corsOrigins: [origin] });
  const headers = { origin, "sec-fetch-site": "cross-site" };
  const allowed = await api.get("/api/cluster", headers);
  assert.equal(allowed.status, 200);
  assert.equal(allowed.headers["access-control-allow-origin"], origin);
  const preflight = await api.send("OPTIONS", "/api/write", {
    ...headers,
    "access-control-request-method": "POST",
  });
  assert.equal(preflight.status, 204);
  assert.match(String(preflight.headers["access-control-allow-methods"]), /POST/);
  const other = { origin: "https://evil.example", "sec-fetch-site": "cross-site" };
  assert.equal((await api.get("/api/cluster", other)).status, 403);
});

test("H7: a page of another origin is refused by its Origin alone", async () => {
  const api = await createApi();
  for (const origin of [
    "http://evil.example",
    "null",
    "http://10.0.0.5:8080",
    "http://10.0.0.5",
    "http://10.0.0.5:10001, http://evil.example",
    "file://",
  ]) {
    for (const type of ["application/json", "text/plain", "application/x-www-form-urlencoded"]) {
      const headers = { ...BROWSER, origin, "content-type": type };
      const reply = await api.post("/change-membership", FORGED, headers);
      assert.equal(reply.status, 403, `${origin} ${type}`);
    }
    assert.equal((await api.get("/api/cluster", { ...BROWSER, origin })).status, 403, origin);
  }
  assert.equal(api.service.status().lastLogIndex, 1);
});

test("H7: pages of this node may ask, also behind a proxy that ends TLS; other ports are others", async () => {
  const api = await createApi({ hosts: ["db.example"] });
  for (const [host, origin] of [
    ["10.0.0.5:10001", "http://10.0.0.5:10001"],
    ["DB.example", "https://db.example"],
    ["db.example:443", "https://db.example"],
    ["[::1]:10001", "http://[::1]:10001"],
  ] as const) {
    const reply = await api.post(
      "/api/write",
      { key: "a", value: "b" },
      {
        ...{ host, origin, "content-type": "application/json; charset=utf-8" },
      },
    );
    assert.equal(reply.status, 200, `${origin} ${reply.text}`);
  }
  const samePort = { host: "localhost:10001", "sec-fetch-site": "same-site" };
  assert.equal((await api.get("/api/cluster", samePort)).status, 403);
});

test("H7: from browsers only JSON changes anything; curl may leave the content type out", async () => {
  const api = await createApi();
  const body = '{"Set":{"key":"a","value":"b"}}';
  const { host } = BROWSER;
  for (const mark of [
    { origin: `http://${host}` },
    { referer: `http://${host}/docs/` },
    { "sec-fetch-site": "same-origin" },
  ]) {
    for (const type of [{}, CURL, { "content-type": "text/plain" }]) {
      const reply = await api.post("/write", body, { host, ...mark, ...type });
      assert.equal(reply.status, 415, reply.text);
    }
  }
  assert.equal(api.service.status().lastLogIndex, 1);
  // The last set of headers is what Node's `fetch` sends.
  for (const type of [{}, CURL, { "content-type": "text/plain", "sec-fetch-mode": "cors" }]) {
    assert.equal((await api.post("/write", body, type)).status, 200);
  }
});

test("H11: a browser's GET writes only when a page of this node is shown to have sent it", async () => {
  await withGossip(["n1"], async (api) => {
    assert.ok(api !== undefined);
    const { host } = BROWSER;
    for (const url of [
      "/set_kv?key=a&value=b",
      "/mark_for_deletion/?key=a",
      "/update_service?service_type=storage&host=a:1",
      "/dialects/gossip-kv/set_kv?key=a&value=b",
    ]) {
      const image = await api.get(url, BROWSER);
      assert.equal(image.status, 403, url);
      assert.match(image.text, /this GET request writes.*curl/);
      const linked = { ...BROWSER, referer: "http://10.0.0.5:8080/" };
      assert.equal((await api.get(url, linked)).status, 403, url);
      const ours = { ...BROWSER, referer: `http://${host}/docs/` };
      assert.equal((await api.get(url, ours)).status, 200, url);
      assert.equal((await api.get(url, { "user-agent": "curl/8.0" })).status, 200, url);
    }
    assert.equal((await api.get("/members", BROWSER)).status, 200);
  });
});

test("H26: only our names are answered, so that no page can take one that leads here", async () => {
  const api = await createApi({ hosts: ["DB1.example"] });
  const own = [
    "localhost",
    "127.0.0.1",
    "[::1]",
    "10.0.0.5",
    "[fd00::5]",
    "db1.example",
    "DB1.EXAMPLE",
  ];
  for (const host of own.flatMap((name) => [name, `${name}:10001`])) {
    assert.equal((await api.get("/livez", { host })).status, 200, host);
  }
  for (const host of [
    "evil.example:10001",
    "x.db1.example",
    "db1.example.evil.example",
    "db1",
    "localhost.evil.example",
  ]) {
    const reply = await api.post("/change-membership", FORGED, { host });
    assert.equal(reply.status, 421, host);
    const name = host.split(":")[0] ?? "";
    assert.ok(
      String(reply.json()["detail"]).includes(`--http-hosts ${name} (http_hosts`),
      reply.text,
    );
  }
  for (const host of [
    "a@127.0.0.1",
    "127.0.0.1/x",
    "127.0.0.1:1:2",
    "[evil.example]",
    "[::1",
    "a b",
  ]) {
    assert.equal((await api.get("/livez", { host })).status, 421, host);
  }
  assert.equal(api.service.status().lastLogIndex, 1);
});

test("H26: a name may end with a dot, in a request and among the known ones", async () => {
  const api = await createApi({ hosts: ["kv.example", "other.example."] });
  for (const [host, status] of [
    ["kv.example.", 200],
    ["KV.example.:8080", 200],
    ["other.example", 200],
    ["kv.example..", 421],
    ["evil.example.", 421],
  ] as const) {
    assert.equal((await api.get("/livez", { host })).status, status, host);
  }
});

test("H26: only a listener beyond loopback takes the names that public DNS gives to nobody", async () => {
  const ofPrivate = [
    "consul:8500",
    "consul.service.consul",
    "host.docker.internal.",
    "a.b.svc.cluster.local",
  ];
  const ofPublic = ["consul.example", "xinternal.example", "a.xconsul", "printer.local"];
  for (const [listener, status] of [
    ["127.0.0.1", "421"],
    ["0.0.0.0", "200"],
  ] as const) {
    const server = await createHttpServer({ service: createFakeKvService() });
    const { port } = await server.listen(listener, 0);
    const statusOf = async (host: string) => {
      const request = `GET /livez HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`;
      return (await say({ host: "127.0.0.1", port }, [request])).slice(9, 12);
    };
    try {
      for (const host of ofPrivate) assert.equal(await statusOf(host), status, host);
      for (const host of ofPublic) assert.equal(await statusOf(host), "421", host);
      const { body } = await server.inject("/api/auth/refusals");
      assert.match(body, /--http-hosts consul.example[^}]*"action":"a host name"/);
    } finally {
      await server.close();
    }
  }
});

test("H26: a request with two Host headers is refused, one of HTTP/1.0 without any is not", async () => {
  const server = await createHttpServer({ service: createFakeKvService() });
  const address = await server.listen("127.0.0.1", 0);
  try {
    const two =
      "GET /livez HTTP/1.1\r\nHost: localhost\r\nhost: evil.example\r\nConnection: close\r\n\r\n";
    assert.match(await say(address, [two]), /^HTTP\/1.1 400 .*only one Host header/s);
    assert.match(await say(address, ["GET /livez HTTP/1.0\r\n\r\n"]), /^HTTP\/1.1 200 /);
  } finally {
    await server.close();
  }
});

test("H7: no answer is taken for anything but its content type", async () => {
  const api = await createApi();
  for (const [url, headers] of [
    ["/api/cluster", {}],
    ["/nothing", {}],
    ["/livez", { host: "evil.example" }],
    ["/livez", { origin: "null" }],
  ] as const) {
    assert.equal((await api.get(url, headers)).headers["x-content-type-options"], "nosniff", url);
  }
});
