/**
 * H74: how HTTP names the parameters, results and errors of lists, compactions and leases. The tests
 * of packages/etcd compare their meaning with etcd; docs/reference/http-api.md lists the differences.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createApi } from "./api.ts";
import { compact, grant, put, type Request, send, sendAll, txn } from "./request-rows.ts";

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

rows(
  "the past, after a was written at 2 to 4",
  [put("a"), put("a"), put("a")],
  [
    ["a compaction makes no revision", [compact(3)], 200, { revision: 4 }],
    ["an earlier record is gone", [get("a", 2)], 410, COMPACTED],
    ["so is an earlier list", [list("revision=2")], 410, COMPACTED],
    ["the oldest record is kept", [get("a", 3)], 200, { version: 2, create_revision: 2 }],
    ["a deleted key is not found", [txn("delete a"), get("a", 5)], 404],
    ["but is listed before that", [list("revision=4")], 200, { keys: ["a"] }],
  ],
);

const RENEW: Request = ["POST /api/leases/8/keep-alive"];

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
  ],
);
