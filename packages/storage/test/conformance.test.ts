import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { needs } from "@caucus/base/testing";
import { testStateStore } from "@caucus/kv/testing";
import { testLogStore } from "@caucus/raft/testing";
import { openStorage } from "@caucus/storage";
import type { StorageOptions } from "../src/database/open-storage.ts";
import { ENGINES, logStoreHarness, type StorageUnderTest, stateStoreHarness } from "./harness.ts";

// S2-07: log and state are both in one database.
for (const engine of ENGINES) {
  describe(`the stores on ${engine}`, needs(engine), () => {
    if (engine === "rocksdb") {
      testLogStore(engine, async () => logStoreHarness(await openNew({ engine })));
    }
    testStateStore(engine, async () => stateStoreHarness(await openNew({ engine })));
    // Without a cache, every entry that the database has is read from the database.
    testLogStore(`${engine} without an entry cache`, async () =>
      logStoreHarness(await openNew({ engine, entryCacheBytes: 0 })),
    );
  });
}

test(
  "the disk can be made to fail, so that the stores' test of S9 is not skipped",
  needs("Linux", "prlimit"),
  () => assert.ok(canLimitFiles),
);

async function openNew(options: Partial<StorageOptions>): Promise<StorageUnderTest> {
  return await open(await mkdtemp(join(tmpdir(), "caucus-storage-")), options);
}

async function open(
  directory: string,
  options: Partial<StorageOptions>,
): Promise<StorageUnderTest> {
  const { logStore, stateStore, close } = await openStorage({ directory, label: 1, ...options });
  const storage: StorageUnderTest = {
    logStore,
    stateStore,
    close,
    open: () => open(directory, options),
    async remove() {
      if (canLimitFiles) limitFiles("unlimited");
      await rm(directory, { recursive: true, force: true });
    },
  };
  return canLimitFiles ? { ...storage, breakDisk: () => limitFiles("0") } : storage;
}

/**
 * Sets a soft limit on the size of the files that this process writes. Writing
 * beyond it fails with EFBIG.
 */
function limitFiles(bytes: string): boolean {
  const limit = spawnSync("prlimit", ["--pid", String(process.pid), `--fsize=${bytes}:`]);
  return limit.error === undefined && limit.status === 0;
}

const canLimitFiles: boolean = limitFiles("unlimited");
