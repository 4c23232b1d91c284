/** Whole nodes with a deletion that the test keeps open. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError, encodeUtf8, latin1 } from "@caucus/base";
import {
  type Command,
  type KeyRange,
  listRecords,
  openDeletion,
  prefixEnd,
  readQuotas,
  THRESHOLDS,
} from "@caucus/kv";
import { openMemoryStorage } from "@caucus/storage";
import type { WatchMessage } from "../src/api/key-watch.ts";
import { contextOf } from "../src/api/request-context.ts";
import { readBackup } from "../src/backup/read-backup.ts";
import { recoverInto } from "../src/backup/recover-cluster.ts";
import { restoreInto } from "../src/backup/restore-backup.ts";
import { LIST_CHANGES } from "../src/readers/history-changes.ts";
import {
  followersOf,
  formCluster,
  get,
  leaderOf,
  put,
  type TestNode,
  until,
  withNodes,
} from "./test-cluster.ts";

const KEYS = 12;
const LONG = { timeoutMs: 60_000 };
const under = (prefix: string): KeyRange => ({
  from: encodeUtf8(prefix),
  to: prefixEnd(encodeUtf8(prefix)),
});
const DELETION: Command = { kind: "delete-range", ...under("k/") };

/** The state refuses slices of no keys, so a deletion stays open until `release`. */
function holdSlices(): Disposable & { release(): void } {
  const before = { ...THRESHOLDS };
  Object.assign(THRESHOLDS, { unslicedKeysMax: 4, sliceKeys: 0 });
  return {
    release: () => void Object.assign(THRESHOLDS, { sliceKeys: 5 }),
    [Symbol.dispose]: () => void Object.assign(THRESHOLDS, before),
  };
}

async function fill(nodes: readonly TestNode[]): Promise<TestNode> {
  await formCluster(nodes);
  await until(
    () => nodes.every(({ service }) => service.status().stateLevel >= 14),
    () => "the level has risen",
  );
  const leader = await leaderOf(nodes);
  for (let key = 0; key < KEYS; key++) await put(leader, `k/${10 + key}`, "old");
  return leader;
}

async function isOpenAt(nodes: readonly TestNode[]): Promise<number> {
  await until(
    () => nodes.every(({ service }) => service.status().deletion !== undefined),
    () => "the deletion is open",
  );
  return nodes[0]?.service.status().deletion?.revision ?? assert.fail();
}

const failure = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => "no failure",
    (thrown) => `${CaucusError.from(thrown).code} ${CaucusError.from(thrown).outcome}`,
  );

/** Collects the events of a prefix as `revision key`. */
function watched({ service }: TestNode, prefix: string, revision?: number) {
  const events: string[] = [];
  const tell = (message: WatchMessage) => {
    if (message.kind === "events")
      for (const { key } of message.events) events.push(`${message.revision} ${latin1(key)}`);
    return "ready" as const;
  };
  const watch = service.watch({ range: under(prefix), revision }, { tell, end() {} });
  const has = (count: number) =>
    until(
      () => events.length >= count,
      () => `${count} events have come, not only ${events}`,
    );
  return { events, has, watch };
}

