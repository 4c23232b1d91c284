import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { before, test } from "node:test";
import { needs } from "@caucus/base/testing";
import { discardStorage, openStorage } from "@caucus/storage";
import { engineOf } from "../src/database/engines.ts";
import { copyBuild } from "./build-copy.ts";
import { startProgram } from "./child-process.ts";
import { inDirectory, whileOpen } from "./with-storage.ts";

async function openedWith(directory: string): Promise<string> {
  const storage = await openStorage({ directory, label: 1 });
  await storage.close();
  return storage.kind;
}

/** The native code of engines in this process, whichever thread has loaded it. */
function loaded(): readonly string[] {
  const { sharedObjects } = process.report.getReport() as { sharedObjects: string[] };
  return ["@lmdb", "@nxtedition"].filter((name) => sharedObjects.join().includes(name));
}

// The hook also gives this file a process of its own, in which no other test loads an engine.
before(() => assert.deepEqual(loaded(), []));

test(
  "S15: a directory keeps its engine until its data is discarded, and no other is loaded",
  needs("lmdb", "rocksdb"),
  async () => {
    await inDirectory(async (directory) => {
      assert.deepEqual([engineOf(directory), loaded()], [undefined, []]);
      await whileOpen("lmdb", directory, () => undefined);
      assert.equal(await openedWith(directory), "lmdb");
      await assert.rejects(openStorage({ directory, label: 1, engine: "rocksdb" }), {
        code: "conflict",
        message: /holds a database of LMDB, so --storage must be auto or lmdb, not rocksdb/,
      });
      assert.deepEqual(await readdir(join(directory, "db")), ["data.mdb", "lock.mdb", "owner"]);
      await discardStorage(directory);
      assert.deepEqual(loaded(), ["@lmdb"]);
      await whileOpen("rocksdb", directory, () => undefined);
      assert.equal(await openedWith(directory), "rocksdb");
      await assert.rejects(openStorage({ directory, label: 1, engine: "lmdb" }), /auto or rocksdb/);
    });
  },
);

test("S15: auto prefers RocksDB, but LMDB on macOS", needs("lmdb", "rocksdb"), () =>
  inDirectory(async (directory) => {
    assert.equal(await openedWith(directory), process.platform === "darwin" ? "lmdb" : "rocksdb");
  }),
);

/** Returns a function that writes once to a directory in `root`, with a build that lacks RocksDB. */
async function writerWithoutRocks(
  root: string,
): Promise<(name: string, engine: string) => Promise<string>> {
  const { writerProgram } = await copyBuild(join(root, "build"), ["lmdb"]);
  return async (name, engine) => {
    const program = startProgram(process.execPath, [writerProgram, join(root, name), engine, "1"]);
    await program.ended;
    return JSON.stringify(program.lines);
  };
}

test("S15: without RocksDB, auto takes LMDB", needs("lmdb"), async () => {
  await inDirectory(async (root) => {
    const run = await writerWithoutRocks(root);
    assert.match(await run("new", "rocksdb"), /RocksDB storage can't be loaded .* --storage auto/);
    assert.match(await run("new", "auto"), /acked/);
    assert.equal(engineOf(join(root, "new")), "lmdb");
  });
});

test(
  "S15: without RocksDB, auto never takes LMDB for a directory of RocksDB",
  needs("lmdb", "rocksdb"),
  async () => {
    await inDirectory(async (root) => {
      const run = await writerWithoutRocks(root);
      await whileOpen("rocksdb", join(root, "old"), () => undefined);
      assert.match(await run("old", "auto"), /can't be loaded .* which no other engine can read/);
      assert.equal(engineOf(join(root, "old")), "rocksdb");
    });
  },
);
