import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import { compareBytes, type StateChange } from "@caucus/kv";
import { openMemoryStorage } from "@caucus/storage";
import { DatabaseStateStore } from "../src/database/database-state-store.ts";
import type { Database } from "../src/database/engine.ts";
import { stateKey } from "../src/database/key-layout.ts";
import { Generations } from "../src/generation-install.ts";
import type { Journal, JournalCallback } from "../src/storage-write.ts";
import { ENGINES } from "./harness.ts";
import { flush, inDirectory, records, whileOpen } from "./with-storage.ts";

const KEY: Uint8Array = Uint8Array.of(9);

function put(value: number): StateChange[] {
  return [{ key: KEY, value: Uint8Array.of(value) }];
}

/** A store whose database takes a write only when it is told to. */
class SlowDisk {
  readonly waiting: { changes: readonly StateChange[]; done(): void }[] = [];
  readonly generations = new Generations(1);
  readonly store: DatabaseStateStore;
  readonly #stored = openMemoryStorage({ label: 1 }).stateStore;
  syncs = 0;

  constructor() {
    const journal: Journal = {
      append: (write, durable, written?: JournalCallback) => {
        assert.ok(write.kind === "state");
        const { changes, generation } = write;
        const done = (): void => {
          this.#stored.write(
            changes.map(({ key, value }) => ({ key: stateKey(generation, key), value })),
          );
          written?.();
          durable();
        };
        this.waiting.push({ changes, done });
      },
      flush: () => void this.syncs++,
    };
    const database: Pick<Database, "get" | "iterate"> = {
      get: (_column, key) => this.#stored.get(key),
      iterate: (_column, from, to) => {
        const all = this.#stored.scan({ from, to, limit: 1_000 });
        let rows = [...all];
        const seek = (target: Uint8Array) => {
          rows = all.filter(({ key }) => Buffer.compare(key, target) >= 0);
        };
        return { next: (count) => rows.splice(0, count), seek, close() {} };
      },
    };
    this.store = new DatabaseStateStore(database as Database, journal, this.generations);
  }

  take(count: number): void {
    for (const { done } of this.waiting.splice(0, count)) done();
  }
}

test("S20: the writes of 100 ms become one, with one record for each key", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const disk = new SlowDisk();
  for (let ms = 0; ms < 100; ms++) {
    assert.equal(disk.waiting.length, 0);
    disk.store.writeBehind(put(ms));
    t.mock.timers.tick(1);
  }
  assert.deepEqual(
    disk.waiting.map(({ changes }) => changes),
    [put(99)],
  );
  assert.deepEqual([disk.store.durableWrites(), disk.syncs], [0, 0]);
  disk.take(1);
  assert.equal(disk.store.durableWrites(), 100);
});

test("S20: their size, a snapshot and a flush end the wait, and only the flush syncs", () => {
  const disk = new SlowDisk();
  const { store } = disk;
  const counts = (): number[] => [disk.waiting.length, disk.syncs];
  store.writeBehind(records(1, 400_000, 1));
  assert.deepEqual(counts(), [0, 0]);
  store.writeBehind(records(1, 400_000, 2));
  assert.deepEqual(counts(), [1, 0]);
  store.writeBehind(put(1));
  store.snapshot();
  assert.deepEqual(counts(), [2, 0]);
  store.writeBehind(put(2));
  store.flush();
  store.flush();
  assert.deepEqual(counts(), [3, 1]);
});

test("K23 K24: what has gathered for a replaced state is written nowhere, and counts", () => {
  const disk = new SlowDisk();
  disk.store.writeBehind(put(1));
  disk.generations.flipTo(2);
  disk.store.flush();
  assert.deepEqual(
    disk.waiting.flatMap(({ changes }) => changes),
    [],
  );
  disk.take(1);
  assert.deepEqual([disk.store.get(KEY), disk.store.durableWrites()], [undefined, 1]);
});

test("S1: reads find the newest change of each key, however many writes are waiting", () => {
  const rng = createSeededRng(1);
  const draw = (below: number): number => nextInteger(rng, below);
  const anyKey = (): Uint8Array => Uint8Array.of(draw(20));
  const disk = new SlowDisk();
  const model = openMemoryStorage({ label: 1 }).stateStore;
  for (let step = 0; step < 2_000; step++) {
    const changes = [anyKey(), anyKey()].map((key) => ({
      key,
      value: draw(2) ? Uint8Array.of(step) : undefined,
    }));
    model.write(changes);
    if (draw(2) === 0) disk.store.write(changes);
    else disk.store.writeBehind(changes);
    if (draw(8) === 0) disk.take(draw(10));
    const [from, to] = [anyKey(), anyKey()].sort(compareBytes) as [Uint8Array, Uint8Array];
    const range = { from, to, limit: draw(8) };
    assert.deepEqual(
      [disk.store.get(to), disk.store.scan(range)],
      [model.get(to), model.scan(range)],
    );
  }
  disk.store.close();
});

for (const engine of ENGINES) {
  test(
    `S20: on ${engine}, no sync reaches what has gathered, but closing keeps it`,
    needs(engine),
    (t) =>
      inDirectory(async (directory) => {
        await whileOpen(engine, directory, async (storage) => {
          t.mock.timers.enable({ apis: ["setTimeout"] });
          storage.stateStore.writeBehind?.(put(1));
          await flush(storage);
          assert.equal(storage.stateStore.durableWrites(), 0);
        });
        await whileOpen(engine, directory, ({ stateStore }) => {
          assert.deepEqual(stateStore.get(KEY), Uint8Array.of(1));
        });
      }),
  );
}