test("N350, N351, N355: only requests and watches that touch the range wait, and then see all of the deletion", async () => {
  using slices = holdSlices();
  await withNodes(3, async (nodes) => {
    const leader = await fill(nodes);
    const [node] = (await followersOf(nodes)) as [TestNode];
    const [all, other] = [watched(node, ""), watched(node, "other")];
    const deleted = node.service.write(DELETION, LONG);
    const revision = await isOpenAt(nodes);
    const waiting = [get(node, "k/21"), get(leader, "k/21", "local")];
    const written = put(node, "k/20", "new");
    await put(node, "other", "1");
    assert.equal(await get(leader, "other"), "1");
    await other.has(1);
    const past = await node.service.count(under("k/"), { revision: revision - 1 });
    assert.equal(past.count, KEYS);
    const soon = { timeoutMs: 300 };
    const absent = { kind: "delete", key: encodeUtf8("k/absent") } as const;
    assert.equal(await failure(node.service.write(absent, soon)), "timeout not_applied");
    assert.match(await failure(node.service.list(under(""), 1, soon)), /^timeout/);
    const changes = { range: under("k/"), from: { revision, part: 0 }, until: undefined };
    const listed = node.service.runTask(LIST_CHANGES, changes, { ...soon, range: changes.range });
    assert.match(await failure(listed), /^timeout/);
    assert.deepEqual([all.watch.awaitsDeletion(), other.watch.awaitsDeletion()], [true, false]);
    assert.ok(all.events.every((event) => Number.parseInt(event, 10) < revision));
    assert.match(
      node.service.readiness().reasons.join(),
      /large deletion of revision \d+ is under way/,
    );

    slices.release();
    const { result } = await deleted;
    assert.deepEqual(result, { kind: "done", revision, count: KEYS, previous: undefined });
    assert.deepEqual(await Promise.all(waiting), [undefined, undefined]);
    await written;
    await until(
      () => all.events.at(-1) === `${revision + 2} k/20`,
      () => `the watch has caught up: ${all.events}`,
    );
    assert.deepEqual(all.events.slice(-KEYS - 2, -1), [
      ...Array.from({ length: KEYS }, (_, key) => `${revision} k/${10 + key}`),
      `${revision + 1} other`,
    ]);
  });
});

test("N350: a crowd that waits with large values is limited, and holds up nobody else", async () => {
  using _slices = holdSlices();
  await withNodes(1, async ([node]) => {
    await fill([node]);
    void failure(node.service.write(DELETION, LONG));
    await isOpenAt([node]);
    const outcomes: string[] = [];
    for (let place = 0; place < 14; place++)
      void failure(put(node, `k/x${place}`, "x".repeat(2 ** 20))).then((why) => outcomes.push(why));
    await until(
      () => outcomes.length >= 5,
      () => `five are refused, not ${outcomes}`,
    );
    await put(node, "other", "x".repeat(2 ** 20));
    assert.deepEqual(outcomes, Array(5).fill("overloaded not_applied"));
  });
});

test("N352, N353: a deletion outlasts its caller and its leader, and without one, local reads see the time before", async () => {
  using slices = holdSlices();
  await withNodes(3, async (nodes) => {
    const leader = await fill(nodes);
    const [node, other] = (await followersOf(nodes)) as [TestNode, TestNode];
    const abandoned = failure(node.service.write(DELETION, { timeoutMs: 1_000 }));
    const revision = await isOpenAt(nodes);
    assert.equal(await abandoned, "timeout unknown");
    await leader.service.write({ kind: "continue-deletion", keysMax: 5 });
    await put(node, "other", "1");
    const local = { ...LONG, consistency: "local" } as const;
    const early = node.service.list(under(""), 100, local);
    await Promise.all([leader.stop(), other.stop()]);
    const { entries, revision: seen } = await early;
    assert.deepEqual([entries.length, seen], [KEYS, revision - 1]);
    assert.equal(await get(node, "k/21", "local"), "old");

    slices.release();
    await other.start();
    assert.deepEqual((await node.service.list(under("k/"), 100, LONG)).entries, []);
  });
});

test("N354: a lease in the range holds up no other expiry, and one that ends with its key is not renewed", async () => {
  using slices = holdSlices();
  await withNodes(1, async ([node]) => {
    await fill([node]);
    const { service } = node;
    const lease = async (key: string, lease: bigint, ttlMs: number) => {
      const named = { key: encodeUtf8(key), value: encodeUtf8("v"), conditions: [] };
      const { result } = await service.write({ kind: "leased-put", ...named, lease, ttlMs });
      return result.kind === "lease" ? result.lease : assert.fail();
    };
    const disposable = await lease("k/disposable", 0n, 600_000);
    const kept = await lease("k/kept", 1n, 600_000);
    await Promise.all([lease("k/due", 2n, 2_000), lease("other", 3n, 2_000)]);
    const deleted = service.write(DELETION, LONG);
    await isOpenAt([node]);
    assert.match(await failure(service.renewLease(disposable)), /^not_found/);
    assert.equal((await service.renewLease(kept)).ttlMs, 600_000);
    const reading = service.getLease(kept, { from: new Uint8Array(0), limit: 5 }, LONG);
    await until(
      async () => (await get(node, "other")) === undefined,
      () => "the other lease has expired",
    );
    slices.release();
    await deleted;
    assert.deepEqual([(await reading).keyCount, (await reading).keys], [0, []]);
    await until(
      async () => (await service.listLeases(0n, 10)).leases.length === 1,
      () => "the lease in the range has expired",
    );
  });
});

