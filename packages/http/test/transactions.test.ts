/**
 * H71: what `/api/txn` answers, step by step. The expected answers are those of etcd 3.4, apart from
 * the differences that docs/reference/http-api.md lists.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createApi, type Reply } from "./api.ts";
import {
  type Fields,
  get,
  nested,
  PREVIOUS,
  put,
  putAll,
  type ResultFields,
  range,
  remove,
  run,
  steps,
  summary,
  when,
} from "./transaction-steps.ts";

steps(
  "an empty store is at revision 1, and only changes make revisions",
  [
    ["a missing key", run(get("a")), "1 yes; get 0"],
    ["a deletion of nothing", run(remove("a")), "1 yes; delete 0"],
    ["nothing", {}, "1 yes"],
    ["a failed condition", { ...when({ key: "a", exists: true }), ...run(put("a", "1")) }, "1 no"],
    ["the first put", run(put("a", "1")), "2 yes; put 1"],
    ["the same put again", run(put("a", "1"), get("a")), "3 yes; put 1; get 1 a=1@2/3v2"],
    ["the previous record", run(put("a", "2", PREVIOUS)), "4 yes; put 1 a=1@2/3v2"],
    ["no previous record", run(put("b", "x", PREVIOUS)), "5 yes; put 1"],
    ["a deletion", run(remove("a", PREVIOUS)), "6 yes; delete 1 a=2@2/4v3"],
    ["a deleted key", run(get("a")), "6 yes; get 0"],
    ["a key created again", run(put("a", "3"), get("a")), "7 yes; put 1; get 1 a=3@7/7v1"],
  ],
  async () => {},
);

steps(
  "ranges",
  [
    [
      "all keys without values",
      run({ op: "get", prefix: "", returns: "keys" }),
      "9 yes; get 5 \0@9/9v1 a@2/3v2 ab@8/8v1 b@4/4v1 c@5/7v3",
    ],
    ["to the end", run({ op: "get", from: "b" }), "9 yes; get 2 b=1@4/4v1 c=1@5/7v3"],
    ["an end that is not part of it", run(range("a", "b")), "9 yes; get 2 a=2@2/3v2 ab=9@8/8v1"],
    ["ranges without a key", run(range("c", "a"), range("c", "c")), "9 yes; get 0; get 0"],
    ["a limit", run({ op: "get", prefix: "", limit: 1 }), "9 yes; get 5 \0=0@9/9v1"],
    ["a count", run({ op: "get", prefix: "", returns: "count", limit: 2 }), "9 yes; get 5"],
    [
      "earlier revisions",
      run(get("a", { revision: 2 }), range("a", "d", { revision: 5 }), get("a", { revision: 1 })),
      "9 yes; get 1 a=1@2/2v1; get 3 a=2@2/3v2 b=1@4/4v1 c=3@5/5v1; get 0",
    ],
    ["a future revision", run(get("a", { revision: 100 })), [400, /at most the latest one, 9/]],
    ["an empty key", run(get("")), [400, /^success\.0\.key must have 1 to 4096 bytes, not 0$/]],
    ["a put of an empty key", run(put("", "x")), [400, /key must have 1 to 3900 bytes/]],
    ["a deletion of an empty key", run(remove("")), [400, /key must have 1 to 4096 bytes/]],
    ["no other order", run(range("a", "d", { sort_order: "descend" })), [400, /unknown field/]],
    ["no filter", run(range("a", "d", { min_mod_revision: 5 })), [400, /unknown field/]],
  ],
  async (api) => {
    await putAll(api, ["a", "1"], ["a", "2"], ["b", "1"], ["c", "3"], ["c", "4"], ["c", "1"]);
    await putAll(api, ["ab", "9"], ["\0", "0"]);
  },
);

const keepValue = { op: "put", key: "a", keep_value: true };
steps(
  "values and leases that are kept",
  [
    ["a value and none", run(put("a", "x", { keep_value: true })), [400, /either value or keep_v/]],
    ["a missing key", run({ ...keepValue, key: "none" }), [409, /value of a key that does not ex/]],
    [
      "the lease of a missing key",
      run(put("none", "x", { keep_lease: true })),
      [409, /keeps the lease of a key that does not exist/],
    ],
    [
      "a lease and none",
      run(put("a", "x", { keep_lease: true, lease: "5" })),
      [400, /can't have b/],
    ],
    [
      "a lease that does not exist",
      run(put("a", "x", { lease: "77" })),
      [404, /lease 77 does not/],
    ],
    ["a lease", run(put("a", "5", { lease: "7" }), get("a")), "3 yes; put 1; get 1 a=5@2/3v2L7"],
    ["the value is kept, not the lease", run(keepValue, get("a")), "4 yes; put 1; get 1 a=5@2/4v3"],
    ["a lease again", run(put("a", "6", { lease: "7" })), "5 yes; put 1"],
    [
      "the lease is kept",
      run(put("a", "7", { keep_lease: true }), get("a")),
      "6 yes; put 1; get 1 a=7@2/6v5L7",
    ],
    [
      "both are kept",
      run({ ...keepValue, keep_lease: true }, get("a")),
      "7 yes; put 1; get 1 a=7@2/7v6L7",
    ],
    [
      "another lease",
      run(put("a", "8", { lease: "8" }), get("a")),
      "8 yes; put 1; get 1 a=8@2/8v7L8",
    ],
  ],
  async (api) => {
    await putAll(api, ["a", "1"]);
    for (const lease of [7n, 8n]) {
      await api.service.write({ kind: "grant-lease", lease, ttlMs: 60_000 });
    }
  },
);

const TWICE = [400, /can't write a key twice/] as const;
steps(
  "transactions",
  [
    [
      "each operation sees the earlier ones",
      run(range("x", "z"), put("x", "1"), range("x", "z"), remove("x0"), get("x")),
      "3 yes; get 0; put 1; get 1 x=1@3/3v1; delete 0; get 1 x=1@3/3v1",
    ],
    ["two puts of a key", run(put("d", "1"), put("d", "2")), TWICE],
    [
      "a put in each branch",
      { success: [put("d", "1")], failure: [put("d", "2")] },
      "4 yes; put 1",
    ],
    ["two deletions", run(remove("d"), remove("d"), get("d")), "5 yes; delete 1; delete 0; get 0"],
    [
      "a put and a deletion within others",
      run(nested(run(put("d", "1"))), nested(run(remove("d")))),
      TWICE,
    ],
    [
      "conditions within see the state before",
      run(
        put("n", "1"),
        nested({
          ...when({ key: "n", exists: true }),
          success: [put("then", "")],
          failure: [put("else", "")],
        }),
      ),
      "6 yes; put 1; txn 1 (no; put 1)",
    ],
    [
      "the revision in the making",
      run(put("o", "1"), get("o", { revision: 7 })),
      [400, /latest one, 6/],
    ],
    [
      "the latest revision is the state before",
      run(put("o", "2"), get("o", { revision: 6 })),
      "7 yes; put 1; get 0",
    ],
    ["one bad lease", run(put("q1", ""), put("q", "", { lease: "77" })), [404, /lease 77/]],
    ["nothing of it was written", run(get("q1")), "7 yes; get 0"],
    ["no operation", run({}), [400, /success\.0\.op is missing/]],
    [
      "more than 1,024 operations",
      run(...Array(1025).fill(get("a"))),
      [400, /at most 1024 operati/],
    ],
    [
      "a field of another operation",
      run(get("a", { value: "1" })),
      [400, /value can't be used with get/],
    ],
    [
      "a bad field within",
      run(nested({ always: [] })),
      [400, /^in success\.0\.txn: unknown field "always"/],
    ],
  ],
  (api) => putAll(api, ["a", "1"]),
);

const PUT_D = put("d", "1");
const within = (operation: Fields): Fields => nested(run(operation));
const gets = (count: number): readonly Fields[] => Array(count).fill(get("none"));
steps(
  "a key is written once, and read as often as one likes",
  [
    ["a put and a deletion", run(PUT_D, remove("d")), TWICE],
    ["a deletion and a put", run(remove("d"), PUT_D), TWICE],
    ["a put in a deleted range", run({ op: "delete", from: "c", to: "e" }, PUT_D), TWICE],
    ["a put, and one within", run(PUT_D, within(PUT_D)), TWICE],
    ["two puts within others", run(within(PUT_D), within(PUT_D)), TWICE],
    ["a deletion and a put within others", run(within(remove("d")), within(PUT_D)), TWICE],
    ["a put, and a deletion within", run(PUT_D, within(remove("d"))), TWICE],
    ["a deletion, and a put within", run(remove("d"), within(PUT_D)), TWICE],
    ["two puts that would not run", { success: [put("g", "")], failure: [PUT_D, PUT_D] }, TWICE],
    [
      "a put at the end of a deleted range",
      run({ op: "delete", from: "c", to: "d" }, PUT_D),
      "2 yes; delete 0; put 1",
    ],
    [
      "a put in each branch within",
      run(nested({ success: [PUT_D], failure: [PUT_D] })),
      "3 yes; txn 1 (yes; put 1)",
    ],
    [
      "several puts are one revision",
      run(put("x", "1"), put("y", "2"), put("w", "3"), range("x", "z")),
      "4 yes; put 1; put 1; put 1; get 2 x=1@4/4v1 y=2@4/4v1",
    ],
    [
      "a new key is counted, and has no previous record",
      run(get("r"), put("r", "1", PREVIOUS), get("r"), get("r", { returns: "count" })),
      "5 yes; get 0; put 1; get 1 r=1@5/5v1; get 1",
    ],
    [
      "a deleted key is not counted",
      run(remove("r"), get("r"), get("r", { returns: "count" })),
      "6 yes; delete 1; get 0; get 0",
    ],
    ["1,024 operations", run(...gets(1_024)), `6 yes${"; get 0".repeat(1_024)}`],
    [
      "those within count too",
      run(...gets(1_000), nested(run(...gets(24)))),
      [400, /at most 1024 /],
    ],
    ["a condition without an operand", when({ key: "d" }), [400, /conditions\.0/]],
    [
      "a condition with two",
      when({ key: "d", version: 1, mod_revision: 1 }),
      [400, /conditions\.0/],
    ],
  ],
  async () => {},
);

/** Whether all conditions hold; b has version 1, c has 3, both have the value 1. */
const CONDITIONS: readonly (readonly [boolean, Fields])[] = [
  [true, { key: "none", exists: false }],
  [true, { key: "none", version: 0 }],
  [true, { key: "none", create_revision: 0 }],
  [true, { key: "none", mod_revision: 1, is: "less" }],
  [true, { key: "none", mod_revision: 0 }],
  [true, { key: "none", lease: "0" }],
  [false, { key: "none", value: "" }],
  [false, { key: "none", value: "x", is: "not_equal" }],
  [false, { key: "none", value: "x", is: "less" }],
  [false, { key: "none", mod_revision: 0, is: "not_equal" }],
  [false, { key: "none", version: 0, is: "greater" }],
  [true, { from: "b", to: "d", version: 0, is: "greater" }],
  [false, { from: "x", to: "y", create_revision: 0, is: "greater" }],
  [true, { from: "b", to: "d", exists: true }],
  [true, { prefix: "", value: "1" }],
  [false, { from: "b", to: "d", version: 1 }],
  [true, { from: "x", to: "y", version: 0 }],
  [false, { from: "x", to: "y", exists: true }],
  [false, { from: "x", to: "y", value: "" }],
  [true, { key: "c", mod_revision: 5 }],
  [true, { key: "c", version: 2, is: "greater_equal" }],
  [false, { key: "c", version: 2, is: "less_equal" }],
];

