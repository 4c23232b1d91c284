/** `/api/watch`, over real sockets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { waitForChange } from "@caucus/server";
import { createFakeKvService, type EventSource } from "../testing/index.ts";
import { createApi } from "./api.ts";
import { withServer } from "./listening-server.ts";
import { isAllowed, type OpenApiDocument } from "./openapi-document.ts";

test("H50: a client that comes back with its last id misses nothing and gets nothing twice", async () => {
  await withServer(async ({ open, put }) => {
    const first = await open("?prefix=a");
    assert.equal(first.response.headers["content-type"], "text/event-stream; charset=utf-8");
    assert.deepEqual((await first.named("mark")).data, { revision: 1 });
    put("a1", "x");
    put("b", "x");
    assert.deepEqual((await first.revisions(1))[0], {
      revision: 2,
      events: [
        {
          type: "put",
          key: "a1",
          key_encoding: "utf-8",
          record: {
            ...{ value: "x", encoding: "utf-8", lease: "0" },
            ...{ create_revision: 2, mod_revision: 2, version: 1 },
          },
          previous: null,
        },
      ],
      more: false,
    });
    first.close();
    put("a2", "x");
    const again = await open("?prefix=a&revision=1", { "last-event-id": String(first.lastId) });
    put("a3", "x");
    assert.deepEqual(
      (await again.revisions(2)).map(({ revision }) => revision),
      [4, 5],
    );
  });
});

test("H50: a stream begins with its position, so that nothing is lost if it breaks at once", async () => {
  await withServer(async ({ open, put }) => {
    const first = await open("?key=a");
    await eventually("the position", async () => first.lastId === "1");
    first.close();
    put("a", "x");
    const again = await open("?key=a", { "last-event-id": "1" });
    assert.equal((await again.revisions(1))[0]?.["revision"], 2);
  });
});

test("H53: compacted is told once, and a browser that comes back gets 204", async () => {
  await withServer(async ({ open, put, service }) => {
    for (const value of ["1", "2", "3"]) put("a", value);
    await service.write({ kind: "compact", revision: 4 });
    const source = await open("?revision=2");
    const { data } = await source.named("compacted");
    assert.deepEqual(data, { oldest_revision: 4 });
    await eventually("the end", async () => source.hasEnded);
    const again = await open("?revision=2", { "last-event-id": String(source.lastId) });
    assert.equal(again.response.statusCode, 204);
    // Somebody who was away for long is told too.
    const late = await open("", { "last-event-id": "2" });
    await late.named("compacted");
  });
});

test("H52: a node that can't serve a watch says so in a stream, and refuses only wrong input", async () => {
  const service = createFakeKvService();
  const api = await createApi({}, service);
  service.watch = () => {
    throw new CaucusError("unavailable", "the node is stopping");
  };
  const { status, text } = await api.get("/api/watch");
  assert.equal(status, 200);
  assert.equal(
    text,
    'retry: 5000\nevent: unavailable\ndata: {"reason":"the node is stopping"}\n\n',
  );
  for (const [query, detail] of [
    ["revision=0", /^revision must be an integer from 1 to 2\^53 - 2, not "0"$/],
    ["revision=x", /^revision must /],
    ["key=", /^key must have 1 to 4096 bytes, not 0$/],
    ["key=a&prefix=b", /^give only one of /],
    ["only=some", /only/],
  ] as const) {
    const refused = await api.get(`/api/watch?${query}`);
    assert.equal(refused.status, 400, query);
    assert.match(String(refused.json()["detail"]), detail);
  }
  const bad = await api.get("/api/watch", { "last-event-id": "x" });
  assert.match(String(bad.json()["detail"]), /^Last-Event-ID must be an integer from 0 /);
  assert.equal((await api.send("HEAD", "/api/watch")).status, 405);
});

test("filters, ranges and previous values", async () => {
  await withServer(async ({ open, put, service }) => {
    const deletes = await open("?from=b&to=d&only=deletes&prev_kv=true");
    const puts = await open("?from=b&only=puts");
    await deletes.named("mark");
    await puts.named("mark");
    for (const key of ["a", "b", "d"]) put(key, key);
    const all = { from: new Uint8Array(0), to: undefined };
    await service.write({ kind: "delete-range", ...all });
    const [deleted] = await deletes.revisions(1);
    const events = (deleted?.["events"] ?? []) as Record<string, Record<string, unknown>>[];
    assert.equal(events.length, 1);
    const [event] = events;
    assert.deepEqual([event?.["type"], event?.["key"], event?.["record"]], ["delete", "b", null]);
    assert.equal(event?.["previous"]?.["value"], "b");
    assert.deepEqual(
      (await puts.revisions(2)).map(({ revision }) => revision),
      [3, 4],
    );
  });
});

test("H51: a client that reads nothing for a while then gets everything, in order", async () => {
  await withServer(async ({ open, put }) => {
    const source = await open();
    await source.named("mark");
    source.response.pause();
    const value = "v".repeat(300_000);
    for (let count = 0; count < 100; count++) put(`k${count}`, value);
    const other = await open("?key=last");
    put("last", "x");
    await other.revisions(1);
    source.response.resume();
    const revisions = (await source.revisions(101)).map(({ revision }) => revision);
    assert.deepEqual(
      revisions,
      Array.from({ length: 101 }, (_, place) => place + 2),
    );
  });
});

test("H51: messages have exactly the fields that the OpenAPI document describes", async () => {
  await withServer(async ({ open, put, url }) => {
    const source = await open("?prev_kv=true&revision=1");
    put("a", "1");
    put("a", "2");
    const document = (await (await fetch(`${url}/spec`)).json()) as OpenApiDocument;
    const { responses } = document.paths["/api/watch"]?.["get"] ?? {};
    const schema = responses?.["200"]?.content?.["text/event-stream"]?.schema;
    for (const message of await source.revisions(2)) {
      assert.ok(schema !== undefined && isAllowed(schema, message));
    }
  });
});

test("H7: only pages of listed origins can watch", async () => {
  const corsOrigins = ["http://app.example"];
  await withServer(
    async ({ open }) => {
      const listed = await open("", { origin: "http://app.example" });
      const { headers } = listed.response;
      assert.equal(headers["access-control-allow-origin"], "http://app.example");
      const foreign = await open("", { origin: "http://other.example" });
      assert.equal(foreign.response.statusCode, 403);
    },
    { corsOrigins },
  );
});

test("a server that stops ends its watches at once", async () => {
  let source: EventSource | undefined;
  const beganMs = performance.now();
  await withServer(
    async ({ open }) => {
      source = await open();
      await source.named("mark");
    },
    { closeGraceMs: 60_000 },
  );
  await eventually("the end", async () => source?.hasEnded === true);
  assert.ok(performance.now() - beganMs < 30_000);
});

test("waitForChange ends with a change, also a past one, or when time is up, and no sooner", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const service = createFakeKvService();
  const put = (key: string) => service.putBytes(Buffer.from(key), Buffer.from("x"));
  const ended: string[] = [];
  const wait = async (key: string, revision: number, signal = new AbortController().signal) => {
    const range = { from: Buffer.from(key), to: Buffer.from(`${key}\0`) };
    await waitForChange(service, range, { revision, waitMs: 1_000, signal });
    ended.push(key);
  };
  put("past");
  const client = new AbortController();
  const [changed, aborted, quiet] = [wait("a", 2), wait("b", 2, client.signal), wait("past", 2)];
  await wait("past", 1);
  assert.deepEqual(ended.splice(0), ["past"]);
  put("a");
  await changed;
  assert.deepEqual(ended.splice(0), ["a"]);
  t.mock.timers.tick(999);
  client.abort();
  await aborted;
  await wait("c", 3, AbortSignal.abort());
  assert.deepEqual(ended.splice(0), ["b", "c"]);
  t.mock.timers.tick(1);
  await quiet;
});

test("an event whose previous record is compacted does not look like a creation", async () => {
  await withServer(async ({ open, post, put }) => {
    put("a", "1");
    const success = ["a", "b"].map((key) => ({ op: "put", key, value: "2" }));
    await post("/api/txn", { success });
    await post("/api/kv/compact", { revision: 3 });
    put("a", "3");
    const marks = async (query: string): Promise<unknown> =>
      (await (await open(query)).revisions(2)).flatMap(({ events }) =>
        (events as readonly Record<string, unknown>[]).map((event) => event["previous_compacted"]),
      );
    assert.deepEqual(await marks("?revision=3&prev_kv=true"), [true, undefined, undefined]);
    assert.deepEqual(await marks("?revision=3"), [undefined, undefined, undefined]);
  });
});
