/** The longest keys of this version on both engines, and the longer ones of earlier versions. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { type Logger, silentLogger } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import {
  currentRevision,
  encodeEnvelope,
  getRecordAt,
  KEY_BYTES_MAX,
  KNOWN_STATE_LEVEL,
} from "@caucus/kv";
import { type EngineName, type OpenedStorage, openStorage } from "@caucus/storage";
import { CONCURRENTLY, isReady, put, type TestNode, until, withNodes } from "./test-cluster.ts";

const root = mkdtempSync(join(tmpdir(), "caucus-long-keys-"));
after(() => rmSync(root, { recursive: true, force: true }));

function open(engine: EngineName, name: string, label: number): Promise<OpenedStorage> {
  return openStorage({ directory: join(root, name), engine, label });
}

/** Leaves the node stopped, with a write in its log that only an earlier version would accept. */
async function writeOldKey(node: TestNode, key: Uint8Array): Promise<void> {
  await node.start({ bootstrap: true, stateLevel: 1 });
  await isReady(node);
  await node.stop();
  const storage = node.disk.open();
  const { hardState, lastIndex } = storage.logStore.opened;
  const command = { kind: "put", key, value: key } as const;
  const data = encodeEnvelope({ command, session: undefined, leaderTimeMs: 0 });
  const entries = [{ index: lastIndex + 1, term: hardState.term, kind: "command", data }] as const;
  await new Promise((done) =>
    storage.logStore.write({ hardState, entries, install: undefined }, done),
  );
  await storage.close();
}

describe("S17: long keys", CONCURRENTLY, () => {
  for (const engine of ["rocksdb", "lmdb"] as const) {
    it(`${engine} holds the longest ones with their history`, needs(engine), async () => {
      const keys = ["k".repeat(KEY_BYTES_MAX), "\0".repeat(KEY_BYTES_MAX / 2)];
      const writes = keys.flatMap((key) =>
        ["a", "b".repeat(100_000), "c"].map((value) => ({ key, value })),
      );
      await withNodes(1, async ([node]) => {
        await node.start({ bootstrap: true }, await open(engine, engine, 1));
        await until(
          () => node.service.status().stateLevel === KNOWN_STATE_LEVEL,
          () => "the state level rises",
        );
        for (const { key, value } of writes) await put(node, key, value);
      });
      const { close, stateStore } = await open(engine, engine, 1);
      try {
        const first = currentRevision(stateStore) - writes.length + 1;
        for (const [at, { key, value }] of writes.entries()) {
          const record = getRecordAt(stateStore, Buffer.from(key), first + at);
          assert.equal(new TextDecoder().decode(record?.value), value);
        }
      } finally {
        await close();
      }
    });
  }

  // The second key fits as long as it is current, but would not once it is history.
  for (const [way, key, raftDriver] of [
    ["log", Buffer.alloc(4_096, "old/"), {}],
    ["snapshot", Buffer.alloc(3_800, "old/\0"), { compactionEntries: 2, compactionKeepEntries: 1 }],
  ] as const) {
    it(`LMDB refuses a longer one in the leader's ${way} by name, and the leader goes on`, async () => {
      await withNodes(2, async ([leader, joiner]) => {
        await writeOldKey(leader, key);
        await leader.start({ raftDriver });
        for (let count = 0; count < 8; count++) await put(leader, "short", "before");
        let said = "";
        const say: Logger["warn"] = (message, fields) => {
          said += `${message} ${Object.values(fields ?? {})}\n`;
        };
        const logger: Logger = { ...silentLogger, warn: say, error: say };
        await joiner.start({ join: [leader.address], logger }, await open("lmdb", way, 2));
        const named = `the key of ${key.length} bytes that begins with "old/`;
        await until(
          () => said.includes(named),
          () => `the key is named in: ${said}`,
        );
        assert.equal(said.includes("snapshot"), way === "snapshot", said);
        await put(leader, "short", "after");
      });
    });
  }
});
