import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import * as fc from "fast-check";
import { arrayElements } from "./array-elements.ts";

async function parsed(text: string, size: number): Promise<unknown[]> {
  const elements = [];
  const parts = Buffer.from(text)
    .toString("latin1")
    .match(new RegExp(`.{1,${size}}`, "gs"));
  const chunks = parts?.map((part) => Buffer.from(part, "latin1")) ?? [];
  for await (const one of arrayElements(Readable.from(chunks))) elements.push(JSON.parse(one));
  return elements;
}

test("an array has the same elements wherever its text is cut, and none passes for whole without its end", async () => {
  const marks = fc.string({ unit: fc.constantFrom(...'\\"[]{},aà') });
  const arrays = fc.array(fc.oneof(marks, fc.dictionary(marks, marks), fc.jsonValue()));
  await fc.assert(
    fc.property(arrays, fc.integer({ min: 1, max: 9 }), fc.nat(2), async (all, size, gap) => {
      const text = JSON.stringify(all, undefined, gap);
      assert.deepEqual(await parsed(`${text}\n`, size), JSON.parse(text));
      await assert.rejects(parsed(text.slice(0, -1), size), /no complete JSON array/);
    }),
    { numRuns: 50 },
  );
  for (const text of ['{"a":[1]}', "<html>", "[1][2]"])
    await assert.rejects(parsed(text, 3), /JSON array/);
});
