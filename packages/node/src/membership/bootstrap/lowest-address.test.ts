import assert from "node:assert/strict";
import { test } from "node:test";
import { lowestAddress } from "./bootstrap-rules.ts";

test("N4: the lowest address is the same whatever the given order, text that is none included", () => {
  const addresses = ["b.example:1", "127.0.0.1:10001", "?", "127.0.0.1:9", "[::1]:1"] as const;
  assert.equal(lowestAddress(addresses), "127.0.0.1:9");
  assert.equal(lowestAddress([...addresses].reverse() as [string, ...string[]]), "127.0.0.1:9");
});

test("N4: of two spellings of the lowest address, the first is returned", () => {
  assert.equal(lowestAddress(["Node-1:80", "node-1:080", "node-2:80"]), "Node-1:80");
});
