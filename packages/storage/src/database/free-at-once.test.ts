import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { freeAtOnce } from "./free-at-once.ts";

test("H260: large buffers are freed without a collection", async () => {
  await setImmediate();
  const views = Array.from({ length: 20 }, () => new Uint8Array(1_000_000));
  const before = process.memoryUsage().arrayBuffers;
  freeAtOnce(views);
  assert.ok(before - process.memoryUsage().arrayBuffers >= 19_000_000);
  assert.deepEqual(new Set(views.map(({ length }) => length)), new Set([0]));
});
