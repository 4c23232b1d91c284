import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type Linked, LinkedList } from "./linked-list.ts";

interface Item extends Linked<Item> {
  readonly id: number;
}

test("linked lists keep their order, whatever is added, moved and deleted", async () => {
  const step = fc.tuple(fc.boolean(), fc.constantFrom(0, 1), fc.nat(7));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100, size: "max" }), (steps) => {
      const lists = [new LinkedList<Item>(), new LinkedList<Item>()] as const;
      const models = [new Set<number>(), new Set<number>()] as const;
      const items = Array.from({ length: 8 }, (_, id) => ({ id }) as Item);
      for (const [isAdded, at, id] of steps) {
        for (const model of isAdded ? models : [models[at]]) model.delete(id);
        if (isAdded) models[at].add(id);
        lists[at][isAdded ? "add" : "delete"](items[id] as Item);
        for (const each of [0, 1] as const) {
          const ids: number[] = [];
          lists[each].some((item) => ids.push(item.id) < 0);
          assert.deepEqual([ids, lists[each].size], [[...models[each]], ids.length]);
        }
      }
    }),
  );
});
