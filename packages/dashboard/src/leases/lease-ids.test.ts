import assert from "node:assert/strict";
import { test } from "node:test";
import { hexOf, readingsOf } from "./lease-ids.ts";

test("a lease id is read in every form in which a program prints it", () => {
  for (const [text, ...ids] of [
    ["255", "255", "597"],
    ["0000000000000255", "597"],
    ["0xFF", "255"],
    ["jobs/nightly/ff", "255"],
    ["-1", "18446744073709551615"],
    ["18446744073709551615", "18446744073709551615"],
    ["00000000-0000-00ff-aaaa-bbbbbbbbbbbb", "255"],
    ["18446744073709551616"],
    ["0"],
    ["nightly"],
    [""],
  ] as const) {
    assert.deepEqual(readingsOf(text), ids, text);
  }
  assert.equal(hexOf("18446744073709551615"), "-1");
});
