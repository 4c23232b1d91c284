/** What LMDB does not do by itself: locking, noticing damage, and staying small beside readers. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { discardStorage, openStorage } from "@caucus/storage";
import { PAGE_BYTES } from "../src/lmdb/environment.ts";
import { startProgram, WRITER_PROGRAM } from "./child-process.ts";
import { batch, settled, stateStoreHarness } from "./harness.ts";
import { flush, inDirectory, records, restOf, whileOpen, withStorage } from "./with-storage.ts";

test("S11: a directory of LMDB is refused while a process has it open, even an idle one", async () => {
  await inDirectory(async (directory) => {
    const inUse = { reason: "directory_in_use" };
    const first = startProgram(process.execPath, [WRITER_PROGRAM, directory, "lmdb"]);
    try {
      await first.line(({ kind }) => kind === "acked");
      await assert.rejects(discardStorage(directory), inUse);
      // Many times, because an attempt that got as far as the database could cost it a commit.
      for (let attempt = 0; attempt < 100; attempt++) {
        await assert.rejects(openStorage({ directory, label: 1 }), inUse);
      }
    } finally {
      first.kill("SIGKILL");
      await first.ended;
    }
    await whileOpen("lmdb", directory, async (storage) => {
      await assert.rejects(openStorage({ directory, label: 1 }), inUse);
      const second = startProgram(process.execPath, [WRITER_PROGRAM, directory, "auto", "1"]);
      await second.ended;
      assert.match(JSON.stringify(second.lines), /in use by another process/);
      await flush(storage);
    });
  });
});

test("S4: a file of LMDB that is old, cut, changed or gone is refused, without a signal", async () => {
  await inDirectory(async (directory) => {
    const path = join(directory, "db", "data.mdb");
    const data = Buffer.alloc(100_000, "entry");
    let old = Buffer.alloc(0);
    await whileOpen("lmdb", directory, async ({ logStore }) => {
      old = await readFile(path);
      const entries = [{ index: 1, term: 1, kind: "command", data }] as const;
      await settled((done) => logStore.write(batch({ entries }), done));
    });
    const sound = await readFile(path);
    for (const [content, message] of [
      [old, /behind its fence/],
      [sound.subarray(0, 6 * PAGE_BYTES), /damaged: data.mdb has 49152 of/],
      [sound.subarray(0, 100), /damaged: MDB_INVALID/],
      [sound.with(sound.indexOf(data) + 50, 0), /damaged: a record has a wrong checksum/],
      [undefined, /behind its fence/],
    ] as const) {
      await (content === undefined ? rm(path) : writeFile(path, content));
      const opening = openStorage({ directory, label: 1, engine: "lmdb" });
      await assert.rejects(opening, { code: "poisoned", message });
    }
    await writeFile(path, sound);
    const trial = join(import.meta.dirname, "../src/lmdb/trial-program.ts");
    assert.equal(spawnSync(process.execPath, [trial, join(directory, "db")]).status, 0);
    await writeFile(join(directory, "db", "owner", "data.mdb"), "this one does not matter");
    await whileOpen("lmdb", directory, ({ logStore }) =>
      assert.equal(logStore.opened.lastIndex, 1),
    );
  });
});

test("S16: overwrites beside a reader do not grow the file, and its space is used again", async () => {
  await withStorage("lmdb", async (storage) => {
    const { meter, stateStore } = storage;
    assert.ok(meter !== undefined);
    stateStore.write(records(100, 8_000, 0));
    await flush(storage);
    const reader = stateStore.snapshot();
    const first = reader.next(1);
    for (let round = 1; round <= 30; round++) {
      stateStore.write(records(100, 8_000, round));
      await flush(storage);
    }
    assert.deepEqual([...first, ...restOf(reader)], records(100, 8_000, 0));
    assert.ok((await meter.diskBytes()) < 8_000_000, "of 24 MB that were written");
    reader.close();
    await eventually("the undo records are deleted", async () => {
      return (await meter.diskBytes()) - meter.reusableBytes() < 1_000_000;
    });
  });
});

test("a generation that is still being deleted is not used again, and an install ends readers", async () => {
  await inDirectory(async (directory) => {
    await whileOpen("lmdb", directory, ({ stateStore }) =>
      settled((done) => stateStore.beginInstall().put(records(8_000, 1, 1), done)),
    );
    await whileOpen("lmdb", directory, async (storage) => {
      const install = storage.stateStore.beginInstall();
      const reader = storage.stateStore.snapshot();
      await settled((done) => install.put(records(2, 1, 2), done));
      await settled((done) => install.seal(done));
      await stateStoreHarness({ ...storage, open: assert.fail, remove: assert.fail }).flip(install);
      assert.deepEqual(restOf(storage.stateStore.snapshot()), records(2, 1, 2));
      assert.throws(() => reader.next(1), { code: "unavailable", message: /replaced its state/ });
    });
  });
});
