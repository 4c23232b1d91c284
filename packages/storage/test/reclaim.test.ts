import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { dataDirectory } from "../src/data-directory.ts";
import { loadEngine } from "../src/database/engines.ts";

const BUFFER_BYTES = 256 * 1024;
const LARGE = 80;
const LARGE_BYTES = 64 * 1024;
const SMALL_PER_LARGE = 100;

const keyOf = (kind: string, number: number): Buffer => Buffer.from(`${kind}/${10_000 + number}`);

test("S32: RocksDB frees a few large values among many small ones, and nothing else", async (t) => {
  const directory = dataDirectory(mkdtempSync(join(tmpdir(), "caucus-reclaim-")));
  const engine = await loadEngine("rocksdb");
  const database = await engine.open(directory, BUFFER_BYTES);
  t.after(async () => {
    await database.close();
    rmSync(directory.root, { recursive: true });
  });
  const writer = engine.attach(database.handle);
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
    const tables = readdirSync(directory.database).filter((name) => name.endsWith(".sst"));
    const sizes = tables.map((name) => statSync(join(directory.database, name)).size);
    return sizes.reduce((sum, size) => sum + size, 0) < 0.7 * LARGE * LARGE_BYTES;
  });
  const rows = database.iterate("state", Buffer.of(0), Buffer.alloc(9, 255), 2 ** 30);
  assert.equal(rows.next(100_000).length, LARGE * SMALL_PER_LARGE + LARGE / 2 + 1);
  rows.close();
});
