import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client, ListOptions } from "@caucus/client";
import { isCurrentAt, type KeyRows, readRows } from "./key-rows.ts";

const { signal } = new AbortController();

/** Lists like a node, and counts the keys that it has sent. */
function storeOf(keys: (string | Buffer)[]) {
  const store = {
    keys,
    sent: 0,
    async list(prefix: string, { after = "", limit = 100 }: ListOptions) {
      const found = store.keys
        .map((key) => Buffer.from(key))
        .filter((key) => key.indexOf(prefix) === 0 && key.compare(Buffer.from(after, "base64")) > 0)
        .sort(Buffer.compare);
      const entries = found.slice(0, limit).map((key) => {
        const isText = Buffer.from(key.toString()).equals(key);
        return {
          key: key.toString(isText ? "utf8" : "base64"),
          keyEncoding: isText ? "utf-8" : "base64",
        };
      });
      store.sent += entries.length;
      return { entries, more: found.length > limit, revision: 1 };
    },
  };
  const read = (prefix: string, before?: KeyRows, top = 0) =>
    readRows(store as unknown as Client, prefix, before, top, signal);
  return { store, read };
}

const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => prefix + `${at}`.padStart(5, "0"));
const paths = ({ rows }: KeyRows) => rows.map(({ kind, path }) => `${kind} ${path}`);

test("a level has its keys and folders in the order of their bytes, without reading the folders", async () => {
  const { read, store } = storeOf([
    "a",
    "a/",
    ...numbered("a/", 5_000),
    "a0",
    "\uffff",
    "😀/x",
    "50%",
    Buffer.of(0xff),
  ]);
  assert.deepEqual(paths(await read("")), [
    "key 50%",
    "key a",
    "folder a/",
    "key a0",
    "key \uffff",
    "folder 😀/",
    "bytes /w==",
  ]);
  assert.ok(store.sent < 500, `${store.sent} keys were read`);
  assert.deepEqual(paths(await read("a/")).slice(0, 2), ["key a/", "key a/00000"]);
});

test("only the window is read again, and the rows around it stay", async () => {
  const { read, store } = storeOf(numbered("k", 1_000));
  let rows = await read("k");
  assert.deepEqual([rows.rows.length, rows.isWhole], [400, false]);
  while (!rows.isWhole) rows = await read("k", rows, rows.rows.length);
  store.keys = [...store.keys.filter((key) => key !== "k00300"), "k00301x"];
  store.sent = 0;
  rows = await read("k", rows, 250);
  assert.deepEqual([rows.rows.length, rows.isWhole, store.sent], [1_000, true, 400]);
  assert.deepEqual(paths(rows).slice(299, 302), ["key k00299", "key k00301", "key k00301x"]);
});

test("the rows in sight are current, also among large folders and after all keys are gone", async () => {
  const { read, store } = storeOf(
    numbered("f", 90).flatMap((folder) => numbered(`${folder}/`, 101)),
  );
  let rows = await read("f");
  rows = await read("f", rows, 60);
  assert.ok(isCurrentAt(rows, 60) && !isCurrentAt(rows, 10));
  store.keys = [];
  assert.deepEqual((await read("f", rows, 60)).rows, []);
});
