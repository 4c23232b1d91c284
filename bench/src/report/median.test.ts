import assert from "node:assert/strict";
import { test } from "node:test";
import { medianInterval } from "./median.ts";

test("the interval of a median has the ranks of the sign test's table", () => {
  const ranks = (length: number): unknown =>
    medianInterval(Array.from({ length }, (_, place) => length - place));
  assert.equal(ranks(5), undefined);
  assert.deepEqual(ranks(6), [1, 6]);
  assert.deepEqual(ranks(20), [6, 15]);
  assert.deepEqual(ranks(100), [40, 61]);
});
