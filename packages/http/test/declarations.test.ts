/** H47: every route of the table is asked for every condition and option that it does not declare. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { WebSocket } from "ws";
import { type Api, createApi } from "./api.ts";
import { withGossip } from "./gossip-api.ts";
import { withServer } from "./listening-server.ts";
import { documentOf, type OpenApiOperation, operationsOf } from "./openapi-document.ts";
import { say } from "./raw-client.ts";

const JSON_TYPE = { "content-type": "application/json" };
const SET = JSON.stringify({ Set: { key: "k", value: "v" } });

const PARAMETERS = [
  ...["lock", "token", "session", "sequence", "lowest_unanswered", "lease", "ttl_ms", "ttlMs"],
  ...["revision", "after_revision", "consistency", "max_stale_ms", "wait", "cas", "dry_run"],
];
const HEADERS = {
  "If-Match": '"1"',
  "If-Unmodified-Since": "Thu, 01 Jan 2032 00:00:00 GMT",
  If: '(["1"])',
  "Content-Range": "bytes 6-9/10",
};
const OF_CACHES = { "If-None-Match": "*", "If-Modified-Since": "0", "If-Range": '"1"' };
const WRITING_GETS = /\/(set_kv|mark_for_deletion|update_service)$/;

function declares({ parameters = [] }: OpenApiOperation, name: string): boolean {
  return parameters.some((parameter) => parameter.name === name.toLowerCase());
}

/** Has all that the route requires in its path and query, so that this is not what it objects to. */
function urlOf({ parameters = [], path }: OpenApiOperation, ...more: readonly string[]): string {
  const required = parameters.filter((parameter) => parameter.in === "query" && parameter.required);
  const query = [...required.map(({ name }) => `${name}=1`), ...more];
  return `${path.replace(/\{.*?\}/g, "1")}?${query.join("&")}`;
}

async function checkRoute(api: Api, route: OpenApiOperation): Promise<void> {
  const { method, path, requestBody } = route;
  const refuses = async (what: string, url: string, headers: object, body?: string | Buffer) => {
    const { status, text } = await api.send(method, url, { ...JSON_TYPE, ...headers }, body);
    const about = `${method} ${url} with ${what}: ${status} ${text}`;
    assert.equal(status, what === "Content-Encoding" ? 415 : 400, about);
    assert.ok(text.includes(what), about);
  };
  const isWrite = method !== "GET" || WRITING_GETS.test(path);
  const body = method === "GET" ? undefined : "{}";
  const fields = Object.values(requestBody?.content ?? {})[0]?.schema.properties ?? {};
  const options = isWrite ? ["forward", "force", ...Object.keys(fields)] : [];
  for (const name of [...PARAMETERS, ...options].filter((each) => !declares(route, each))) {
    await refuses(name, urlOf(route, `${name}=1`), {}, body);
  }
  for (const [name, value] of Object.entries({ ...HEADERS, ...(isWrite ? OF_CACHES : {}) })) {
    if (!declares(route, name)) await refuses(name, urlOf(route), { [name]: value }, body);
  }
  await refuses("Content-Encoding", urlOf(route), { "content-encoding": "gzip" }, gzipSync("{}"));
  const isValue = requestBody?.content["application/octet-stream"] !== undefined;
  if (method === "GET" || isValue) return;
  const { status, text } = await api.send(method, urlOf(route), JSON_TYPE, '{"if_revision":1}');
  assert.equal(status, 400, `${method} ${path} with a foreign field: ${text}`);
}

test("H47: no route passes over a condition, a fence, a session or an option", async () => {
  await withGossip(
    ["n1"],
    async (api) => {
      assert.ok(api !== undefined);
      const routes = operationsOf(await documentOf(api));
      assert.ok(routes.length > 120);
      const { lastLogIndex } = api.service.status();
      for (const route of routes) await checkRoute(api, route);
      assert.equal(api.service.status().lastLogIndex, lastLogIndex);
    },
    { agents: false },
  );
});

