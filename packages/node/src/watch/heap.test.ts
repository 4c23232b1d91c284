import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Heap } from "./heap.ts";

test("a heap has its least item first, whatever is added and deleted", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(60), { maxLength: 300, size: "max" }), (items) => {
      const [heap, model] = [new Heap<number>((left, right) => left < right), new Set<number>()];
      for (const item of items) {
        if (model.delete(item)) heap.delete(item);
        else {
          model.add(item);
          heap.add(item);
        }
        assert.deepEqual([heap.first ?? Infinity, heap.size], [Math.min(...model), model.size]);
      }
    }),
  );
});
