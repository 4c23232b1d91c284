/** H13: every bad request is answered in `raft-cluster`'s error format, and nothing is written. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createApi } from "./api.ts";
import { dialectTest, errorOf, PREFIX } from "./raft-cluster-api.ts";

interface BadCase {
  readonly url: string;
  /** Absent: the request is a GET. */
  readonly body?: unknown;
  readonly says: RegExp;
}

const OPERATION = (operation: unknown): unknown => ({ operations: [operation] });
const CONDITION = (condition: unknown): unknown => ({ conditions: [condition], if_then: [] });
const LONG = "k".repeat(4_097);

const BAD: readonly BadCase[] = [
  { url: "/get?key=", says: /key must have 1 to 4096 bytes, not 0/ },
  { url: `/get?key=${LONG}`, says: /key must have at most 4096 bytes, not 4097/ },
  { url: "/get?key=a&key=b", says: /key must be a string, not an array/ },
  { url: "/get?key=a&x=1", says: /unknown query parameter "x"; known: key/ },
  { url: "/get?key=%zz", says: /the query must be percent-encoded UTF-8/ },
  { url: "/prefix", says: /Missing 'prefix' parameter/ },
  { url: `/prefix?prefix=${LONG}`, says: /^prefix must have at most 4096 bytes, not 4097$/ },
  { url: "/prefix?prefix=a&limit=0", says: /limit must be an integer from 1 to 1000, not "0"/ },
  {
    url: "/prefix?prefix=%ff",
    says: /the query must be percent-encoded UTF-8/,
  },
  { url: "/set", body: "{", says: /not JSON/ },
  { url: "/set", body: "", says: /the body is missing/ },
  { url: "/set", body: "[]", says: /the body must be an object, not an array/ },
  { url: "/set", body: {}, says: /Missing 'key' field/ },
  { url: "/set", body: { key: "a" }, says: /Missing 'value' field/ },
  { url: "/set", body: { key: "a", value: 5 }, says: /value must be a string, not a number/ },
  { url: "/set", body: { key: "", value: "b" }, says: /^key must have 1 to 3900 bytes, not 0$/ },
  {
    url: "/set",
    body: { key: LONG, value: "b" },
    says: /^key must have at most 3900 bytes, not 4097$/,
  },
  {
    url: "/set",
    body: { key: "a", value: "v".repeat(1_572_865) },
    says: /^value must have at most 1572864 bytes, not 1572865$/,
  },
  { url: "/set", body: { key: "a", value: "b", ttl: 1 }, says: /unknown field "ttl"/ },
  { url: "/set", body: '{"key":"\\ud800","value":"b"}', says: /half of a surrogate pair/ },
  { url: "/set?forward=no", body: { key: "a", value: "b" }, says: /forward.*true, false/ },
  {
    url: "/set?timeout_ms=0",
    body: { key: "a", value: "b" },
    says: /^timeout_ms must be an integer from 1 to 60000, not "0"$/,
  },
  { url: "/delete", body: { key: 1 }, says: /^key must be a string, not a number$/ },
  { url: "/getset", body: { key: "a" }, says: /Missing 'value' field/ },
  { url: "/batch_write", body: {}, says: /Missing 'operations' field/ },
  {
    url: "/batch_write",
    body: { operations: {} },
    says: /operations must be an array, not an object/,
  },
  {
    url: "/batch_write",
    body: OPERATION("set"),
    says: /^operations\.0 must be an object, not a string$/,
  },
  { url: "/batch_write", body: OPERATION({ key: "a" }), says: /operations\.0\.op is missing/ },
  {
    url: "/batch_write",
    body: OPERATION({ op: "put", key: "a", value: "b" }),
    says: /operations\.0\.op must be one of set, delete/,
  },
  {
    url: "/batch_write",
    body: OPERATION({ op: "set", key: "a" }),
    says: /Missing 'value' for set operation on operations\.0/,
  },
  {
    url: "/batch_write",
    body: OPERATION({ op: "set", key: "a", value: null }),
    says: /Missing 'value' for set operation/,
  },
  {
    url: "/batch_write",
    body: OPERATION({ op: "delete", key: "" }),
    says: /^operations\.0\.key must have 1 to 4096 bytes, not 0$/,
  },
  { url: "/txn", body: {}, says: /Missing 'conditions' field/ },
  { url: "/txn", body: { conditions: [] }, says: /Missing 'if_then' field/ },
  {
    url: "/txn",
    body: CONDITION({ key: "a", op: "like", value: "b" }),
    says: /conditions\.0\.op must be one of exists, not_exists, equal/,
  },
  {
    url: "/txn",
    body: CONDITION({ key: "a", op: "not_equal" }),
    says: /Condition 'not_equal' requires a value in conditions\.0/,
  },
  { url: "/txn", body: CONDITION({ op: "exists" }), says: /conditions\.0\.key is missing/ },
  {
    url: "/txn",
    body: CONDITION({ key: "", op: "exists" }),
    says: /^conditions\.0\.key must have 1 to 4096 bytes, not 0$/,
  },
  {
    url: "/txn",
    body: { conditions: [], if_then: [], else_then: [{ op: "set", key: "a" }] },
    says: /Missing 'value' for set operation on else_then\.0/,
  },
  {
    url: "/txn",
    body: { conditions: [], if_then: [], return_previous: 1 },
    says: /return_previous must be a boolean, not a number/,
  },
  { url: "/join", body: { node_id: 2 }, says: /Missing 'endpoint' field/ },
  {
    url: "/join",
    body: { node_id: "2", endpoint: "a:1" },
    says: /^node_id must be an integer, not a string$/,
  },
  {
    url: "/join",
    body: { node_id: 0, endpoint: "a:1" },
    says: /node_id must be an integer from 1 to 2\^53 - 1, not 0/,
  },
  {
    url: "/join",
    body: { node_id: 2, endpoint: "a" },
    says: /endpoint must be host:port.*, not "a"/,
  },
  { url: "/leave", body: {}, says: /Missing 'node_id' field/ },
  {
    url: "/leave",
    body: { node_id: -1 },
    says: /node_id must be an integer from 1 to 2\^53 - 1, not -1/,
  },
  { url: "/leave", body: { node_id: 9 }, says: /9 is unknown/ },
  { url: "/purge_log", body: { upto: 0 }, says: /upto must be >= 1/ },
  {
    url: "/purge_log",
    body: { up_to: 1 },
    says: /unknown field "up_to"; known: upto, upto_index/,
  },
  { url: "/purge_log", body: { upto: "5" }, says: /upto must be an integer, not a string/ },
  { url: "/trigger_snapshot", body: { now: true }, says: /the body must be empty or \{\}/ },
];

