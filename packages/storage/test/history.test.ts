import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { checkHistory } from "@caucus/kv/testing/history-property";
import { type OpenedStorage, openMemoryStorage } from "@caucus/storage";
import { ENGINES, stateStoreAccess } from "./harness.ts";
import { withStorage } from "./with-storage.ts";

const RUNS = 30;

async function check(storage: OpenedStorage): Promise<void> {
  const counts = await checkHistory(stateStoreAccess(storage), {
    level: KNOWN_STATE_LEVEL,
    runs: RUNS,
  });
  assert.ok(counts.revisions > RUNS, JSON.stringify(counts));
}

test("K38: in memory, random commands leave the history of the model", () =>
  check(openMemoryStorage({ label: 1 })));

for (const engine of ENGINES) {
  test(`K38: on ${engine}, random commands leave the history of the model`, needs(engine), () =>
    withStorage(engine, check),
  );
}
