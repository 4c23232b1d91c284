import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { loadRocksBinding } from "../src/rocksdb/binding.ts";
import { RocksDatabase } from "../src/rocksdb/rocks-database.ts";
import { temporaryDirectory } from "./child-process.ts";

test(
  "the scans of a closed RocksDB refuse to read, and can still be closed",
  needs("rocksdb"),
  async (context) => {
    const directory = await temporaryDirectory();
    context.after(() => directory.remove());
    const database = await RocksDatabase.open(loadRocksBinding(), directory.path);
    const range = [Uint8Array.of(1), Uint8Array.of(2), 1_024] as const;
    const scans = [database.iterate("state", ...range), database.textScans("state")(...range)];
    await database.close();
    for (const scan of scans) {
      assert.throws(() => scan?.next(1), /the iterator is closed/);
      scan?.close();
    }
  },
);
