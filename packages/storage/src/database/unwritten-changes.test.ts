import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { UnwrittenChanges } from "./unwritten-changes.ts";

const anyKey = fc.constantFrom(..."abcdefghijkl");
const anyStep = fc.record({
  keys: fc.uniqueArray(anyKey),
  taken: fc.constantFrom(0, 0, 0, 1, 3),
  scan: fc.option(fc.tuple(anyKey, anyKey), { freq: 2 }),
});

test("S1: a scan finds the newest unwritten change of each key, in order", () => {
  fc.assert(
    fc.property(fc.array(anyStep, { size: "medium" }), (steps) => {
      const changes = new UnwrittenChanges();
      const waiting: { readonly write: number; readonly keys: readonly string[] }[] = [];
      for (const { keys, scan, taken } of steps) {
        const deletions = keys.map((key) => ({ key: Buffer.from(key), value: undefined }));
        waiting.push({ write: changes.add(keys, deletions), keys });
        for (const { write } of waiting.splice(0, taken)) changes.written(write);
        if (scan === null) continue;
        const [from, to] = scan;
        const newest = new Map(waiting.flatMap(({ keys, write }) => keys.map((k) => [k, write])));
        assert.deepEqual(
          [...changes.between(from, to)].map(([key, { write }]) => [key, write]),
          [...newest]
            .filter(([key]) => key >= from && key < to)
            .sort(([a], [b]) => (a < b ? -1 : 1)),
        );
      }
    }),
  );
});
