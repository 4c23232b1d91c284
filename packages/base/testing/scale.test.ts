import assert from "node:assert/strict";
import { test } from "node:test";
import { sampled, TURNS } from "./scale.ts";

const numbers = (length: number) => Array.from({ length }, (_, place) => place);

test("ten turns cover a list of seeds or variants of any length, at any scale", () => {
  for (const length of numbers(130)) {
    for (const [scale, least] of [
      [0.01, 1],
      [0.1, 1],
      [0.1, 4],
      [0.35, 1],
    ] as const) {
      const samples = numbers(TURNS).map((turn) =>
        sampled(numbers(length), least, { scale, turn: turn + 1 }),
      );
      assert.equal(new Set(samples.flat()).size, length);
      const most = Math.max(Math.ceil(length * Math.max(scale, 0.1)), least);
      for (const sample of samples) {
        assert.ok(sample.length >= Math.min(least, length) && sample.length <= most);
      }
    }
  }
});

test("a sample is spread over its list and keeps its order, and the full scale leaves nothing out", () => {
  assert.deepEqual(sampled(numbers(25), 1, { scale: 0.1, turn: 3 }), [2, 12, 22]);
  assert.deepEqual(sampled(numbers(4), 2, { scale: 0.1, turn: 4 }), [0, 3]);
  assert.deepEqual(sampled(numbers(25), 1, { scale: 1, turn: 7 }), numbers(25));
});
