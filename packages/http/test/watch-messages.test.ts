/**
 * H74: the messages in which HTTP sends a watch. The tests of packages/etcd compare the events with
 * those of etcd; docs/reference/http-api.md lists the differences.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { withServer } from "./listening-server.ts";
import { converse } from "./raw-client.ts";
import { compact, grant, put, type Request, sendAll, txn } from "./request-rows.ts";
import type { Message } from "./socket-client.ts";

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

function largePuts(...keys: readonly string[]): Request {
  const value = "v".repeat(400_000);
  return ["POST /api/txn", { success: keys.map((key) => ({ op: "put", key, value })) }];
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
  "a deletion at the oldest revision, which is also the latest": {
    before: [txn("delete a"), compact(10)],
    watch: { key: "a", revision: 10 },
    told: ["10: delete a"],
  },
  "unlike etcd, a large revision comes in parts without being asked to": {
    before: [largePuts("p", "q", "r")],
    watch: { revision: 10 },
    after: [largePuts("x", "y", "z")],
    told: ["10: put p1, put q1, more", "10: put r1", "11: put x1, put y1, more", "11: put z1"],
  },
  "a lease takes its keys with it in one revision, in byte order": {
    before: [grant("50"), ...["lz", "la", "lm"].map((key) => put(key, "?lease=50"))],
    watch: { prev_kv: true },
    after: [["DELETE /api/leases/50"]],
    told: ["13: revoked la <11, revoked lm <12, revoked lz <10"],
  },
};

interface EventBody {
  readonly type: string;
  readonly key: string;
  readonly record: { readonly version: number } | null;
  readonly previous: { readonly mod_revision: number } | null;
}

function linesOf({ events, kind, more, oldest_revision, revision }: Message): readonly string[] {
  if (kind === "opened" || kind === "mark") return [];
  if (kind === "compacted") return [`compacted ${oldest_revision}`];
  if (kind !== "events") return [String(kind)];
  const texts = (events as readonly EventBody[]).map(({ key, previous, record, type }) => {
    return `${type} ${key}${record?.version ?? ""}${previous ? ` <${previous.mod_revision}` : ""}`;
  });
  return [`${revision}: ${texts.join(", ")}${more ? ", more" : ""}`];
}

for (const [name, { after = [], before = [], told, watch }] of Object.entries(WATCHES)) {
  test(`H74: watch: ${name}`, async () => {
    await withServer(async (api) => {
      const client = await api.connect();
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
  });
}

/** A message on the socket or a request, and all messages that it causes, in any order. */
type Turn = readonly [Message | Request, ...string[]];

const watch = (id: string, fields: Message = {}): Message => ({ kind: "watch", id, ...fields });

/** All begin on an empty store. */
const CONVERSATIONS: Readonly<Record<string, readonly Turn[]>> = {
  "a canceled id is free again; unlike etcd, canceling an unknown one is an error": [
    [watch("7"), "7 opened 1", "7 mark 1"],
    [{ kind: "cancel", id: "7" }, "7 canceled"],
    [{ kind: "cancel", id: "7" }, "7 error not_found"],
    [{ kind: "cancel", id: "99" }, "99 error not_found"],
    [watch("7"), "7 opened 1", "7 mark 1"],
  ],
  "an idle watch that asks for a mark gets the latest revision": [
    [watch("a", { key: "a" }), "a opened 1", "a mark 1"],
    [put("b")],
    [{ kind: "mark", id: "a" }, "a mark 2"],
  ],
  "unlike etcd, a watch of the future gets its mark only when it is next": [
    [watch("later", { revision: 4 }), "later opened 3"],
    [{ kind: "mark", id: "later" }],
    [watch("now"), "now opened 1", "now mark 1"],
    [put("a"), "now 2: put a1"],
    [put("a"), "now 3: put a2", "later mark 3"],
    [put("a"), "now 4: put a3", "later 4: put a3"],
  ],
  "each watch gets one message for a transaction": [
    [watch("a", { key: "a" }), "a opened 1", "a mark 1"],
    [watch("b", { key: "b" }), "b opened 1", "b mark 1"],
    [watch("all"), "all opened 1", "all mark 1"],
    [txn("put b", "put a", "put c"), "a 2: put a1", "b 2: put b1", "all 2: put b1, put a1, put c1"],
  ],
};

function lineWithId(message: Message): string {
  const { code, id, kind, revision } = message;
  return [id, ...(kind === "events" ? linesOf(message) : [kind, revision ?? code])]
    .join(" ")
    .trim();
}

for (const [name, turns] of Object.entries(CONVERSATIONS)) {
  test(`H74: socket: ${name}`, async () => {
    await withServer(async (api) => {
      const client = await api.connect();
      let count = 0;
      for (const [action, ...told] of turns) {
        if (Array.isArray(action)) await sendAll(api, [action as unknown as Request]);
        else client.send(action);
        const messages = await client.heard({}, count + told.length);
        assert.deepEqual(messages.slice(count).map(lineWithId).sort(), told.sort());
        count += told.length;
      }
    });
  });
}

test("H74: unlike etcd, a long past has a message for each revision, so a cut loses none", async () => {
  await withServer(async ({ open, put }) => {
    const revisions = Array.from({ length: 2_500 }, (_, place) => place + 2);
    for (const revision of revisions) put("a", String(revision));
    const cut = await open("?revision=2");
    const [first] = await cut.revisions(1);
    cut.close();
    const id = cut.events.find(({ data }) => data === first)?.id;
    const again = await open("?revision=2", { "last-event-id": String(id) });
    put("a");
    assert.deepEqual(
      [first ?? {}, ...(await again.revisions(2_500))].flatMap((data) =>
        linesOf({ kind: "events", ...data }),
      ),
      [...revisions, 2_502].map((revision) => `${revision}: put a${revision - 1}`),
    );
  });
});

test("H74: unlike etcd, a client that closes its half of the connection ends its watch", async () => {
  await withServer(async ({ address }) => {
    const { closed, socket } = await converse(address);
    socket.write("GET /api/watch HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
    await eventually("the beginning of the stream", () => socket.bytesRead > 0);
    socket.end();
    assert.match(await closed, /^HTTP\/1.1 200 /);
  });
});
