import assert from "node:assert/strict";
import { test } from "node:test";
import { allowanceOf, setMemoryShare } from "@caucus/base";
import { ReadCache } from "../src/database/read-cache.ts";
import { SparseRanges } from "../src/database/scans/sparse-ranges.ts";
import { EntryCache } from "../src/log/entry-cache.ts";

const POOL_BYTES = 64 * 1_024;
const NUMBERS = Array.from({ length: 3_000 }, (_, at) => at + 1);
const slice = () => new Uint8Array(POOL_BYTES).subarray(0, 10);

test("H268: the cache of entries counts the buffers that they keep alive, each once", (t) => {
  t.after(() => setMemoryShare(1));
  const filled = (dataOf: () => Uint8Array) => {
    const cache = new EntryCache(1);
    cache.append(
      NUMBERS.map((index) => ({ index, term: 1, kind: "command", data: dataOf() })),
      1,
    );
    cache.written(1);
    return cache;
  };
  const shared = slice();
  const [apart, together] = [filled(slice), filled(() => shared)];
  const keptBytes = () => (NUMBERS.length + 1 - apart.first) * POOL_BYTES;
  assert.equal(together.first, 1);
  assert.ok(
    keptBytes() > allowanceOf("logEntries") / 2 && keptBytes() <= allowanceOf("logEntries"),
  );
  setMemoryShare(0);
  apart.shrink();
  assert.ok(keptBytes() > 0 && keptBytes() <= allowanceOf("logEntries"));
  together.compactTo(NUMBERS.length);
  assert.equal(together.bytes, 0);
});

test("H268: the read cache counts the buffers of values that were written", () => {
  const cache = new ReadCache();
  for (const number of NUMBERS) {
    cache.add(`${number}`, Uint8Array.of(1));
    cache.update(`${number}`, slice());
  }
  const kept = NUMBERS.filter((number) => cache.get(`${number}`) !== undefined).length;
  assert.ok(kept > 100 && kept * POOL_BYTES <= 1.01 * allowanceOf("readCache"), `${kept}`);
});

test("H268: near the limit, sparse ranges are forgotten whole", (t) => {
  t.after(() => setMemoryShare(1));
  const sparse = new SparseRanges();
  const prefixes = NUMBERS.slice(0, 200).map((number) => `${1_000 + number}/`);
  for (const from of prefixes)
    sparse.add({ from, to: `${from}z`, keys: [from.padEnd(30_000, "k")], costMs: 1 });
  const known = () => prefixes.flatMap((from) => sparse.firstPiece(from, `${from}z`, 9).keys ?? []);
  assert.equal(known().length, 200);
  setMemoryShare(0);
  sparse.shrink();
  assert.equal(known().length, Math.floor(allowanceOf("sparseRanges") / 30_032));
});
