/** Kills, full disks and slow readers. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it, test } from "node:test";
import { setInterval } from "node:timers/promises";
import { scaled } from "@caucus/base/testing";
import { batch, ENGINES, settled } from "./harness.ts";
import { killRounds } from "./kill-rounds.ts";
import { flush, inDirectory, records, restOf, whileOpen, withStorage } from "./with-storage.ts";

const MIB = 1024 * 1024;
const KILLS = scaled(30);
const READER_SECONDS = scaled(600);

for (const engine of ENGINES) {
  test(`S3, S13: ${engine} has every acknowledged write after each of ${KILLS} SIGKILLs`, async (t) => {
    t.diagnostic(await killRounds(engine, KILLS));
  });
}

function isFullDisk(error: NodeJS.ErrnoException): boolean {
  return ((error.cause ?? error) as NodeJS.ErrnoException).code === "ENOSPC";
}

for (const engine of ENGINES) {
  test(`a full disk is an error of ${engine}, not a signal, and loses nothing`, async (t) => {
    await inDirectory(async (root) => {
      if (spawnSync("mount", ["-t", "tmpfs", "-o", "size=96m", "tmpfs", root]).status !== 0) {
        return t.skip("mounting a file system is not permitted here");
      }
      try {
        const [directory, ballast] = [join(root, "data"), join(root, "ballast")];
        await writeFile(ballast, new Uint8Array(96 * MIB));
        await assert.rejects(whileOpen(engine, directory, flush), isFullDisk);
        await writeFile(ballast, new Uint8Array(64 * MIB));
        let acknowledged = 0;
        const filling = whileOpen(engine, directory, async ({ logStore }) => {
          for (let index = 1; ; acknowledged = index++) {
            const entry = { index, term: 1, kind: "command", data: randomBytes(300_000) } as const;
            await settled((done) => logStore.write(batch({ entries: [entry] }), done));
          }
        });
        await assert.rejects(filling, isFullDisk);
        await rm(ballast);
        await whileOpen(engine, directory, ({ logStore }) => {
          assert.ok(acknowledged > 0 && logStore.opened.lastIndex >= acknowledged);
        });
      } finally {
        spawnSync("umount", ["--lazy", root]);
      }
    });
  });
}

test("S16: LMDB gives up the oldest readers beyond 1 GiB, and any that would flood the memory", async () => {
  await withStorage("lmdb", async (storage) => {
    const { stateStore } = storage;
    stateStore.write(records(140, MIB, 0));
    await flush(storage);
    const oldest = stateStore.snapshot();
    const others = Array.from({ length: 7 }, () => stateStore.snapshot());
    for (const record of records(140, MIB, 1)) {
      stateStore.write([record]);
      await flush(storage);
    }
    assert.throws(() => oldest.next(1), { code: "unavailable", message: /1024 MiB changed while/ });
    for (const reader of others) {
      assert.deepEqual(reader.next(1), records(1, MIB, 0));
      reader.close();
    }
    const flooded = stateStore.snapshot();
    stateStore.write(records(140, 1, 2));
    assert.throws(() => flooded.next(1), /128 MiB changed at once/);
  });
});

describe(`S16: a reader of ${READER_SECONDS} s beside overwrites`, { concurrency: true }, () => {
  for (const engine of ENGINES) {
    it(`reads its state from ${engine}, whose files stay small`, {
      timeout: 900_000,
    }, async (t) => {
      await withStorage(engine, async (storage) => {
        const { logStore, meter, stateStore } = storage;
        const state = records(600, 2_000, 0);
        stateStore.write(state);
        await flush(storage);
        const reader = stateStore.snapshot();
        let [read, peak] = [0, 0];
        for await (const _second of setInterval(1_000)) {
          stateStore.write(state.map(({ key }) => ({ key, value: randomBytes(2_000) })));
          // As on a node, the log gets as much. RocksDB keeps its write-ahead log for an idle column.
          const entry = {
            index: read + 1,
            term: 1,
            kind: "command",
            data: randomBytes(1_200_000),
          } as const;
          await settled((done) => logStore.write(batch({ entries: [entry] }), done));
          logStore.compact(entry.index, entry.term);
          peak = Math.max(peak, Number(await meter?.diskBytes()));
          assert.deepEqual(reader.next(1), [state[read]]);
          if (++read === READER_SECONDS) break;
        }
        assert.deepEqual(restOf(reader), state.slice(read));
        t.diagnostic(`${meter?.counts().bytesWritten} bytes written, at most ${peak} on disk`);
        // RocksDB also has its write-ahead log.
        assert.ok(peak < { lmdb: 32, rocksdb: 384 }[engine] * MIB, `${peak} bytes on disk`);
      });
    });
  }
});
