import assert from "node:assert/strict";
import { test } from "node:test";
import {
  CaucusError,
  ERROR_REASONS,
  type LogFields,
  type Logger,
  silentLogger,
} from "@caucus/base";
import type { GossipService } from "@caucus/node";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";
import { createApi } from "./api.ts";

test("H1: a failed write tells its outcome, code, reason and leader", async () => {
  const api = await createApi();
  for (const [code, outcome, status] of [
    ["no_leader", "not_applied", 503],
    ["not_leader", "not_applied", 503],
    ["overloaded", "not_applied", 503],
    ["timeout", "unknown", 504],
    ["unavailable", "unknown", 504],
    ["poisoned", "unknown", 504],
  ] as const) {
    api.service.failWith(code, `because of ${code}`, { outcome, leader: 3 });
    const reply = await api.post("/api/write", { key: "a", value: "b" });
    assert.equal(reply.status, status, code);
    assert.match(reply.type, /^application\/problem\+json/);
    const { code: told, outcome: toldOutcome, detail, leader } = reply.json();
    assert.deepEqual([told, toldOutcome, detail, leader], [code, outcome, `because of ${code}`, 3]);
  }
});

test("H1: a refusal tells its reason, and the document of the API explains each", async () => {
  const api = await createApi();
  const reason = "change_in_progress";
  api.service.failWith("conflict", "entry 7 is not committed", { reason, outcome: "not_applied" });
  const reply = await api.post("/api/write", { key: "a", value: "b" });
  assert.deepEqual([reply.status, reply.json()["reason"]], [409, reason]);
  const { components } = Object((await api.get("/spec")).json());
  for (const [name, meaning] of Object.entries(ERROR_REASONS)) {
    assert.ok(components.schemas.ErrorReason.description.includes(`\`${name}\`: ${meaning}`), name);
  }
});

test("overload is 503 with Retry-After", async () => {
  const api = await createApi();
  api.service.failWith("overloaded", "full", { outcome: "not_applied", retryAfterSeconds: 2 });
  const reply = await api.post("/api/write", { key: "a", value: "b" });
  assert.equal(reply.status, 503);
  assert.equal(reply.headers["retry-after"], "2");
});

test("every API logs an unexpected error, and says after an overload when to try again", async () => {
  const logged: unknown[] = [];
  const logger = { ...silentLogger, error: (_: string, fields?: LogFields) => logged.push(fields) };
  let failure = new CaucusError("internal", "a bug");
  const gossip = {
    updateService(): never {
      throw failure;
    },
  } as unknown as GossipService;
  const api = await createApi({ gossip, logger });
  const requests = [
    () => api.post("/api/write", { key: "a", value: "b" }),
    () => api.post("/set", { key: "a", value: "b" }),
    () => api.post("/write", { Set: { key: "a", value: "b" } }),
    () => api.get("/update_service?service_type=storage&host=a:1"),
  ];
  for (const request of requests) {
    logged.length = 0;
    failure = new CaucusError("internal", "a bug");
    api.service.failWith(failure.code, failure.message);
    assert.equal((await request()).headers["retry-after"], undefined);
    assert.equal(logged.length, 1);
    failure = CaucusError.overloaded("a limit", { retryAfterSeconds: 2 });
    api.service.failWith(failure.code, failure.message, failure);
    const { headers, status } = await request();
    assert.deepEqual([status, headers["retry-after"], logged.length], [503, "2", 1]);
  }
});

test("S3-14: /health has the original's fields", async () => {
  const api = await createApi();
  const reply = await api.get("/health");
  assert.equal(reply.status, 200);
  assert.deepEqual(reply.json(), {
    status: "ok",
    node_id: 1,
    is_leader: true,
    current_leader: 1,
    current_term: 1,
    state: "Leader",
  });
});

test("/readyz is 503 with its reasons", async () => {
  const api = await createApi();
  assert.deepEqual((await api.get("/readyz")).json(), { ready: true, reasons: [] });
  api.service.setReadiness(false, ["no leader is known", "waiting for /init"]);
  const reply = await api.get("/readyz");
  assert.equal(reply.status, 503);
  assert.deepEqual(reply.json()["reasons"], ["no leader is known", "waiting for /init"]);
});

test("/livez costs no look at the whole status, which reads from the database", async (t) => {
  const service = createFakeKvService();
  const { cluster, isPoisoned, status } = service;
  let looks = 0;
  const counting = {
    ...{ ...service, cluster, isPoisoned },
    status() {
      looks += 1;
      return status();
    },
  };
  const server = await createHttpServer({ service: counting });
  t.after(() => server.close());
  const before = looks;
  assert.equal((await server.inject("/livez")).statusCode, 200);
  assert.equal(looks, before);
});

test("a poisoned node fails /livez, /healthz and /health, a leaderless one does not fail /livez", async () => {
  const api = await createApi();
  api.service.setStatus({ leader: undefined, role: "candidate" });
  for (const path of ["/livez", "/healthz"]) assert.equal((await api.get(path)).status, 200);
  assert.equal((await api.get("/health")).json()["state"], "Candidate");
  api.service.setStatus({ state: "poisoned" });
  for (const path of ["/livez", "/healthz"]) assert.equal((await api.get(path)).status, 503);
  const health = await api.get("/health");
  assert.equal(health.status, 503);
  assert.equal(health.json()["status"], "poisoned");
});

test("H6: an internal error is logged with its route, without key or value", async () => {
  const lines: string[] = [];
  const record = (message: string, fields?: LogFields): void => {
    lines.push(`${message} ${JSON.stringify(fields)}`);
  };
  const logger: Logger = { debug: record, info: record, warn: record, error: record };
  const api = await createApi({ logger });
  await api.post("/api/write", { key: "secret-key", value: "secret-value" });
  await api.post("/api/write", { key: "secret-key", value: 5, secret: 1 });
  await api.get("/api/read/secret-key");
  api.service.failWith("internal", "a bug");
  const reply = await api.post("/api/write", { key: "secret-key", value: "secret-value" });
  assert.equal(reply.status, 500);
  assert.equal(lines.length, 1, lines.join("\n"));
  assert.match(lines[0] ?? "", /POST \/api\/write.*a bug/);
  assert.doesNotMatch(lines.join("\n"), /secret/);
});

test("/metrics is Prometheus text for scrapers and JSON for everybody else", async () => {
  const api = await createApi();
  const prometheus =
    "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.1";
  for (const accept of [prometheus, "text/plain", "application/openmetrics-text"]) {
    const reply = await api.get("/metrics", { accept });
    assert.match(
      reply.type,
      accept === "text/plain" ? /^text\/plain; version=0\.0\.4/ : /openmetrics/,
    );
    assert.match(reply.text, /^caucus_raft_term 1$/m);
  }
  for (const accept of ["*/*", "application/json, text/plain, */*"]) {
    assert.match((await api.get("/metrics", { accept })).type, /application\/json/, accept);
  }
});
