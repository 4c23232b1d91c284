import assert from "node:assert/strict";
import { test } from "node:test";
import { isInside, type KeyRange, keyAfter, prefixEnd } from "@caucus/kv";
import * as fc from "fast-check";
import { RangeIndex } from "./range-index.ts";

const key = fc
  .array(fc.constantFrom(0, 1, 0x61, 0xff), { maxLength: 4 })
  .map((bytes) => Uint8Array.from(bytes));

const range: fc.Arbitrary<KeyRange> = fc.oneof(
  key.map((from) => ({ from, to: keyAfter(from) })),
  key.map((from) => ({ from, to: prefixEnd(from) })),
  fc.tuple(key, fc.option(key, { nil: undefined })).map(([from, to]) => ({ from, to })),
);

test("the index finds the ranges that contain a key, also after others were removed", async () => {
  const ranges = fc.array(fc.tuple(range, fc.boolean()), { maxLength: 20 });
  await fc.assert(
    fc.property(ranges, key, (items, sought) => {
      const index = new RangeIndex<number>();
      items.forEach(([each], place) => void index.add(each, place));
      items.forEach(([each, isKept], place) => void (isKept || index.remove(each, place)));
      const expected = items.flatMap(([each, isKept], place) =>
        isKept && isInside(each, sought) ? [place] : [],
      );
      const isOrdered = (left: number, right: number): number => left - right;
      assert.deepEqual([...index.find(sought)].sort(isOrdered), expected);
    }),
  );
});