test("N350: leases and locks are read at once, unless the answer depends on deleted keys", async () => {
  using slices = holdSlices();
  await withNodes(1, async ([node]) => {
    await fill([node]);
    const { service } = node;
    const [none, soon] = [new Uint8Array(0), { timeoutMs: 300 }];
    const put = { kind: "leased-put", value: none, ttlMs: 600_000, conditions: [] } as const;
    await service.write({ ...put, key: encodeUtf8("k/leased"), lease: 1n });
    await service.write({ ...put, key: encodeUtf8("k/disposable"), lease: 0n });
    for (const lock of ["a", "b", "k/lock"].map(encodeUtf8))
      await service.write({ kind: "acquire-lock", lock, lease: 1n, value: none, mayWait: false });
    await service.write({ kind: "grant-lease", lease: 2n, ttlMs: 600_000 });
    const deleted = service.write(DELETION, LONG);
    await isOpenAt([node]);
    assert.equal((await service.getLeaseTime(1n, soon)).ttlMs, 600_000);
    assert.deepEqual((await service.listLeaseIds(0n, 3, soon)).leases, [1n, 2n]);
    assert.equal((await service.listLocks(none, 1, soon)).locks.length, 1);
    for (const waiting of [
      () => service.getLease(1n, { from: none, limit: 0 }, soon),
      () => service.listLeases(0n, 2, soon),
      () => service.listLocks(none, 3, soon),
    ])
      assert.match(await failure(waiting()), /^timeout/, String(waiting));
    slices.release();
    await deleted;
    assert.equal((await service.listLocks(none, 3)).locks.length, 2);
  });
});

test("N356: a backup without a timeout waits for the end of a deletion, beyond the default one, unless its client goes", async () => {
  using slices = holdSlices();
  await withNodes(1, async ([node]) => {
    await fill([node]);
    void failure(node.service.write(DELETION, LONG));
    await isOpenAt([node]);
    const opening = node.node.backups.open();
    let isWanted = true;
    const context = Object.assign(contextOf({}), {
      check() {
        if (!isWanted) throw new CaucusError("aborted", "the client has gone");
      },
    });
    const abandoned = failure(node.node.backups.open({ context }));
    assert.match(await failure(node.service.get(encodeUtf8("k/21"))), /^timeout/);
    isWanted = false;
    assert.match(await abandoned, /^aborted/);
    slices.release();
    const { keys, openDeletion } = await readBackup((await opening).bytes);
    assert.deepEqual([keys, openDeletion], [0, undefined]);
  });
});

test("N356: a local backup and a survivor carry the deletion, which restore and recover finish", async () => {
  using _slices = holdSlices();
  await withNodes(1, async ([node]) => {
    await fill([node]);
    const { service } = node;
    await service.write({ kind: "set-quota", prefix: new Uint8Array(0), keysMax: 99, bytesMax: 0 });
    void failure(service.write(DELETION, LONG));
    const revision = await isOpenAt([node]);
    await service.write({ kind: "continue-deletion", keysMax: 5 });
    await put(node, "k/10", "new");
    assert.match(await failure(node.node.backups.open({ timeoutMs: 300 })), /^timeout/);
    const backup = await node.node.backups.open({ consistency: "local" });
    assert.equal(backup.manifest.openDeletion, revision);
    const [restored, recovered] = [
      openMemoryStorage({ label: 1 }),
      openMemoryStorage({ label: 1 }),
    ];
    await restoreInto(restored, backup.bytes);
    backup.close();
    await node.stop();
    await recoverInto(recovered, node.disk.open());
    for (const { stateStore } of [restored, recovered]) {
      const { entries } = listRecords(stateStore, { ...under(""), limit: 100 });
      assert.deepEqual(
        [
          entries.map(({ key }) => latin1(key)),
          openDeletion(stateStore),
          readQuotas(stateStore)[0]?.keys,
        ],
        [["k/10"], undefined, 1],
      );
    }
  });
});
