import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { discardStorage, engineOf, openStorage } from "@caucus/storage";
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

test("S15: a directory keeps its engine until its data is discarded, and no other is loaded", async () => {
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
    assert.equal(await openedWith(directory), "rocksdb");
    await assert.rejects(openStorage({ directory, label: 1, engine: "lmdb" }), /auto or rocksdb/);
  });
});

test("S15: without RocksDB, auto takes LMDB, but never for a directory of RocksDB", async () => {
  await inDirectory(async (root) => {
    const { writerProgram } = await copyBuild(join(root, "build"), ["lmdb"]);
    const run = async (name: string, engine: string): Promise<string> => {
      const program = startProgram(process.execPath, [
        writerProgram,
        join(root, name),
        engine,
        "1",
      ]);
      await program.ended;
      return JSON.stringify(program.lines);
    };
    assert.match(await run("new", "rocksdb"), /RocksDB storage can't be loaded .* --storage auto/);
    assert.match(await run("new", "auto"), /acked/);
    assert.equal(engineOf(join(root, "new")), "lmdb");
    await openedWith(join(root, "old"));
    assert.match(await run("old", "auto"), /can't be loaded .* which no other engine can read/);
    assert.equal(engineOf(join(root, "old")), "rocksdb");
  });
});