test("H71: conditions on missing keys and on ranges hold as in etcd", async () => {
  const api = await createApi();
  await putAll(api, ["b", "1"], ["c", "3"], ["c", "4"], ["c", "1"]);
  for (const [expected, condition] of CONDITIONS) {
    const answer = summary(await api.post("/api/txn", when(condition)));
    assert.equal(answer, `5 ${expected ? "yes" : "no"}`, JSON.stringify(condition));
  }
});

steps(
  "reads at and after a compaction are complete, earlier ones are refused",
  [
    ["at it", run(range("a", "z", { revision: 4 })), "5 yes; get 2 a=2@2/3v2 b=1@4/4v1"],
    ["after it", run(range("a", "z", { revision: 5 })), "5 yes; get 1 a=2@2/3v2"],
    ["before it", run(put("z", ""), get("a", { revision: 3 })), [410, /compacted/]],
    ["nothing of that was written", run(get("z")), "5 yes; get 0"],
  ],
  async (api) => {
    await putAll(api, ["a", "1"], ["a", "2"], ["b", "1"]);
    await api.post("/api/txn", run(remove("b")));
    await api.post("/api/kv/compact", { revision: 4 });
  },
);

test("H71: after a compaction, a transaction reads its own put, which goes on counting", async () => {
  const api = await createApi();
  await putAll(api, ["a", "1"], ["a", "2"]);
  await api.service.write({ kind: "compact", revision: 3 });
  const reply = await api.post("/api/txn", run(put("a", ""), get("a")));
  assert.equal(summary(reply), "4 yes; put 1; get 1 a=@2/4v3");
});

