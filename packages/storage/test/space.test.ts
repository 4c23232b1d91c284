import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { dataDirectory } from "../src/data-directory.ts";
import {
  type DiskState,
  diskRefusal,
  makeWritable,
  openStorage,
  refuseStrayFiles,
} from "../src/index.ts";
import { LmdbDatabase } from "../src/lmdb/lmdb-database.ts";
import { throwIfFull } from "../src/lmdb/probe-room.ts";
import { defaultReserveBytes, nextDiskState } from "../src/space/disk-state.ts";

const MIB = 2 ** 20;

function newDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "caucus-space-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Opens the storage, looks at its disk, and returns whether it is full and the MiB reserved. */
async function look(directory: string, reserveBytes: number): Promise<readonly unknown[]> {
  const storage = await openStorage({ directory, label: 1, reserveBytes });
  await storage.space?.look();
  await storage.close();
  const { blocks = 0 } = statSync(join(directory, "reserve"), { throwIfNoEntry: false }) ?? {};
  return [storage.space?.reading.state === "exhausted", Math.floor((blocks * 512) / MIB)];
}

test("S30, S31: the reserve is allocated even if it had holes, and given up on a full disk", async (t) => {
  const directory = newDirectory(t);
  assert.deepEqual(await look(directory, 0), [false, 0], "a start does not wait for the reserve");
  writeFileSync(join(directory, "reserve"), "");
  truncateSync(join(directory, "reserve"), 8 * MIB);
  assert.deepEqual(await look(directory, 8 * MIB), [false, 8]);
  assert.equal(readdirSync(join(directory, "reserve-inodes")).length, 64);
  assert.deepEqual(await look(directory, 2 ** 52), [true, 0]);
  assert.equal(await makeWritable(directory), true);
});

test("N154: a short write of LMDB means a full disk, even if the reserve has made room since", (t) => {
  const directory = newDirectory(t);
  const database = join(directory, "db");
  mkdirSync(database);
  throwIfFull(database, 1);
  writeFileSync(join(directory, "reserve"), "held");
  throwIfFull(database, 1);
  truncateSync(join(directory, "reserve"));
  assert.throws(
    () => throwIfFull(database, 1),
    (error) => diskRefusal(error) === "full",
  );
});

test("N154: a read of LMDB after a failed commit names the disk, if that was the cause", (t) => {
  const directory = dataDirectory(newDirectory(t));
  mkdirSync(directory.database);
  const panic = (): never => {
    throw new Error("MDB_PANIC: Update of meta page failed or environment had fatal error");
  };
  const database = new LmdbDatabase(
    Object({ getBinary: panic, getKeys: panic, getRange: panic }),
    directory,
  );
  const [from, to] = [Uint8Array.of(1), Uint8Array.of(2)];
  const reads = [
    () => database.get("state", from),
    () => database.iterate("state", from, to, 1).next(1),
    () => database.tally("state", from, to, 1),
  ];
  for (const read of reads) assert.throws(read, /MDB_PANIC/);
  writeFileSync(directory.reserve, "");
  for (const read of reads) assert.throws(read, (error) => diskRefusal(error) === "full");
});

test("an empty mount point does not count as writable, and stays empty", async (t) => {
  const directory = newDirectory(t);
  assert.equal(await makeWritable(directory), false);
  assert.deepEqual(readdirSync(directory), []);
});

test("a disk is low long before it is full, and needs some more room to recover", () => {
  const reserve = { bytes: 100, inodes: 100 };
  for (const scarce of ["bytes", "inodes"]) {
    let state: DiskState = "ok";
    const states = [300, 299, 150, 149, 75, 74, 75, 174, 175, 224, 225, 359, 361].map((left) => {
      state = nextDiskState(state, { bytes: 900, inodes: 900, [scarce]: left }, reserve, 1_000);
      return state;
    });
    assert.equal(
      states.join(" "),
      "ok low low full full exhausted exhausted exhausted full full low low ok",
    );
  }
  assert.equal(nextDiskState("ok", { bytes: 1_999, inodes: 900 }, reserve, 10_000), "low");
  const reserves = [32, 100, 800, Infinity].map((size) => defaultReserveBytes(size * MIB) / MIB);
  assert.deepEqual(reserves, [8, 16, 100, 256]);
});

test("S33: a new data directory may be a new file system, but a stray file is refused by name", async (t) => {
  const directory = newDirectory(t);
  for (const name of ["lost+found", ".snapshot", "db"]) mkdirSync(join(directory, name));
  await refuseStrayFiles(directory);
  for (const name of ["node.log", "thesis.tex"]) writeFileSync(join(directory, name), "");
  await assert.rejects(
    refuseStrayFiles(directory, [directory, join(directory, "node.log"), "/a"]),
    {
      code: "conflict",
      message: /contains "thesis.tex": move/,
    },
  );
  writeFileSync(join(directory, "identity"), "");
  await refuseStrayFiles(directory);
});
