import assert from "node:assert/strict";
import { test } from "node:test";
import { counterAt } from "./documented-imports.ts";

test("an example gets its free ports even if they contain those of the guide", () => {
  assert.match(counterAt(28_000), /\{28000 \+ member\}.*listen\(28003 \+ id/s);
});
