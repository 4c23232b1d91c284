/** Lists of keys at one revision: pages, numbers and streams. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { type Api, createApi } from "./api.ts";

const KEYS = 2_500;
const ALL = { from: new Uint8Array(0), to: undefined };
const NDJSON = { accept: "application/x-ndjson" };

function key(place: number): string {
  return `k${String(place).padStart(4, "0")}`;
}

async function createFullApi(): Promise<Api> {
  const api = await createApi();
  for (let place = 0; place < KEYS; place++) {
    api.service.putBytes(Buffer.from(key(place)), Buffer.from(`${place}`));
  }
  return api;
}

interface Page {
  readonly entries: readonly { readonly key: string; readonly value: string }[];
  readonly more: boolean;
  readonly revision: number;
  readonly count?: number;
}

async function list(api: Api, query: string): Promise<Page> {
  const reply = await api.get(`/api/kv?${query}`);
  assert.equal(reply.status, 200, reply.text);
  return reply.json() as unknown as Page;
}

test("H42: pages with one revision show one moment, whatever is written meanwhile", async () => {
  const api = await createFullApi();
  const first = await list(api, "limit=1000");
  await api.post("/api/write", { key: key(2_000), value: "new" });
  await api.post("/api/write", { key: "k9999", value: "new" });
  for (let place = 1_000; place < KEYS; place++) {
    await api.service.write({ kind: "delete", key: Buffer.from(key(place)) });
  }
  const keys = first.entries.map((entry) => entry.key);
  let page = first;
  while (page.more) {
    page = await list(api, `limit=1000&after=${keys.at(-1)}&revision=${first.revision}`);
    assert.equal(page.revision, first.revision);
    keys.push(...page.entries.map((entry) => entry.key));
  }
  assert.deepEqual(
    keys,
    Array.from({ length: KEYS }, (_, place) => key(place)),
  );
  const now = await list(api, `after=${key(998)}`);
  assert.deepEqual(
    now.entries.map((entry) => entry.key),
    [key(999), "k9999"],
  );
});

test("H42: a range is what all of its limits allow, and can be counted", async () => {
  const api = await createFullApi();
  const found = async (query: string): Promise<string[]> =>
    (await list(api, query)).entries.map((entry) => entry.key);
  assert.deepEqual(await found("prefix=k00&from=k0009&to=k0011"), ["k0009", "k0010"]);
  assert.deepEqual(await found("prefix=k001&from=a&to=z&after=k0017"), ["k0018", "k0019"]);
  assert.deepEqual(await found("from=k0011&to=k0009"), []);
  const [entry] = (await list(api, "prefix=k0007&keys_only=true")).entries;
  assert.deepEqual([entry?.key, entry?.value], ["k0007", ""]);
  const counted = await list(api, "count_only=true&from=k0100");
  assert.deepEqual([counted.entries, counted.more, counted.count], [[], false, KEYS - 100]);
});

test("H42: keys that are not text are listed as base64, and can be continued from", async () => {
  const api = await createApi();
  for (const byte of [0x80, 0x81]) api.service.putBytes(Buffer.of(byte), Buffer.from("1"));
  const { entries } = await list(api, "limit=1");
  assert.deepEqual(entries, [
    {
      ...{ key: "gA==", key_encoding: "base64", value: "1", encoding: "utf-8" },
      ...{ create_revision: 2, mod_revision: 2, version: 1 },
    },
  ]);
  const next = await list(api, "after=gA==&after_encoding=base64");
  assert.deepEqual(
    next.entries.map((entry) => entry.key),
    ["gQ=="],
  );
});

test("H42: a list of the past ends where its keys end, and names the latest revision", async () => {
  const api = await createApi();
  for (const key of ["a", "b"]) api.service.putBytes(Buffer.from(key), Buffer.from("1"));
  const reply = await api.get("/api/kv?revision=2&limit=1");
  const { entries, more, revision } = reply.json() as unknown as Page;
  assert.deepEqual([entries.length, more, revision], [1, false, 2], "b did not exist");
  assert.equal(reply.headers["caucus-revision"], "3");
});

test("H42: a page has more only if a key of its revision follows the thousands that came later", async () => {
  const api = await createApi();
  for (const name of ["a", "z", ...Array.from({ length: KEYS }, (_, place) => key(place))])
    api.service.putBytes(Buffer.from(name), Buffer.from("1"));
  for (const [limit, expected] of [
    [1, ["1 false", "1 true"]],
    [1_000, ["1 false", "2 false"]],
  ]) {
    const pages = await Promise.all([2, 3].map((at) => list(api, `revision=${at}&limit=${limit}`)));
    assert.deepEqual(
      pages.map(({ entries, more }) => `${entries.length} ${more}`),
      expected,
    );
  }
});

test("H43: a stream has every key of its revision, one in each line", async () => {
  const api = await createFullApi();
  const { revision } = await list(api, "limit=1");
  for (let place = 0; place < KEYS; place += 2) {
    await api.service.write({ kind: "delete", key: Buffer.from(key(place)) });
  }
  const reply = await api.get(`/api/kv?revision=${revision}`, NDJSON);
  assert.equal(reply.type, "application/x-ndjson");
  const lines = reply.text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { key: string });
  assert.deepEqual(
    lines.map((line) => line.key),
    Array.from({ length: KEYS }, (_, place) => key(place)),
  );
  const limited = await api.get("/api/kv?limit=5", NDJSON);
  assert.match(limited.text, /limit can't be used for a stream/);
});

/** Returns the lines of a stream of all keys. `interfere` is called before its second page is read. */
async function streamWhile(
  api: Api,
  interfere: () => Promise<unknown>,
): Promise<readonly string[]> {
  const { list: readPage } = api.service;
  let pages = 0;
  api.service.list = async (...options) => {
    if (options[1] > 1 && ++pages === 2) await interfere();
    return readPage(...options);
  };
  return (await api.get("/api/kv", NDJSON)).text.trimEnd().split("\n");
}

test("H43: a compaction does not change what a running stream shows", async () => {
  const api = await createFullApi();
  const { service } = api;
  const lines = await streamWhile(api, async () => {
    await service.write({ kind: "delete-range", from: Buffer.from("k"), to: undefined });
    await service.write({ kind: "compact", revision: (await service.history()).revision });
    while ((await service.history()).revisions > 1) await service.write({ kind: "sweep-history" });
  });
  assert.deepEqual(
    lines.map((line) => (JSON.parse(line) as { value: string }).value),
    Array.from({ length: KEYS }, (_, place) => `${place}`),
  );
  assert.deepEqual((await list(api, "")).entries, []);
});

test("H43: a stream that can't be completed ends with an error, never short", async () => {
  const api = await createFullApi();
  const lines = await streamWhile(api, () =>
    Promise.reject(new CaucusError("unavailable", "too slow")),
  );
  const { error } = JSON.parse(lines.at(-1) ?? "") as { error: { code: string; detail: string } };
  assert.deepEqual([error.code, error.detail], ["unavailable", "too slow"]);
  assert.equal(lines.length, 1_001);
});

test("H43: 1,024 views are open at most, and each gives up its place, however it ends", async () => {
  const api = await createApi();
  for (let others = 0; others < 1_023; others++) await api.service.openView(ALL);
  assert.equal((await api.get("/api/kv?revision=9", NDJSON)).status, 400);
  assert.equal((await api.get("/api/kv", NDJSON)).status, 200);
  await eventually("a free place", () => api.service.openView(ALL));
  assert.match((await api.get("/api/kv", NDJSON)).text, /at most 1024 lists can be streamed/);
});
