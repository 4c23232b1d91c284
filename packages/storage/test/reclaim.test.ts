import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { MEMORY } from "@caucus/base";
import { eventually, needs } from "@caucus/base/testing";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { type DataDirectory, dataDirectory } from "../src/data-directory.ts";
import { loadEngine } from "../src/database/engines.ts";
import { diskRefusal, openStorage } from "../src/index.ts";
import { MemtableFiller } from "../src/rocksdb/memtable-filler.ts";
import { attachRocks } from "../src/rocksdb/rocks-batch-writer.ts";
import { DirectorySpace } from "../src/space/directory-space.ts";
import { batch, settled } from "./harness.ts";
import { records, withStorage } from "./with-storage.ts";

const BUFFER_BYTES = 256 * 1024;
const LARGE = 80;
const LARGE_BYTES = 64 * 1024;
const SMALL_PER_LARGE = 100;

const keyOf = (kind: string, number: number): Buffer => Buffer.from(`${kind}/${10_000 + number}`);

/** Counts again if a compaction has replaced a file meanwhile. */
function tableBytes(directory: DataDirectory, suffix = ".sst"): number {
  const files = readdirSync(directory.database)
    .filter((name) => name.endsWith(suffix))
    .map((name) => statSync(join(directory.database, name), { throwIfNoEntry: false }));
  if (files.includes(undefined)) return tableBytes(directory, suffix);
  return files.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}

test(
  "S32: RocksDB frees a few large values among many small ones, and nothing else",
  needs("rocksdb"),
  async (t) => {
    const directory = dataDirectory(mkdtempSync(join(tmpdir(), "caucus-reclaim-")));
    const engine = await loadEngine("rocksdb");
    const database = await engine.open(directory, BUFFER_BYTES);
    t.after(async () => {
      await database.close();
      rmSync(directory.root, { recursive: true });
    });
    const writer = attachRocks(database.handle, {
      bufferBytes: MEMORY.memtables,
      freeBytes: () => Infinity,
    });
    const reclaim = (): void => {
      writer.reclaim?.(BUFFER_BYTES);
      while (writer.isClearing) writer.commit(() => {}, false);
    };
    const setLarge = (number: number, value?: Uint8Array): void =>
      writer.commit((add) => add("state", keyOf("value", number), value), false);
    for (let number = 0; number < LARGE; number++) {
      setLarge(number, randomBytes(LARGE_BYTES));
      writer.commit((add) => {
        for (let small = 0; small < SMALL_PER_LARGE; small++)
          add("state", keyOf(`small/${number}`, small), Uint8Array.of(1));
      }, false);
    }
    reclaim();
    for (let number = 1; number < LARGE; number += 2) setLarge(number);
    setLarge(1, Uint8Array.of(1));

    await eventually("room", () => {
      reclaim();
      return tableBytes(directory) < 0.7 * LARGE * LARGE_BYTES;
    });
    const rows = database.iterate("state", Buffer.of(0), Buffer.alloc(9, 255), 2 ** 30);
    assert.equal(rows.next(100_000).length, LARGE * SMALL_PER_LARGE + LARGE / 2 + 1);
    rows.close();
  },
);

test("S32: without the room to free any, an engine that opening helps fails as on a full disk, if it may", () => {
  const failures = (freesRoomOnOpen: boolean, mayReopen: boolean): readonly unknown[] => {
    const seen: unknown[] = [];
    new DirectorySpace({
      ...{ reserveBytes: 0, bufferBytes: Infinity, isUrgent: false },
      directory: dataDirectory(tmpdir()),
      database: { freesRoomOnOpen, reusableBytes: () => 0 },
      thread: { reclaim: () => assert.fail("there is no room") },
      writer: {
        poison: (error) => void seen.push(diskRefusal(error)),
        whilePaused: (work) => work(),
      },
    }).reclaim({ mayReopen });
    return seen;
  };
  assert.deepEqual(
    [failures(true, true), failures(true, false), failures(false, true)],
    [["full"], [], []],
  );
});

