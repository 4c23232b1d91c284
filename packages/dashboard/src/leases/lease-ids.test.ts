import assert from "node:assert/strict";
import { test } from "node:test";
import { hexOf, lockOfKey, readingsOf } from "./lease-ids.ts";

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

test("the key of a claim names its lock, and the name of a nested lock does not", () => {
  for (const [text, lock] of [
    ["leader/15277a4f4d0f45", "leader"],
    ["a/b/-694d7c1e2f3a4b05", "a/b"],
    ["pool/00000000-0000-00ff-aaaa-bbbbbbbbbbbb", "pool"],
    ["app/db"],
    ["jobs/20270109"],
    ["15277a4f4d0f45"],
  ]) {
    assert.equal(lockOfKey(text ?? ""), lock, text);
  }
});
