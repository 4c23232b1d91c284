import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogFields, silentLogger } from "@caucus/base";
import { traceFields } from "@caucus/server/http";
import { createFakeKvService } from "../testing/index.ts";
import { createApi } from "./api.ts";
import { startRegistryNode } from "./registry-node.ts";

const TRACE = { trace_id: "4bf92f3577b34da6a3ce929d0e0e4736", span_id: "00f067aa0ba902b7" };
const traceparent = `00-${TRACE.trace_id}-${TRACE.span_id}-01`;

test("only a valid traceparent reaches a log", () => {
  const read = (text?: string) => traceFields({ headers: { traceparent: text } });
  assert.deepEqual(read(traceparent), TRACE);
  assert.deepEqual(read(`cc${traceparent.slice(2)}-what-the-future-holds`), TRACE);
  for (const text of [
    undefined,
    "",
    traceparent.toUpperCase(),
    traceparent.slice(0, -1),
    `${traceparent}-more`,
    `${traceparent}, ${traceparent}`,
    `ff${traceparent.slice(2)}`,
    traceparent.replace(TRACE.trace_id, "0".repeat(32)),
    traceparent.replace(TRACE.span_id, "0".repeat(16)),
  ]) {
    assert.equal(read(text), undefined, text);
  }
});

test("all slow requests are counted, but only so many are logged, without their keys", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const lines: LogFields[] = [];
  const log = (_: string, fields: LogFields = {}): void => void lines.push(fields);
  const service = createFakeKvService();
  const { get } = service;
  service.get = (key) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
    nowMs += 2;
    return get.call(service, key);
  };
  const logger = { ...silentLogger, warn: log, error: log };
  const api = await createApi({ slowRequestMs: 1, logger }, service);
  await api.get("/api/kv/private?wait=5ms");
  assert.equal(lines.length, 0, "a long poll is not slow");
  for (let i = 0; i < 30; i++) await api.get("/api/kv/private");
  nowMs += 60_000;
  await api.get("/api/kv/private", { traceparent });
  assert.equal(lines.length, 21);
  const line = lines.at(-1);
  assert.deepEqual(line, { ...line, ...TRACE, route: "GET /api/kv/*", status: 404, omitted: 10 });
  assert.doesNotMatch(JSON.stringify(lines), /private/);
  assert.match(
    (await api.get("/metrics/prometheus")).text,
    /^caucus_http_slow_requests_total 31$/m,
  );

  service.failWith("internal", "a bug");
  await api.send("PUT", "/api/kv/a", { traceparent }, "1");
  assert.equal(lines.find(({ reason }) => reason === "a bug")?.["trace_id"], TRACE.trace_id);
});

test("a JSON answer in chunks can be slow, but a stream of lines can't", async (t) => {
  await using member = await startRegistryNode();
  const routes: unknown[] = [];
  const warn = (_: string, fields: LogFields = {}): void => void routes.push(fields["route"]);
  const { get, server } = await createApi({
    service: member.node.service,
    registry: member.running,
    slowRequestMs: 1,
    logger: { ...silentLogger, warn },
  });
  t.after(() => server.close());
  const now = performance.now.bind(performance);
  let aheadMs = 0;
  t.mock.method(performance, "now", () => now() + aheadMs++);
  const lines = await get("/api/kv", { accept: "application/x-ndjson" });
  const json = await get("/api/registry/prometheus");
  for (const { headers, status } of [lines, json])
    assert.deepEqual([status, headers["content-length"]], [200, undefined]);
  assert.deepEqual(routes, ["GET /api/registry/prometheus"]);
});