test(
  "S32: opening RocksDB again frees the state that a snapshot has replaced",
  needs("rocksdb"),
  async (t) => {
    const directory = dataDirectory(mkdtempSync(join(tmpdir(), "caucus-reclaim-")));
    const options = {
      directory: directory.root,
      engine: "rocksdb",
      label: 1,
      reserveBytes: 4 * BUFFER_BYTES,
    } as const;
    let storage = await openStorage(options);
    const reopen = async (): Promise<void> => {
      await storage.close();
      storage = await openStorage(options);
    };
    t.after(async () => {
      await storage.close();
      rmSync(directory.root, { recursive: true });
    });
    for (let number = 0; number < LARGE; number++) {
      storage.stateStore.write([{ key: keyOf("value", number), value: randomBytes(LARGE_BYTES) }]);
    }
    await reopen();
    assert.ok(tableBytes(directory) > LARGE * LARGE_BYTES);
    const generation = storage.stateStore.beginInstall();
    await settled((done) => generation.seal(done));
    const meta = { index: 9, term: 1, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 };
    const install = { meta, generation, discard: () => generation.discard() };
    const hardState = { term: 1, vote: undefined };
    await settled((done) => storage.logStore.write(batch({ hardState, install }), done));
    await reopen();
    await eventually("room", () => tableBytes(directory) < LARGE_BYTES);
  },
);

test(
  "S32: the write-ahead log stays short while only the state is written",
  needs("rocksdb"),
  async (t) => {
    const directory = dataDirectory(mkdtempSync(join(tmpdir(), "caucus-reclaim-")));
    const bufferBytes = 4 * 2 ** 20;
    const engine = await loadEngine("rocksdb");
    const database = await engine.open(directory, bufferBytes);
    t.after(async () => {
      await database.close();
      rmSync(directory.root, { recursive: true });
    });
    const writer = attachRocks(database.handle, { bufferBytes, freeBytes: () => Infinity });
    writer.commit((add) => add("log", keyOf("entry", 1), Uint8Array.of(1)), false);
    let hasCompacted = false;
    for (let number = 0; number < 80; number++) {
      writer.commit(
        (add) => add("state", keyOf("value", number), randomBytes(bufferBytes / 8)),
        false,
      );
      hasCompacted ||= database.isCompacting?.() === true;
    }
    assert.ok(hasCompacted);
    await eventually("a short log", () => tableBytes(directory, ".log") < 4 * bufferBytes);
  },
);

test("S32: the filler stops when the free space goes", () => {
  let freeBytes = 1.25 * BUFFER_BYTES;
  const filler = new MemtableFiller({ bufferBytes: BUFFER_BYTES, freeBytes: () => freeBytes });
  filler.begin(BUFFER_BYTES);
  filler.addPiece(() => {});
  assert.ok(filler.isFilling);
  freeBytes = BUFFER_BYTES;
  filler.addPiece(() => assert.fail("the rest does not fit"));
  assert.ok(!filler.isFilling);
});

test("S31: the probe of a quota waits for a compaction", async (t) => {
  const directory = dataDirectory(mkdtempSync(join(tmpdir(), "caucus-reclaim-")));
  t.after(() => rmSync(directory.root, { recursive: true }));
  writeFileSync(directory.reserve, "");
  const sizes: number[] = [];
  const isCompacting = (): boolean => sizes.push(statSync(directory.reserve).size) < 3;
  await new DirectorySpace({
    reserveBytes: BUFFER_BYTES,
    bufferBytes: BUFFER_BYTES,
    isUrgent: false,
    directory,
    database: { freesRoomOnOpen: true, isCompacting, reusableBytes: () => 0 },
    thread: { reclaim: () => {} },
    writer: { poison: assert.fail, whilePaused: (work) => work() },
  }).open();
  assert.deepEqual(sizes, [0, 0, 0]);
});

test("S16: LMDB gives up a reader whose old values would fill the disk", () =>
  withStorage("lmdb", async ({ space, stateStore }) => {
    assert.ok(space !== undefined);
    Object.assign(space.reading.free, { bytes: 4 * 2 ** 20 });
    const written = records(2_000, 1_000, 0);
    stateStore.write(written);
    const snapshot = stateStore.snapshot();
    stateStore.write(written.map(({ key }) => ({ key, value: undefined })));
    assert.throws(() => snapshot.next(1), /more than 1 MiB changed/);
  }));
