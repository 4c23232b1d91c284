/** Watches on real nodes, while leaders die, clients move and snapshots are installed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyWatch, WatchMessage } from "../src/api/key-watch.ts";
import type { TestNode } from "./test-cluster.ts";
import {
  followersOf,
  formCluster,
  isReady,
  leaderOf,
  put,
  until,
  withNodes,
} from "./test-cluster.ts";

const WRITES = 3_000;
const ALL = { from: new Uint8Array(0), to: undefined };

/** Follows all keys from revision 2 on, on one node after the other. */
class Wanderer {
  /** Revision and key of each event, in the order in which they came. */
  readonly events: string[] = [];
  readonly nodes = new Set<number>();
  #position = 1;
  #watch: KeyWatch | undefined;

  get position(): number {
    return this.#position;
  }

  moveTo({ label, service }: TestNode): void {
    this.#watch?.close();
    this.nodes.add(label);
    this.#watch = service.watch(
      { range: ALL, revision: this.#position + 1 },
      {
        tell: (message) => {
          this.#note(message);
          return "ready";
        },
        end: ({ kind }) => {
          assert.equal(kind, "failed", "only the end of the node ends the watch");
          this.#watch = undefined;
        },
      },
    );
    this.#watch.mark();
  }

  #note(message: WatchMessage): void {
    if (message.kind === "waiting") return;
    const { revision } = message;
    assert.ok(revision >= this.#position, `${revision} came after ${this.#position}`);
    this.#position = revision;
    if (message.kind === "mark") return;
    for (const { key } of message.events) this.events.push(`${revision} ${Buffer.from(key)}`);
  }
}

/** Writes the keys 0, 1, … through whichever node runs, some at once. */
async function writeAll(running: () => readonly TestNode[], written: () => void): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < WRITES) {
      const key = String(next++);
      await until(
        async () => {
          const nodes = running();
          const node = nodes[Number(key) % nodes.length] as TestNode;
          return put(node, key, key, 5_000).then(
            () => true,
            () => false,
          );
        },
        () => `${key} is written`,
      );
      written();
    }
  };
  await Promise.all(Array.from({ length: 16 }, write));
}

test("N75: no event is lost or doubled while clients move, a leader dies and a snapshot comes", async () => {
  await withNodes(3, async (nodes) => {
    await formCluster(nodes);
    const old = await leaderOf(nodes);
    const others = await followersOf(nodes);
    let running: readonly TestNode[] = nodes;
    let count = 0;
    const [settled, moving] = [new Wanderer(), new Wanderer()];
    settled.moveTo(others[0] as TestNode);
    moving.moveTo(old);
    const writing = writeAll(
      () => running,
      () => {
        count += 1;
        if (count % 100 === 0) moving.moveTo(running[(count / 100) % running.length] as TestNode);
      },
    );
    await until(
      () => count > WRITES / 4,
      () => "a quarter is written",
    );
    running = others;
    await old.stop();
    await until(
      () => count > WRITES / 2,
      () => "half is written",
    );
    // Without these entries, the old leader needs a snapshot.
    for (const { service } of others) await service.purgeLog();
    await old.start();
    await isReady(old);
    running = nodes;
    await writing;
    const { revision } = (await leaderOf(nodes)).service.status();
    const late = new Wanderer();
    late.moveTo(old);
    moving.moveTo(old);
    for (const wanderer of [settled, moving, late]) {
      await until(
        () => wanderer.position >= revision,
        () => `revision ${revision} has come`,
      );
    }
    assert.ok((old.node.metrics.counts().raft?.snapshotsInstalled ?? 0) > 0);
    assert.equal(moving.nodes.size, 3);
    assert.deepEqual(settled.events, late.events);
    assert.deepEqual(moving.events, late.events);
    assert.equal(new Set(late.events).size, late.events.length);
    assert.equal(new Set(late.events.map((event) => event.split(" ")[1])).size, WRITES);
  });
});

test("N79: a node that has lost its cluster tells its watches within ten seconds", async () => {
  await withNodes(3, async (nodes) => {
    await formCluster(nodes);
    const [node, other] = await followersOf(nodes);
    assert.ok(node !== undefined && other !== undefined);
    const reasons: string[] = [];
    const tell = (message: WatchMessage) => {
      if (message.kind === "waiting") reasons.push(message.reason);
      return "ready" as const;
    };
    node.service.watch({ range: ALL }, { tell, end: () => {} });
    await Promise.all([(await leaderOf(nodes)).stop(), other.stop()]);
    const beganMs = performance.now();
    await until(
      () => reasons.length > 0,
      () => "the watch is told",
    );
    assert.match(reasons[0] ?? "", /has lost its cluster/);
    assert.ok(performance.now() - beganMs < 10_000);
  });
});