/** A valid request for each route that takes a fence. A new one fails the test until it is here. */
const FENCED_BODIES: Readonly<Record<string, object | string | undefined>> = {
  "POST /api/write": { key: "k", value: "v" },
  "POST /api/delete": { key: "k" },
  "POST /api/txn": { success: [{ op: "put", key: "k", value: "v" }] },
  "PUT /api/kv/retention": { age_max_ms: 1 },
  "POST /api/kv/compact": { revision: 1 },
  "PUT /api/kv/{key}": "v",
  "DELETE /api/kv/{key}": undefined,
  "POST /write": JSON.parse(SET),
};

test("H47 H70 H90: every route that declares a fence and a session honours them", async () => {
  const api = await createApi();
  const routes = operationsOf(await documentOf(api)).filter((route) => declares(route, "lock"));
  assert.ok(routes.length > Object.keys(FENCED_BODIES).length);
  for (const route of routes) {
    const name = `${route.method} ${route.path.replace(/^\/dialects\/[^/]+/, "")}`;
    assert.ok(name in FENCED_BODIES, name);
    const body = JSON.stringify(FENCED_BODIES[name]);
    for (const [query, code] of [
      ["lock=job&token=1", "lock_lost"],
      ["session=9&sequence=1", "session_expired"],
    ] as const) {
      const { status, text } = await api.send(route.method, urlOf(route, query), JSON_TYPE, body);
      assert.ok(status === 409 && text.includes(code), `${name}?${query}: ${text}`);
    }
  }
  const { session } = (await api.post("/api/sessions")).json();
  for (const _ of [1, 2]) await api.post(`/write?session=${session}&sequence=1`, SET);
  assert.equal((await api.get("/api/read/k")).json()["version"], 1);
});

test("H47: what asks for nothing is let through", async () => {
  const api = await createApi();
  const requests: readonly Parameters<Api["send"]>[] = [
    ["POST", "/write?_=1700000000&nocache&timeout_ms=900", {}, SET],
    ["POST", "/write", { "content-encoding": "UTF-8" }, SET],
    ["POST", "/read?t=1", {}, '"k"'],
    ["POST", "/list-nodes?r=0.5", {}, "{}"],
    ["POST", "/api/metrics", JSON_TYPE, "null"],
    ["GET", "/livez?from=monitor&token=abc", { "content-encoding": "gzip" }],
    ["GET", "/api/read/k", OF_CACHES],
    ["GET", "/api/cluster?timeout_ms=900"],
    ["PUT", "/api/kv/k", { "content-range": "bytes 0-2/3", "content-encoding": "identity" }, "abc"],
    ["DELETE", "/api/kv/k", { "content-type": "text/plain" }, "abc"],
  ];
  for (const request of requests) {
    const { status, text } = await api.send(...request);
    assert.equal(status, 200, `${request[0]} ${request[1]}: ${text}`);
  }
});

test("H47: a route without a time limit of its own keeps to timeout_ms", async () => {
  const api = await createApi();
  api.service.transferLeadership = () => new Promise(() => {});
  const late = await api.post("/api/transfer-leadership?timeout_ms=1", {});
  assert.deepEqual([late.status, late.json()["outcome"]], [504, "unknown"]);
  assert.equal((await api.post("/change-membership?force=yes", [1])).status, 400);
});

test("H47: nor does a WebSocket pass over a fence, or any route over a transfer coding", () =>
  withServer(async ({ address, get }) => {
    for (const path of ["/api/socket", "/api/cluster/events"]) {
      const socket = new WebSocket(`ws://127.0.0.1:${address.port}${path}?lock=job&token=1`);
      assert.match(String((await once(socket, "error"))[0]), /400/);
    }
    const head = "Host: localhost\r\nConnection: close\r\nTransfer-Encoding: gzip, chunked";
    const packed = `PUT /api/kv/k HTTP/1.1\r\n${head}\r\n\r\n1\r\nx\r\n0\r\n\r\n`;
    assert.match(await say(address, [packed]), /^HTTP\/1.1 400 .*Transfer-Encoding/s);
    assert.equal((await get("/api/kv/k")).status, 404);
  }));
