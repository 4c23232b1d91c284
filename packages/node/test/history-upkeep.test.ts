/** Compaction on whole nodes: what it makes needless disappears from each of them. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readCounters } from "@caucus/kv";
import type { OpenedStorage } from "@caucus/storage";
import { CONCURRENTLY, failureOf, put, type TestNode, until, withNodes } from "./test-cluster.ts";

const KEY: Uint8Array = Buffer.from("a");
const OVERWRITES = 700;

function recordsIn({ stateStore }: OpenedStorage): number {
  const everything = { from: new Uint8Array(0), to: undefined, limit: 100_000 };
  return stateStore.scan(everything).length;
}

/** Starts the nodes, and returns a function that counts the records on each of their disks. */
async function startCounted(nodes: readonly TestNode[]): Promise<() => readonly number[]> {
  const storages = nodes.map((node) => node.disk.open());
  const join = nodes.map((node) => node.address);
  await Promise.all(nodes.map((node, place) => node.start({ join }, storages[place])));
  await until(
    () => nodes.every(({ service }) => service.status().stateLevel >= 3),
    () => "the cluster keeps a history",
  );
  return () => storages.map(recordsIn);
}

describe("the upkeep of the history", CONCURRENTLY, () => {
  it("K129: a quiet leader writes the time until a lock delay has passed", async () => {
    await withNodes(1, async ([node]) => {
      const storage = node.disk.open();
      await node.start({ join: [node.address] }, storage);
      const { service } = node;
      await until(
        () => service.status().stateLevel >= 10,
        () => "sessions are known",
      );
      const id = "11111111-2222-3333-4444-555555555555";
      const definition = {
        name: "db",
        address: "127.0.0.9",
        meta: [],
        gossipName: "",
        session: "",
        owner: "",
      };
      await service.write({ kind: "claim-node", definition, ifVersion: 0 });
      const plain = { name: "", node: "db", nodeChecks: [], serviceChecks: [], ttl: "" };
      const session = { ...plain, id, behavior: "release", lockDelayNs: 2_000_000_000n } as const;
      await service.write({ kind: "create-consul-session", session, ttlMs: 60_000 });
      const lock = {
        verb: "lock",
        key: KEY,
        value: KEY,
        flags: 0n,
        index: 0,
        session: id,
      } as const;
      await service.write({ kind: "consul-txn", operations: [lock] });
      const elapsedMs = () => readCounters(storage.stateStore).elapsedMs;
      const endMs = elapsedMs() + 2_000;
      await service.write({ kind: "destroy-consul-session", id });
      await until(
        () => elapsedMs() >= endMs,
        () => "the state knows that the delay has passed",
      );
    });
  });

  it("N90: a compaction frees the space on every member, though nobody writes any more", async () => {
    await withNodes(3, async (nodes) => {
      const [first, second] = nodes;
      const records = await startCounted(nodes);
      await put(first, "a", "0");
      const [before = 0] = records();
      const writes = Array.from({ length: OVERWRITES }, (_, place) => put(first, "a", `${place}`));
      await Promise.all(writes);
      assert.ok((records()[0] ?? 0) >= before + 2 * OVERWRITES, "each write leaves two records");
      const { revision } = await second.service.get(KEY);
      await second.service.write({ kind: "compact", revision });
      const { error } = await failureOf(second.service.get(KEY, { revision: revision - 1 }));
      assert.deepEqual([error.code, error.oldestRevision], ["compacted", revision]);
      await until(
        () => records().every((count) => count <= before + 1),
        () => `the records of all nodes go, there are ${records()}`,
      );
      const history = { oldestRevision: revision, revisions: 1 };
      for (const { service } of nodes) {
        const { bytes, ...rest } = service.status().history;
        assert.deepEqual(rest, history);
        assert.ok(bytes < 100, `${bytes} bytes`);
      }
    });
  });
});
