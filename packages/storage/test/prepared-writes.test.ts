import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, finishSteps, nextInteger } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import { ChangeMap, compareBytes, type StateChange } from "@caucus/kv";
import { openMemoryStorage } from "@caucus/storage";
import { DatabaseStateStore } from "../src/database/database-state-store.ts";
import type { Database, Row } from "../src/database/engine.ts";
import { stateKey } from "../src/database/key-layout.ts";
import { Generations } from "../src/generation-install.ts";
import type { Journal } from "../src/storage-write.ts";
import { flush, records, withStorage } from "./with-storage.ts";

const KEYS = 3_000;

function keyAt(place: number): Uint8Array {
  return Uint8Array.of(1, place >> 8, place);
}

function deletions(from: number, to: number): StateChange[] {
  return Array.from({ length: to - from }, (_, at) => ({
    key: keyAt(from + at),
    value: undefined,
  }));
}

function setOf(changes: readonly StateChange[]): ChangeMap {
  const set = new ChangeMap();
  for (const change of changes) set.set(change);
  return set;
}

for (const engine of ["rocksdb", "lmdb"] as const) {
  test(
    `S18 S19: on ${engine}, prepared deletions and later puts read like plain writes`,
    needs(engine),
    (t) =>
      withStorage(engine, async (storage) => {
        const store = storage.stateStore;
        const model = openMemoryStorage({ label: 1 }).stateStore;
        const rng = createSeededRng(1);
        const draw = (below: number): number => nextInteger(rng, below);
        // Half of the scans seem slow, so that the store remembers their ranges.
        let nowMs = 0;
        t.mock.method(performance, "now", () => {
          nowMs += 5 * draw(2);
          return nowMs;
        });
        const compare = (): void => {
          for (let scans = 0; scans < 10; scans++) {
            const to = draw(3) === 0 ? undefined : keyAt(draw(KEYS));
            const range = { from: keyAt(draw(KEYS)), to, limit: 1 + draw(50) };
            assert.deepEqual(store.scan(range), model.scan(range));
          }
        };
        const write = (changes: readonly StateChange[]): void => {
          store.writeBehind?.(changes);
          model.write(changes);
        };
        for (let round = 0; round < 24; round++) {
          if (round % 4 === 0) write(records(KEYS, 1, round));
          if (round % 3 > 0) await flush(storage);
          const from = draw(KEYS / 2);
          const changes = deletions(from, from + draw(KEYS / 2));
          // One key is spared, and another one is written in the midst.
          changes.splice(draw(changes.length + 1), 1);
          changes.push({
            key: Uint8Array.of(...keyAt(draw(KEYS)), 1),
            value: Uint8Array.of(round),
          });
          const commit = finishSteps(store.prepare?.(setOf(changes)) ?? assert.fail());
          compare();
          commit();
          model.write(changes);
          compare();
          write([{ key: keyAt(draw(KEYS)), value: Uint8Array.of(round) }]);
          compare();
        }
      }),
  );
}

test("S18 S19: a prepared write follows earlier ones, and a scan jumps over what it has deleted", () => {
  const stored = records(KEYS, 1, 0).map(({ key, value }) => ({ key: stateKey(1, key), value }));
  let rowsRead = 0;
  const iterate: Database["iterate"] = (_column, from, to) => {
    let left: Row[] = [];
    const seek = (start: Uint8Array) => {
      left = stored.filter(({ key }) => compareBytes(key, start) >= 0 && compareBytes(key, to) < 0);
    };
    seek(from);
    const next = (count: number): readonly Row[] => {
      rowsRead += Math.min(count, left.length);
      return left.splice(0, count);
    };
    return { next, seek, close: () => undefined };
  };
  const journal: Journal = { append: () => undefined, flush: () => undefined };
  const get: Database["get"] = (_column, wanted) =>
    stored.find(({ key }) => compareBytes(key, wanted) === 0)?.value;
  const store = new DatabaseStateStore({ iterate, get } as Database, journal, new Generations(1));
  store.writeBehind([{ key: keyAt(KEYS - 2), value: Uint8Array.of(1) }]);
  finishSteps(store.prepare(setOf(deletions(0, KEYS - 1))))();
  store.write([{ key: keyAt(5), value: Uint8Array.of(1) }]);
  rowsRead = 0;
  const found = store.scan({ from: keyAt(0), to: undefined, limit: 2 });
  assert.deepEqual(
    found.map(({ key }) => key),
    [keyAt(5), keyAt(KEYS - 1)],
  );
  assert.ok(rowsRead < 200, `${rowsRead} rows`);
});
