import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { JSON_DEPTH_MAX, JSON_VALUES_MAX, JsonBounds } from "./json-bounds.ts";

/** Checks a text that arrives in pieces of `pieceBytes` bytes. */
function judge(text: string, pieceBytes: number = Number.POSITIVE_INFINITY): string | undefined {
  const bounds = new JsonBounds();
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += pieceBytes) {
    const problem = bounds.take(bytes.subarray(at, at + pieceBytes));
    if (problem !== undefined) return problem;
  }
  return undefined;
}

test("H32: text is refused from the first bracket or value above the limit on", () => {
  const nested = (depth: number): string => `${"[".repeat(depth)}${"]".repeat(depth)}`;
  assert.equal(judge(nested(JSON_DEPTH_MAX)), undefined);
  assert.match(judge(nested(JSON_DEPTH_MAX + 1)) ?? "", /deeper than 32 levels/);
  assert.match(judge("[".repeat(JSON_DEPTH_MAX + 1)) ?? "", /deeper/);
  const wide = (values: number): string => `[${"0,".repeat(values - 1)}0]`;
  assert.equal(judge(wide(JSON_VALUES_MAX)), undefined);
  assert.match(judge(wide(JSON_VALUES_MAX + 1)) ?? "", /more than 10000 values/);
  assert.match(judge(`[${"{},".repeat(JSON_VALUES_MAX)}`) ?? "", /values/);
});

test("H32: what stands in strings does not count, wherever the pieces of the text end", async () => {
  // Strings of characters that could be mistaken for structure.
  const text = fc.string({ unit: fc.constantFrom('"', "\\", "[", "{", ",", "é", "a") });
  const innocent = fc.array(fc.tuple(text, text), { maxLength: 20 });
  await fc.assert(
    fc.property(innocent, fc.integer({ min: 1, max: 9 }), (pairs, pieceBytes) => {
      const json = JSON.stringify(Object.fromEntries(pairs));
      const tooDeep = `${json.slice(0, -1)}${pairs.length === 0 ? "" : ","}"x":${"[".repeat(JSON_DEPTH_MAX)}`;
      assert.equal(judge(json, pieceBytes), undefined);
      assert.match(judge(tooDeep, pieceBytes) ?? "", /deeper/);
    }),
  );
});

test("H32: the same holds for long strings, which are searched", async () => {
  const run = fc
    .tuple(fc.constantFrom('"', "\\", "[", "a"), fc.integer({ min: 1, max: 200 }))
    .map(([text, count]) => text.repeat(count));
  const pieces = fc.integer({ min: 100, max: 2_000 });
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 12 }), pieces, (runs, pieceBytes) => {
      const json = JSON.stringify(runs.join(""));
      assert.equal(judge(json, pieceBytes), undefined);
      assert.match(judge(json + "[".repeat(JSON_DEPTH_MAX + 1), pieceBytes) ?? "", /deeper/);
    }),
    { numRuns: 2_000 },
  );
});