test("N362: ranges of many pages are answered as in a transaction that writes, also within another", async () => {
  const api = await createApi();
  for (let first = 1_000; first < 3_500; first += 500) {
    const keys = Array.from({ length: 500 }, (_, at) => `k/${first + at}`);
    await api.post("/api/txn", run(...keys.map((key) => put(key, `"é${key}`.repeat(20)))));
  }
  const gets = [
    range("k/", "l"),
    range("a", "b"),
    nested(run(range("k/", "l", { returns: "keys", limit: 1_200 }), get("k/1000"))),
    range("k/2", "l", { returns: "count" }),
    range("k/", "l", { revision: 2, limit: 499 }),
  ];
  const written = (await api.post("/api/txn", run(...gets, remove("none")))).json();
  const results = (written["results"] as readonly ResultFields[]).slice(0, -1);
  const counts = results.map(({ count, records }) => `${records.length} of ${count}`);
  assert.deepEqual(counts, ["2500 of 2500", "0 of 0", "0 of 2", "0 of 1500", "499 of 500"]);
  for (const from of ["the database", "memory"])
    assert.deepEqual(
      (await api.post("/api/txn", run(...gets))).json(),
      { ...written, results },
      from,
    );
});

test("H72: keys and values that are not text go through base64, both ways", async () => {
  const api = await createApi();
  const binary = { key: "/w==", key_encoding: "base64", value: "gA==", encoding: "base64" };
  await api.post("/api/txn", run({ op: "put", ...binary }));
  const found = await api.post("/api/txn", {
    ...when({ ...binary }),
    ...run({ op: "get", prefix: "" }),
  });
  const [result] = found.json()["results"] as readonly ResultFields[];
  const numbers = { create_revision: 2, mod_revision: 2, version: 1, lease: "0" };
  assert.deepEqual(result?.records, [{ ...binary, ...numbers }]);
  const bad = await api.post("/api/txn", run({ op: "put", ...binary, key: "/w=" }));
  assert.match(String(bad.json()["detail"]), /^success\.0\.key must be base64 with padding$/);
});

