/**
 * H74: corner cases of lists, compactions and leases whose answers were looked up in etcd. Those
 * marked "unlike etcd" are listed with their reasons in docs/guides/transactions.md.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createApi } from "./api.ts";
import { compact, grant, put, type Request, send, sendAll, txn } from "./etcd/requests.ts";

/** Requests, of which all but the last must succeed, and the status and some fields of its answer. */
type Row = readonly [name: string, requests: readonly Request[], status: number, fields?: object];

/** The rows run in order, on one store. */
function rows(subject: string, before: readonly Request[], list: readonly Row[]): void {
  describe(`H74: ${subject}`, async () => {
    const api = await createApi();
    await sendAll(api, before);
    for (const [name, requests, status, fields = {}] of list) {
      it(name, async () => {
        await sendAll(api, requests.slice(0, -1));
        const reply = await send(api, requests.at(-1) as Request);
        assert.equal(reply.status, status, reply.text);
        const body = reply.json();
        const entries = body["entries"] as readonly { readonly key: string }[] | undefined;
        const found = { keys: entries?.map(({ key }) => key), ...body };
        assert.deepEqual(found, { ...found, ...fields });
      });
    }
  });
}

const get = (key: string, revision: number): Request => [`GET /api/kv/${key}?revision=${revision}`];
const list = (query: string): Request => [`GET /api/kv?${query}`];
const show = (lease: string): Request => [`GET /api/leases/${lease}`];
const write = (operation: object): Request => ["POST /api/txn", { success: [operation] }];
const putBase64 = (key: string): Request =>
  write({ op: "put", key, key_encoding: "base64", value: "" });

rows(
  "lists, where /w== and //8= are one and two bytes 0xff",
  [put("b"), put("a"), put("ab"), putBase64("//8="), putBase64("/w=="), putBase64("AA==")],
  [
    ["all keys", [list("keys_only=true")], 200, { keys: ["\0", "a", "ab", "b", "/w==", "//8="] }],
    ["to the end", [list("from=b")], 200, { keys: ["b", "/w==", "//8="], more: false }],
    ["a limit", [list("limit=2")], 200, { keys: ["\0", "a"], more: true }],
    ["a count", [list("count_only=true&limit=2")], 200, { keys: [], count: 6, more: false }],
    ["unlike etcd, a negative revision", [get("a", -1)], 400],
  ],
);

const COMPACTED = { code: "compacted" };

rows(
  "compactions of an empty store",
  [],
  [
    ["unlike etcd, at 0", [compact(0)], 400, { code: "invalid_argument" }],
    ["in the future", [compact(5)], 400, { code: "future_revision" }],
    ["at 1", [compact(1)], 200, { revision: 1 }],
    ["at 1 again", [compact(1)], 410, COMPACTED],
    ["unlike etcd, below 0", [compact(-3)], 400, { code: "invalid_argument" }],
  ],
);

const DELETE_ALL = write({ op: "delete", prefix: "" });

rows(
  "compactions, after a was written at 2 to 6, b lived at 7, c at 9, and d was written at 11",
  [
    ...[put("a"), put("a"), put("a"), put("a"), put("a")],
    ...[put("b"), txn("delete b"), put("c"), txn("delete c"), put("d")],
  ],
  [
    ["one makes no revision", [compact(4)], 200, { revision: 11 }],
    ...[1, 2, 3].map((at): Row => [`${at} is gone`, [get("a", at)], 410, COMPACTED]),
    ...[4, 5, 6].map(
      (at): Row => [`${at} is kept`, [get("a", at)], 200, { version: at - 1, create_revision: 2 }],
    ),
    ["a key that the oldest revision deleted", [compact(8), get("b", 8)], 404],
    ["the same key before that", [get("b", 7)], 410, COMPACTED],
    ["a key that is older than the oldest revision", [get("a", 8)], 200, { mod_revision: 6 }],
    ["a key that was deleted later", [get("c", 9)], 200, { mod_revision: 9 }],
    ["the same key after that", [get("c", 10)], 404],
    ["the same compaction again", [compact(8)], 410, COMPACTED],
    ["an earlier one", [compact(3)], 410, COMPACTED],
    ["one at the latest revision", [compact(11), list("revision=11")], 200, { keys: ["a", "d"] }],
    ["the revision before it", [list("revision=10")], 410, COMPACTED],
    ["a key goes on counting", [put("a"), get("a", 12)], 200, { version: 6, create_revision: 2 }],
    [
      "a deleted key begins anew",
      [put("b"), get("b", 13)],
      200,
      { version: 1, create_revision: 13 },
    ],
    ["nothing is left", [DELETE_ALL, compact(14), list("")], 200, { keys: [], revision: 14 }],
  ],
);

const RENEW: Request = ["POST /api/leases/8/keep-alive"];
const KEEP_VALUE = write({ op: "put", key: "a", keep_value: true });

rows(
  "leases",
  [],
  [
    ["an id is chosen", [["POST /api/leases", { ttl_ms: 10_000 }]], 200, { id: "1099511627777" }],
    ["a grant makes no revision", [grant("5"), show("5")], 200, { revision: 1 }],
    ["nor does an end without keys", [["DELETE /api/leases/5"]], 200, { revision: 1 }],
    ["the longest time", [grant("1", 9e12)], 200, { ttl_ms: 9e12 }],
    ["unlike etcd, one second stays one second", [grant("2", 1_000)], 200, { ttl_ms: 1_000 }],
    ["unlike etcd, a negative time", [grant("3", -5_000)], 400],
    ["each renewal answers the granted time", [grant("8"), RENEW, RENEW], 200, { ttl_ms: 10_000 }],
    ["a put attaches its key", [grant("7"), put("a", "?lease=7"), show("7")], 200, { keys: ["a"] }],
    ["one that keeps only the value detaches it", [KEEP_VALUE, show("7")], 200, { keys: [] }],
    [
      "another lease takes the key away",
      [put("a", "?lease=7"), put("a", "?lease=8"), show("7")],
      200,
      { keys: [] },
    ],
    ["and then has it", [show("8")], 200, { keys: ["a"] }],
    ["a deletion detaches it", [txn("delete a"), show("8")], 200, { keys: [] }],
  ],
);
