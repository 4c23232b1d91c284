/**
 * H74: corner cases of watches and leases whose answers were looked up in etcd. Those marked "unlike
 * etcd" are listed with their reasons in docs/guides/transactions.md.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";
import { type Api, apiOf, createApi } from "./api.ts";
import { type Message, SocketClient } from "./socket-client.ts";

/** A method with a path, and a JSON body. */
type Request = readonly [string, object?];

const put = (key: string, query = ""): Request => [`PUT /api/kv/${key}${query}`, {}];
const compact = (revision: number): Request => ["POST /api/kv/compact", { revision }];
const grant = (id: string, ttl_ms = 10_000): Request => ["POST /api/leases", { id, ttl_ms }];
const txn = (...operations: readonly string[]): Request => [
  "POST /api/txn",
  {
    success: operations.map((operation) => {
      const [op, key] = operation.split(" ");
      return op === "put" ? { op, key, value: "x" } : { op, key };
    }),
  },
];

function send(api: Api, [line, body]: Request): ReturnType<Api["send"]> {
  const [method = "", path = ""] = line.split(" ");
  const headers = body === undefined ? {} : { "content-type": "application/json" };
  return api.send(method, path, headers, body && JSON.stringify(body));
}

async function sendAll(api: Api, requests: readonly Request[]): Promise<void> {
  for (const request of requests) {
    const { status, text } = await send(api, request);
    assert.ok(status < 300, `${request[0]}: ${text}`);
  }
}

/** Revisions 2 to 9. */
const PAST: readonly Request[] = [
  ...[put("a"), put("a"), put("a"), txn("put b", "put a", "put c"), txn("delete b", "put a")],
  ...[put("a"), txn("delete a"), put("a")],
];

interface WatchCase {
  readonly watch: Message;
  /** Sent after PAST, before and after the watch is opened. */
  readonly before?: readonly Request[];
  readonly after?: readonly Request[];
  /** One line for each message. `a1` is version 1 of `a`, and `<4` its previous mod revision. */
  readonly told: readonly string[];
}

const FROM_SIX = ["6: delete b <5, put a5 <5", "7: put a6 <6", "8: delete a <7", "9: put a1"];

const WATCHES: Readonly<Record<string, WatchCase>> = {
  "the past of a key, whose version begins anew after a deletion": {
    watch: { key: "a", revision: 2 },
    told: [
      ...["2: put a1", "3: put a2", "4: put a3", "5: put a4", "6: put a5", "7: put a6"],
      ...["8: delete a", "9: put a1"],
    ],
  },
  "events are in the order of their transaction, with previous records": {
    watch: { revision: 5, prev_kv: true },
    told: ["5: put b1, put a4 <4, put c1", ...FROM_SIX],
  },
  "without a revision, only what is new": {
    watch: { key: "a" },
    after: [put("a")],
    told: ["10: put a2"],
  },
  "only deletions": {
    watch: { revision: 2, only: "deletes" },
    told: ["6: delete b", "8: delete a"],
  },
  "only puts": { watch: { revision: 7, only: "puts" }, told: ["7: put a6", "9: put a1"] },
  "a range that ends before it begins": { watch: { from: "c", to: "a" }, told: ["error"] },
  "a range that ends where it begins": { watch: { from: "c", to: "c" }, told: ["error"] },
  "unlike etcd, an empty key": { watch: { key: "" }, told: ["error"] },
  "unlike etcd, a negative revision": { watch: { revision: -1 }, told: ["error"] },
  "a future revision waits": {
    watch: { revision: 11 },
    after: [put("x"), put("y")],
    told: ["11: put y1"],
  },
  "a compacted revision": {
    before: [compact(5)],
    watch: { key: "a", revision: 4 },
    told: ["compacted 5"],
  },
  "what came before the oldest revision is gone, but an update is still no creation": {
    before: [compact(5)],
    watch: { revision: 5, prev_kv: true },
    told: ["5: put b1, put a4, put c1", ...FROM_SIX],
  },
  "a deletion at the oldest revision": {
    before: [compact(8)],
    watch: { key: "a", revision: 8 },
    told: ["8: delete a", "9: put a1"],
  },
  "a lease takes its keys with it in one revision, in byte order": {
    before: [grant("50"), ...["lz", "la", "lm"].map((key) => put(key, "?lease=50"))],
    watch: { prev_kv: true },
    after: [["DELETE /api/leases/50"]],
    told: ["13: revoked la <11, revoked lm <12, revoked lz <10"],
  },
  "a key that was written without its lease stays": {
    before: [grant("70"), put("t1", "?lease=70"), put("t2", "?lease=70"), put("t1")],
    watch: {},
    after: [["DELETE /api/leases/70"]],
    told: ["13: revoked t2"],
  },
};

