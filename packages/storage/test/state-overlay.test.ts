import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { dataDirectory } from "../src/data-directory.ts";
import { DatabaseStateStore } from "../src/database/database-state-store.ts";
import { loadEngine, openDatabase } from "../src/database/engines.ts";
import { Generations } from "../src/generation-install.ts";
import type { Journal, JournalCallback } from "../src/storage-write.ts";
import { temporaryDirectory } from "./child-process.ts";
import { flush, records, withStorage } from "./with-storage.ts";

const KEY: Uint8Array = Uint8Array.of(1);

test("S1: an older write that is taken does not uncover what a newer one has replaced", async () => {
  const directory = await temporaryDirectory();
  const database = await openDatabase(await loadEngine("lmdb"), dataDirectory(directory.path));
  try {
    const taken: (JournalCallback | undefined)[] = [];
    const journal: Journal = {
      append: (_write, _durable, written) => void taken.push(written),
      flush: () => undefined,
    };
    const store = new DatabaseStateStore(database, journal, new Generations(1));
    const shown = (): unknown => [
      store.get(KEY)?.[0],
      store.scan({ from: KEY, to: undefined, limit: 9 }).map(({ value }) => value[0]),
    ];
    store.write([{ key: KEY, value: Uint8Array.of(10) }]);
    store.write([{ key: KEY, value: Uint8Array.of(20) }]);
    assert.deepEqual(shown(), [20, [20]]);
    taken[0]?.();
    assert.deepEqual(shown(), [20, [20]]);
    // This journal writes nothing to the database, so reading nothing proves
    // that the overlay is empty.
    taken[1]?.();
    assert.deepEqual(shown(), [undefined, []]);
    store.write([{ key: KEY, value: Uint8Array.of(30) }]);
    taken[2]?.(new Error("the disk is broken"));
    assert.deepEqual(shown(), [30, [30]]);
  } finally {
    await database.close();
    await directory.remove();
  }
});

for (const engine of ["rocksdb", "lmdb"] as const) {
  test(
    `N157: ${engine} is backed up while more than 16 MiB of changes wait for it`,
    needs(engine),
    () =>
      withStorage(engine, async (storage) => {
        const store = storage.stateStore;
        store.write(records(15, 1024 * 1024, 1));
        assert.equal(store.isBackedUp?.(), false);
        store.write(records(2, 1024 * 1024, 2));
        assert.equal(store.isBackedUp?.(), true);
        await flush(storage);
        assert.equal(store.isBackedUp?.(), false);
      }),
  );
}
