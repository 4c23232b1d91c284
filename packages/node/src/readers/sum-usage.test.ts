import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import { openMemoryStorage } from "@caucus/storage";
import { MemoryKeyValues } from "../../testing/memory-key-values.ts";
import { SUM_USAGE } from "./sum-usage.ts";

test("N250: the largest prefixes have exact sums, also if many others lie between their keys", () => {
  const state = openMemoryStorage({ label: 1 }).stateStore;
  const keys = new MemoryKeyValues(state);
  const put = (key: string, bytes: number) =>
    keys.apply({ kind: "put", key: encodeUtf8(key), value: new Uint8Array(bytes) });
  put("é/!", 0);
  for (let at = 1_000; at < 1_700; at++) put(`é/${at}/k`, 1);
  put("é/z", 9_000);
  for (let version = 0; version < 600; version++) put("é/gone/k", 1);
  keys.apply({ kind: "delete", key: encodeUtf8("é/gone/k") });
  put("éa/outside", 50_000);
  const steps = SUM_USAGE.run(state, { prefix: "é/", depth: 1, limit: 2 });
  let step = steps.next();
  assert.equal(step.done, false);
  do step = steps.next();
  while (step.done !== true);
  assert.deepEqual(step.value, {
    total: { prefix: "é/", keys: 702, bytes: 16_008, versions: 600, historyBytes: 6_000 },
    prefixes: [
      { prefix: "é/", keys: 2, bytes: 9_008, versions: 0, historyBytes: 0 },
      { prefix: "é/gone/", keys: 0, bytes: 0, versions: 600, historyBytes: 6_000 },
    ],
  });
});