for (const { url, body, says } of BAD) {
  const shown = `${url.slice(0, 40)} ${JSON.stringify(body ?? "").slice(0, 60)}`;
  dialectTest(`H13: bad input is refused, ${shown} says ${says.source}`, async (api, at) => {
    const before = api.service.status().lastLogIndex;
    const reply = body === undefined ? await api.get(at + url) : await api.post(at + url, body);
    assert.match(errorOf(reply, 400), says);
    assert.equal(api.service.status().lastLogIndex, before);
  });
}

dialectTest(
  "H13: a body that is not JSON, and a wrong method, are refused alike",
  async (api, at) => {
    const form = { "content-type": "application/x-www-form-urlencoded" };
    assert.match(errorOf(await api.post(`${at}/set`, "key=a", form), 415), /application\/json/);
    const wrong = await api.send("PUT", `${at}/set`);
    assert.match(errorOf(wrong, 405), /does not support PUT, only POST/);
    assert.equal(wrong.headers["allow"], "POST");
  },
);

test("H13: an unknown path below the prefix is refused alike, elsewhere as a problem", async () => {
  const api = await createApi();
  assert.match(errorOf(await api.get(`${PREFIX}/nope`), 404), /there is no/);
  assert.equal((await api.get("/nope")).json()["code"], "not_found");
  const off = await createApi({ dialects: [] });
  assert.equal((await off.get(`${PREFIX}/get?key=a`)).json()["code"], "not_found");
});

dialectTest("H13: what fails inside is logged without key or value", async (api, at) => {
  const lines: string[] = [];
  const record = (message: string, fields?: object): void => {
    lines.push(`${message} ${JSON.stringify(fields)}`);
  };
  const logger = { debug: record, info: record, warn: record, error: record };
  const broken = {
    ...api.service,
    get: async (): Promise<never> => {
      throw new Error("a bug");
    },
  };
  const other = await createApi({ logger, service: broken });
  assert.match(errorOf(await other.get(`${at}/get?key=secret`), 500), /Failed to read/);
  assert.equal(lines.length, 1);
  assert.doesNotMatch(lines.join(), /secret/);
});
