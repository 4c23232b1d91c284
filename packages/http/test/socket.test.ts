/** `/api/socket`, over real sockets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { createApi } from "./api.ts";
import { withServer } from "./listening-server.ts";
import type { Message } from "./socket-client.ts";

const revisionsOf = (messages: readonly Message[]): readonly unknown[] =>
  messages.map(({ revision }) => revision);

test("H54: several watches on one socket get what each asked for, until they are canceled", async () => {
  await withServer(async ({ connect, put }) => {
    const client = await connect();
    await client.watch({ id: "a", prefix: "a" });
    await client.watch({ id: "b", key: "b", only: "puts", prev_kv: true });
    assert.deepEqual(client.messages.slice(0, 2), [
      { kind: "opened", id: "a", revision: 1 },
      { kind: "mark", id: "a", revision: 1 },
    ]);
    for (const key of ["a1", "b", "c", "b"]) put(key);
    const record = { value: "x", encoding: "utf-8", lease: "0", create_revision: 3 };
    const [, second] = await client.heard({ kind: "events", id: "b" }, 2);
    assert.deepEqual(second, {
      ...{ kind: "events", id: "b", revision: 5, more: false },
      events: [
        {
          ...{ type: "put", key: "b", key_encoding: "utf-8" },
          record: { ...record, mod_revision: 5, version: 2 },
          previous: { ...record, mod_revision: 3, version: 1 },
        },
      ],
    });
    client.send({ kind: "cancel", id: "b" });
    await client.heard({ kind: "canceled", id: "b" });
    put("b");
    put("a2");
    assert.deepEqual(revisionsOf(await client.heard({ kind: "events", id: "a" }, 2)), [2, 7]);
    assert.equal(client.messages.filter(({ id }) => id === "b").at(-1)?.["kind"], "canceled");
    client.send({ kind: "mark", id: "a" });
    await client.heard({ kind: "mark", id: "a", revision: 7 });
  });
});

test("H56: a watch that is behind gets a message for each revision, as any other", async () => {
  await withServer(async ({ connect, put }) => {
    const client = await connect();
    await client.watch({ id: "live", key: "a" });
    for (let count = 1; count <= 3; count++) {
      put("a");
      await client.heard({ kind: "events" }, count);
    }
    await client.watch({ id: "late", key: "a", revision: 2 });
    const late = await client.heard({ kind: "events", id: "late" }, 3);
    const live = await client.heard({ kind: "events", id: "live" }, 3);
    assert.deepEqual(
      late,
      live.map((message) => ({ ...message, id: "late" })),
    );
  });
});

test("H54: a watch goes on after the last revision that its client has seen", async () => {
  await withServer(async ({ connect, put, service }) => {
    const first = await connect();
    await first.watch({ id: "w", key: "a" });
    put("a");
    await first.heard({ kind: "events", revision: 2 });
    first.socket.close();
    await first.ended;
    put("a");
    const again = await connect();
    await again.watch({ id: "w", key: "a", revision: 3 });
    put("a");
    assert.deepEqual(revisionsOf(await again.heard({ kind: "events" }, 2)), [3, 4]);
    await service.write({ kind: "compact", revision: 4 });
    again.send({ kind: "watch", id: "late", revision: 2 });
    assert.deepEqual(await again.heard({ kind: "compacted" }), [
      { kind: "compacted", id: "late", oldest_revision: 4 },
    ]);
    // The watch has ended, so its id is free.
    await again.watch({ id: "late" });
  });
});

test("H54: leases are renewed, and each one's fate is told", async () => {
  await withServer(async ({ connect, service }) => {
    await service.write({ kind: "grant-lease", lease: 7n, ttlMs: 10_000 });
    const client = await connect();
    client.send({ kind: "renew", leases: ["7", "8"] });
    const [renewed] = await client.heard({ kind: "renewed" });
    const gone = { id: "8", ttl_ms: 0 };
    assert.deepEqual(renewed?.["leases"], [{ id: "7", ttl_ms: 10_000 }, gone]);
    service.failWith("no_leader", "nobody leads");
    client.send({ kind: "renew", leases: ["7"] });
    const [, unknown] = await client.heard({ kind: "renewed" }, 2);
    assert.deepEqual(unknown?.["leases"], [{ id: "7", ttl_ms: null, reason: "nobody leads" }]);
  });
});

test("N206: a lease that must wait does not hold up the others of its message", async (t) => {
  await withServer(async ({ connect, service }) => {
    t.mock.method(service, "renewLease", async (lease: bigint) =>
      lease === 7n ? new Promise(() => {}) : { ttlMs: 10_000 },
    );
    const client = await connect();
    client.send({ kind: "renew", leases: ["7", "8"] });
    const [renewed] = await client.heard({ kind: "renewed" });
    const [waiting, other] = Object(renewed?.["leases"]);
    assert.deepEqual([waiting.ttl_ms, other.ttl_ms], [null, 10_000]);
  });
});

test("H54 H74: a wrong message is answered with what is allowed, and does no harm", async () => {
  const cases: readonly (readonly [message: unknown, detail: RegExp, code?: string])[] = [
    [5, /^a message must be an object, not a number$/],
    [{}, /^kind must be one of watch, acquire, cancel, mark, renew, not missing$/],
    [{ kind: "lock", id: "x" }, /^kind must be one of .*, not "lock"$/],
    [{ kind: "watch" }, /^id is missing$/],
    [{ kind: "watch", id: "" }, /^id must have 1 to 64 characters, not 0$/],
    [{ kind: "watch", id: "x".repeat(65) }, /^id must have 1 to 64 characters, not 65$/],
    [{ kind: "watch", id: "x", revision: "5" }, /^revision must be an integer, not a string$/],
    [{ kind: "watch", id: "x", revision: 0 }, /^revision must be an integer from 1 .*, not 0$/],
    [{ kind: "watch", id: "x", key: "" }, /^key must have 1 to 4096 bytes, not 0$/],
    [{ kind: "watch", id: "x", key: "a", prefix: "b" }, /^give only one of key, prefix/],
    [{ kind: "watch", id: "x", only: "some" }, /^only must be one of puts, deletes, not "some"$/],
    [
      { kind: "watch", id: "x", keys: "a" },
      /^unknown field "keys"; known: kind, id, cluster, key, /,
    ],
    [{ kind: "watch", id: "w" }, /^the id "w" is in use on this connection$/, "conflict"],
    [{ kind: "cancel" }, /^id is missing$/],
    [{ kind: "cancel", id: "x" }, /^there is no watch with the id "x"$/, "not_found"],
    [{ kind: "mark", id: 7 }, /^id must be a string, not a number$/],
    [{ kind: "mark", id: "x" }, /^there is no watch with the id "x"$/, "not_found"],
    [{ kind: "renew", leases: "7" }, /^leases must be an array, not a string$/],
    [{ kind: "renew", leases: [] }, /^leases must have 1 to 1000 ids, not 0$/],
    [{ kind: "renew", leases: ["7", "-1"] }, /^leases\.1 must be a whole number .*, not "-1"$/],
  ];
  await withServer(async ({ connect, put }) => {
    const client = await connect();
    await client.watch({ id: "w" });
    client.send(...cases.map(([message]) => message));
    const errors = await client.heard({ kind: "error" }, cases.length);
    for (const [place, [message, detail, code = "invalid_argument"]] of cases.entries()) {
      const { id } = Object(message) as { id?: unknown };
      const isId = typeof id === "string" && id.length <= 64;
      assert.match(String(errors[place]?.["detail"]), detail);
      assert.deepEqual([errors[place]?.["id"], errors[place]?.["code"]], [isId ? id : null, code]);
    }
    put("a");
    await client.heard({ kind: "events", id: "w" });
  });
});

test("H54: who sends no JSON, too much at once or nothing but nonsense is cut off", async () => {
  await withServer(async ({ connect }) => {
    const deep = `{"kind":${"[".repeat(20_000)}${"]".repeat(20_000)}}`;
    for (const [messages, code, reason] of [
      [["hello"], 1008, "messages must be JSON"],
      [[Buffer.from("{}")], 1008, "messages must be text, not binary"],
      [[JSON.stringify("x".repeat(70_000))], 1009, ""],
      [Array.from({ length: 100 }, () => "{}"), 1008, "100 messages in a row were refused"],
      [Array.from({ length: 9_000 }, () => "0"), 1008, /more than 2000 messages|100 messages/],
      [[deep, "-"], 1008, "messages must be JSON"],
    ] as const) {
      const client = await connect();
      for (const message of messages) client.socket.send(message);
      const [endCode, endReason] = await client.ended;
      assert.equal(endCode, code);
      assert.match(endReason, typeof reason === "string" ? new RegExp(`^${reason}$`) : reason);
    }
  });
});

test("H54: a connection can have a thousand watches, opened at once", async () => {
  await withServer(async ({ connect, put }) => {
    const client = await connect();
    const ids = Array.from({ length: 1_001 }, (_, place) => `w${place}`);
    client.send(...ids.map((id) => ({ kind: "watch", id, key: "a" })));
    const [error] = await client.heard({ kind: "error" });
    assert.deepEqual([error?.["id"], error?.["code"]], ["w1000", "overloaded"]);
    put("a");
    const told = await client.heard({ kind: "events", revision: 2 }, 1_000);
    assert.equal(new Set(told.map(({ id }) => id)).size, 1_000);
  });
});

test("H52: a watch that this node can't serve now ends with the reason, the others go on", async () => {
  await withServer(async ({ connect, put, service }) => {
    const client = await connect();
    await client.watch({ id: "w" });
    const { watch } = service;
    service.watch = () => {
      throw new CaucusError("unavailable", "the node is busy");
    };
    client.send({ kind: "watch", id: "x" });
    const [refused] = await client.heard({ kind: "unavailable" });
    assert.deepEqual(refused, { kind: "unavailable", id: "x", reason: "the node is busy" });
    service.watch = watch;
    await client.watch({ id: "x" });
    put("a");
    await client.heard({ kind: "events" }, 2);
  });
});

test("H55: a watch with much to tell holds up neither other watches nor renewals", async () => {
  await withServer(async ({ connect, put, service }) => {
    const value = "v".repeat(300_000);
    for (let count = 0; count < 60; count++) put(`heavy/${count}`, value);
    for (let count = 0; count < 3; count++) put(`other/${count}`, value);
    await service.write({ kind: "grant-lease", lease: 7n, ttlMs: 10_000 });
    const client = await connect();
    client.send(
      { kind: "watch", id: "heavy", prefix: "heavy/", revision: 2 },
      { kind: "watch", id: "other", prefix: "other/", revision: 2 },
    );
    await client.heard({ kind: "events", id: "heavy" });
    client.socket.pause();
    client.send({ kind: "renew", leases: ["7"] });
    put("heavy/last");
    client.socket.resume();
    const heavy = await client.heard({ kind: "events", id: "heavy" }, 61);
    assert.deepEqual(
      revisionsOf(heavy),
      Array.from({ length: 61 }, (_, place) => (place < 60 ? place + 2 : 65)),
    );
    const last = client.messages.indexOf(heavy[59] as Message);
    const others = await client.heard({ kind: "events", id: "other" }, 3);
    const renewed = await client.heard({ kind: "renewed" });
    for (const message of [...others, ...renewed]) {
      assert.ok(client.messages.indexOf(message) < last, JSON.stringify(message).slice(0, 80));
    }
  });
});

test("H25: a client that answers no ping is cut off", async () => {
  await withServer(
    async ({ connect }) => {
      const silent = await connect({ autoPong: false });
      assert.equal((await silent.ended)[0], 1006);
    },
    { eventPingMs: 50 },
  );
});

test("H54: a stopping server closes with 1001, and does not wait for clients", async () => {
  const closeGraceMs = 60_000;
  await withServer(
    async ({ connect, server }) => {
      const client = await connect();
      await client.watch({ id: "w" });
      const startedMs = performance.now();
      await server.close();
      assert.deepEqual(await client.ended, [1001, "the node is stopping"]);
      assert.ok(performance.now() - startedMs < closeGraceMs / 2);
    },
    { closeGraceMs },
  );
});

test("H7: pages of other origins open no socket, listed ones do", async () => {
  const listed = "https://console.example";
  await withServer(
    async ({ connect }) => {
      await assert.rejects(connect({ origin: "https://evil.example" }), /403/);
      await assert.rejects(connect({ headers: { "sec-fetch-site": "cross-site" } }), /403/);
      await (await connect({ origin: listed })).watch({ id: "w" });
    },
    { corsOrigins: [listed] },
  );
});

test("H23: a message counts as a request", async () => {
  await withServer(
    async ({ connect }) => {
      const client = await connect();
      await client.watch({ id: "w" });
      client.send({ kind: "cancel", id: "w" }, { kind: "cancel", id: "w" });
      const [error] = await client.heard({ kind: "error" });
      assert.equal(error?.["code"], "rate_limited");
      assert.match(String(error?.["detail"]), /more than 3 requests within 60000 ms/);
    },
    { rateLimit: { max: 3, windowMs: 60_000 } },
  );
});

test("without an upgrade it is 426", async () => {
  const reply = await (await createApi()).get("/api/socket");
  assert.deepEqual([reply.status, reply.headers["upgrade"]], [426, "websocket"]);
});
