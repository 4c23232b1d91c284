import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import { MemoryKeyValues } from "@caucus/node/testing";
import { KeyList } from "./key-list.ts";

test("a list of folders finds every name, and reads little of what is inside them", async () => {
  const data = new MemoryKeyValues();
  const sizes = { a: 1, "a/": 1_000, a0: 1, "b/": 14, "c/": 1_000, "d/": 1_000, "e/": 15, f: 1 };
  for (const [name, length] of Object.entries(sizes)) {
    const keys = Array.from({ length }, (_, at) => encodeUtf8(name + (at || "")));
    data.apply({
      kind: "batch",
      operations: keys.map((key) => ({ kind: "put", key, value: key })),
    });
  }
  const folderOf = (key: Uint8Array) => (key[1] === 0x2f ? key.subarray(0, 2) : undefined);
  const list = new KeyList(data, { from: new Uint8Array(0), to: undefined }, {});
  const names = [];
  for await (const page of list.pages(await list.first(10), folderOf))
    names.push(...page.map(({ key }) => `${Buffer.from(folderOf(key) ?? key)}`));
  assert.deepEqual([...new Set(names)], Object.keys(sizes));
  assert.ok(list.hasSkipped && names.length < 300, `${names.length} keys`);
});