interface EventBody {
  readonly type: string;
  readonly key: string;
  readonly record: { readonly version: number } | null;
  readonly previous: { readonly mod_revision: number } | null;
}

function linesOf({ events, kind, oldest_revision, revision }: Message): readonly string[] {
  if (kind === "opened" || kind === "mark") return [];
  if (kind === "compacted") return [`compacted ${oldest_revision}`];
  if (kind !== "events") return [String(kind)];
  const texts = (events as readonly EventBody[]).map(({ key, previous, record, type }) => {
    return `${type} ${key}${record?.version ?? ""}${previous ? ` <${previous.mod_revision}` : ""}`;
  });
  return [`${revision}: ${texts.join(", ")}`];
}

for (const [name, { after = [], before = [], told, watch }] of Object.entries(WATCHES)) {
  test(`H74: watch: ${name}`, async (t) => {
    const service = createFakeKvService();
    const server = await createHttpServer({ service });
    const api = apiOf(server, service);
    const { port } = await server.listen("127.0.0.1", 0);
    const client = new SocketClient(`http://127.0.0.1:${port}`);
    t.after(() => {
      client.socket.terminate();
      return server.close();
    });
    await client.opened;
    await sendAll(api, [...PAST, ...before]);
    client.send({ kind: "watch", id: "w", ...watch });
    await client.heard({});
    await sendAll(api, after);
    const [ending] = /^(error|compacted)/.exec(told.at(-1) ?? "") ?? [];
    if (ending === undefined) {
      // Nothing comes after the mark of the latest revision.
      const { revision } = (await api.get("/api/kv?limit=1")).json();
      client.send({ kind: "mark", id: "w" });
      await client.heard({ kind: "mark", revision });
    } else await client.heard({ kind: ending });
    assert.deepEqual(client.messages.flatMap(linesOf), told);
  });
}

/** The requests, and the status and some fields of the last answer. */
const LEASES: Readonly<Record<string, readonly [readonly Request[], number, object?]>> = {
  "a grant makes no revision": [[grant("5"), ["GET /api/leases/5"]], 200, { revision: 1 }],
  "an id is chosen": [[["POST /api/leases", { ttl_ms: 10_000 }]], 200, { id: "1099511627777" }],
  "an id is granted twice": [[grant("5"), grant("5")], 409, { reason: "lease_exists" }],
  "the longest time": [[grant("5", 9e12)], 200, { ttl_ms: 9e12 }],
  "too long a time": [[grant("5", 9e12 + 1)], 400],
  "unlike etcd, one second stays one second": [[grant("5", 1_000)], 200, { ttl_ms: 1_000 }],
  "unlike etcd, no time": [[grant("5", 0)], 400],
  "unlike etcd, a negative time": [[grant("5", -5_000)], 400],
  "unlike etcd, a negative id": [[grant("-4")], 400],
  "an unknown one is revoked": [[["DELETE /api/leases/999"]], 404, { reason: "unknown_lease" }],
  "unlike etcd, an unknown one is shown": [[["GET /api/leases/999"]], 404],
  "unlike etcd, an unknown one is renewed": [[["POST /api/leases/999/keep-alive"]], 404],
  "a renewal answers with the granted time, however often it comes": [
    [grant("8"), ["POST /api/leases/8/keep-alive"], ["POST /api/leases/8/keep-alive"]],
    200,
    { ttl_ms: 10_000 },
  ],
};

for (const [name, [requests, status, fields = {}]] of Object.entries(LEASES)) {
  test(`H74: lease: ${name}`, async () => {
    const api = await createApi();
    await sendAll(api, requests.slice(0, -1));
    const reply = await send(api, requests.at(-1) as Request);
    assert.equal(reply.status, status, reply.text);
    assert.deepEqual(reply.json(), { ...reply.json(), ...fields });
  });
}
