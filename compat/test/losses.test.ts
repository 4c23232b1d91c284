import assert from "node:assert/strict";
import { test } from "node:test";
import { lossesOf } from "../src/losses.ts";
import { formatOffer, parseOffer } from "../src/offer-text.ts";

const RELEASED = `other = &Options
put = {}
 (0) = &Options
 () = &#1 | &#2
&Options = {}
 .mode = "fast" | "safe" | undefined
 .limit = <=100 | >=1 | integer
&#1 = {}
 .kind = "done"
 .revision = number
&#2 = {}
 .kind = "refused"
`;

const CHANGES: readonly (readonly [string, string, string, readonly string[]])[] = [
  ["a name goes", "other = &Options\n", "", ["other is gone"]],
  ["a field goes", " .revision = number\n", "", ['put()<"done">.revision is gone']],
  ["a choice goes", '"fast" | ', "", ['Options.mode has lost "fast"']],
  ["an outcome goes", " | &#2", "", ['put() has lost "refused"']],
  ["an option becomes required", " | undefined", "", ["Options.mode is required"]],
  ["a required option is added", " .limit", " .key = string\n .limit", ["Options.key is required"]],
  ["a required argument is added", " () =", " (1) = string\n () =", ["put(1) is required"]],
  ["a range narrows", "<=100", "<=99", ["Options.limit must be at most 99"]],
  ["a result may be absent", "= number", "= number | null", ['put()<"done">.revision may be null']],
  ["a result changes its type", "= number", "= string", ['put()<"done">.revision has lost number']],
  ["a range widens", "<=100 | ", "", []],
  ["an optional argument is added", " () =", " (1) = string | undefined\n () =", []],
  ["a result gets a field", " .revision", " .term = number\n .revision", []],
  ["a type is renamed", "Options", "PutOptions", []],
];

for (const [what, from, to, losses] of CHANGES) {
  test(`${what}: ${losses.length === 0 ? "no loss" : "a loss"}`, () => {
    assert.ok(RELEASED.includes(from));
    const present = parseOffer(RELEASED.replaceAll(from, to));
    assert.deepEqual(lossesOf(parseOffer(RELEASED), present), losses);
  });
}

test("a record is written as it was read", () => {
  assert.equal(formatOffer(parseOffer(RELEASED)), RELEASED);
});
