import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, mkdtempDisposable, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { openStorage } from "@caucus/storage";
import { startNode } from "../src/assembly/start-node.ts";
import { get, isReady, put, type TestNode, until, withNodes } from "./test-cluster.ts";

/**
 * Unpacks the data directory of a one-node cluster with four writes, made and stopped by version
 * 0.1.0. The fixture holds its files in base64.
 */
async function unpackOldDirectory(): Promise<string> {
  const url = new URL("./fixtures/directory-0.1.0.json", import.meta.url);
  const files = JSON.parse(readFileSync(url, "utf8")) as Readonly<Record<string, string>>;
  const directory = await mkdtemp(join(tmpdir(), "caucus-old-"));
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, Buffer.from(text, "base64"));
  }
  return directory;
}

async function startOn(node: TestNode, directory: string, stateLevel: number): Promise<void> {
  await node.start({ stateLevel }, await openStorage({ directory, label: 1 }));
  await isReady(node);
}

test(
  "N57: a data directory of Caucus 0.1.0 opens and goes on, and its state level rises",
  needs("rocksdb"),
  async () => {
    const directory = await unpackOldDirectory();
    try {
      await withNodes(1, async ([node]) => {
        await startOn(node, directory, 1);
        const { cluster, history, revision, stateLevel } = node.service.status();
        assert.deepEqual([cluster, revision], ["1dfd53dae6250296081a26613ba93a63", 4]);
        assert.equal(stateLevel, 1);
        assert.equal(history.oldestRevision, 4, "there is no history yet");
        assert.deepEqual([await get(node, "a"), await get(node, "c")], ["two", "one"]);
        await put(node, "b", "new");
        await node.stop();
        await startOn(node, directory, 2);
        await until(
          () => node.service.status().stateLevel === 2,
          () => "the state level rises",
        );
        assert.deepEqual([await get(node, "a"), await get(node, "b")], ["two", "new"]);
      });
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  },
);

test("a node that can't read its data directory lets go of it", async () => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), "caucus-newer-"));
  const directory = temporary.path;
  const open = (): ReturnType<typeof openStorage> =>
    openStorage({ directory, engine: "lmdb", label: 1 });
  const storage = await open();
  await storage.identity.changePromise(() => '{"format":99}');
  await storage.close();
  const starting = startNode({
    label: 1,
    storage: "lmdb",
    dataDirectory: directory,
    rpcAddress: "127.0.0.1:1",
    apiAddress: "127.0.0.1:1",
  });
  await assert.rejects(starting, /has format 99/);
  await (await open()).close();
});
