/** Every state in which a kill can leave a restore or a recovery. */
import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  utimesSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { discardStorage } from "../src/database/discard-data.ts";
import { examineStorage } from "../src/database/examine-storage.ts";
import { openStorage, refuseStrayFiles } from "../src/index.ts";
import { createStorage, openExistingStorage, replaceStorage } from "../src/staged-storage.ts";

const scratch = mkdtempSync(join(tmpdir(), "caucus-interrupted-"));
after(() => rmSync(scratch, { recursive: true }));
const PARTS = ["db", "fence", "identity"];

async function made(name: string): Promise<string> {
  const storage = await openStorage({ directory: join(scratch, name), label: 1 });
  await storage.close();
  return storage.identity.current.memberKey;
}
const oldKey = await made("old");
await made("new");

function copy(name: string, to: string): void {
  for (const part of PARTS) cpSync(join(scratch, name, part), join(to, part), { recursive: true });
}

async function assertAllRefuse(directory: string, message: RegExp): Promise<void> {
  const before = readdirSync(directory, { recursive: true });
  for (const use of [
    () => refuseStrayFiles(directory),
    () => openStorage({ directory, label: 1 }),
    () => examineStorage(directory),
    () => discardStorage(directory),
    () => createStorage({ directory, label: 1 }, async () => {}),
  ]) {
    await assert.rejects(use, { code: "conflict", message });
  }
  assert.deepEqual(readdirSync(directory, { recursive: true }), before);
}

test("after a killed recovery, nothing advises to discard data, and it can be repeated", async () => {
  for (let steps = 0; steps < 6; steps++) {
    const directory = join(scratch, `recover-${steps}`);
    const [stage, keptIn] = [join(directory, "restore.part"), join(directory, "before-recovery-b")];
    copy("old", directory);
    copy("new", stage);
    copy("new", join(directory, "before-recovery-a"));
    // Within one tick of the file system's clock, both folders would be equally old.
    utimesSync(join(directory, "before-recovery-a"), 1, 1);
    mkdirSync(keptIn);
    const moves = [
      ...PARTS.toReversed().map((part) => [join(directory, part), join(keptIn, part)] as const),
      ...PARTS.map((part) => [join(stage, part), join(directory, part)] as const),
    ];
    for (const [from, to] of moves.slice(0, steps)) renameSync(from, to);
    if (steps > 0) await assertAllRefuse(directory, /recovery-b may have the only copy.*recover/);
    const old = await openExistingStorage(directory);
    assert.equal(old.identity.current.memberKey, oldKey);
    await replaceStorage(old, { directory, keptIn }, async () => {});
    assert.deepEqual(readdirSync(keptIn).sort(), PARTS);
  }
});

test("the data of a finished recovery is not replaced by the old one if its identity is lost", async () => {
  const directory = join(scratch, "finished");
  copy("new", directory);
  copy("old", join(directory, "before-recovery-a"));
  rmSync(join(directory, "identity"));
  await assert.rejects(openExistingStorage(directory), /it has no identity file/);
});

test("a killed restore or import is named", async () => {
  const directory = join(scratch, "restore");
  copy("new", join(directory, "restore.part"));
  for (const part of PARTS) {
    await assertAllRefuse(directory, /a restore or an import .* Keep the backup/);
    renameSync(join(directory, "restore.part", part), join(directory, part));
  }
  await refuseStrayFiles(directory);
});

test("the data directory of etcd or Consul is named, and is to be left alone", async () => {
  for (const [store, path] of Object.entries({ etcd: "member/wal", Consul: "raft/wal" })) {
    const directory = join(scratch, store);
    mkdirSync(join(directory, path), { recursive: true });
    for (const use of [refuseStrayFiles, openExistingStorage])
      await assert.rejects(use(directory), new RegExp(`data of ${store}.* Leave it as it is`));
  }
});

test("a failed restore removes the folders that it made, and no other", async () => {
  const parent = mkdtempSync(join(scratch, "parent-"));
  const options = { directory: join(parent, "a", "b", "data"), label: 1 };
  await assert.rejects(
    createStorage(options, () => Promise.reject(new Error("damaged"))),
    /damaged/,
  );
  assert.deepEqual(readdirSync(parent), []);
});
