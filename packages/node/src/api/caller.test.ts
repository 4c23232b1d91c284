import assert from "node:assert/strict";
import { test } from "node:test";
import { toHave } from "@caucus/kv";
import { may, uncheckedCaller } from "./caller.ts";

test("a copy or a wrapper of a caller has none of its rights", () => {
  const anybody = uncheckedCaller({} as never);
  const callers = [anybody, { ...anybody }, Object.create(anybody), new Proxy(anybody, {})];
  assert.deepEqual(
    callers.map((caller) => may(caller, toHave("backup"))),
    [true, false, false, false],
  );
});
