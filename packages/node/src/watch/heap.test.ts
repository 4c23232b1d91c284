import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Heap } from "./heap.ts";

test("a heap has its least item first, whatever is added and deleted", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(60), { maxLength: 300, size: "max" }), (values) => {
      const items = Array.from({ length: 61 }, (_, value) => ({ value, heapPlace: 0 }));
      const heap = new Heap<(typeof items)[0]>((left, right) => left.value < right.value);
      const model = new Set<number>();
      for (const value of values) {
        const item = items[value] ?? assert.fail();
        heap.delete(item);
        if (!model.delete(value)) {
          model.add(value);
          heap.add(item);
        }
        const least = heap.first?.value ?? Infinity;
        assert.deepEqual([least, heap.size], [Math.min(...model), model.size]);
      }
    }),
  );
});
