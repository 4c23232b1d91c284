import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { measureFileSystem } from "./file-system.ts";

test("blocks are counted in frsize, also where bsize is larger", async (t) => {
  const found = { bsize: 1024 * 1024, frsize: 512, blocks: 10, bavail: 4, files: 9, ffree: 3 };
  const statfs = t.mock.method(fs, "statfs", async () => found);
  syncBuiltinESMExports();
  try {
    assert.deepEqual(await measureFileSystem("/data"), {
      sizeBytes: 5_120,
      free: { bytes: 2_048, inodes: 3 },
    });
  } finally {
    statfs.mock.restore();
    syncBuiltinESMExports();
  }
});