test("H70: a write within a session is executed once, and never without its session", async () => {
  const api = await createApi();
  const opened = (await api.post("/api/sessions")).json();
  assert.deepEqual([opened["ttl_ms"], opened["window"]], [600_000, 64]);
  const { session } = opened;
  const send = (query: string, value = "1"): Promise<Reply> =>
    api.post(`/api/txn?${query}`, run(put("a", value), get("a")));
  const first = await send(`session=${session}&sequence=1`);
  assert.equal(summary(first), "2 yes; put 1; get 1 a=1@2/2v1");
  assert.equal((await send(`session=${session}&sequence=1`)).text, first.text);
  const other = await send(`session=${session}&sequence=1`, "2");
  assert.equal(other.status, 409);
  assert.match(String(other.json()["detail"]), /sequence 1 belongs to another request/);
  for (const query of [`session=${session}`, "sequence=2", `session=${session}&sequence=x`]) {
    assert.equal((await send(query)).status, 400, query);
  }
  assert.equal((await api.get(`/api/sessions/${session}`)).headers["allow"], "DELETE");
  const write = await api.post(`/api/write?session=${session}&sequence=2`, { key: "b", value: "" });
  assert.equal(write.json()["revision"], 3);
  assert.deepEqual((await api.send("DELETE", `/api/sessions/${session}`)).json(), { closed: true });
  assert.deepEqual((await api.send("DELETE", `/api/sessions/${session}`)).json(), {
    closed: false,
  });
  assert.equal((await send(`session=${session}&sequence=3`)).json()["code"], "session_expired");
  assert.equal(summary(await api.post("/api/txn", run(get("a")))), "3 yes; get 1 a=1@2/2v1");
});

test("H29: an answer with large values is encoded in slices, and says what a small one would", async () => {
  const api = await createApi();
  // Each slice of the first one ends within a character.
  const values = [`"${"😀".repeat(40_000)}`, "\u0001".repeat(100_000), "small", ""];
  const puts = values.map((value, at) => put(`k${at}`, value));
  const reply = await api.post("/api/txn", run(...puts, range("k", "l"), get("k0")));
  const [all, first] = (reply.json()["results"] as ResultFields[]).slice(-2);
  const numbers = { create_revision: 2, mod_revision: 2, version: 1, lease: "0" };
  const expected = values.map((value, at) => {
    return { key: `k${at}`, key_encoding: "utf-8", value, encoding: "utf-8", ...numbers };
  });
  assert.deepEqual([all?.records, first?.records], [expected, expected.slice(0, 1)]);
  assert.equal(reply.headers["content-length"], undefined);
  const binary = { value: Buffer.alloc(50_000, 255).toString("base64"), encoding: "base64" };
  const again = await api.post("/api/txn", run({ op: "put", key: "b", ...binary }, get("b")));
  const [, got] = again.json()["results"] as ResultFields[];
  assert.partialDeepStrictEqual(got?.records, [binary]);
});
