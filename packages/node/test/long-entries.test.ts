/** Entries and reads that take many turns, on both engines and on whole nodes. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { crc32, encodeUtf8 } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import {
  backupPages,
  type Command,
  type CommandResult,
  currentRevision,
  encodeEnvelope,
  getRecord,
  HistoryHash,
  listRecords,
  prefixEnd,
  readEvents,
  readTransaction,
  type StateStore,
  type Txn,
} from "@caucus/kv";
import { type AppliedEntry, EMPTY_CONFIGURATION } from "@caucus/raft";
import { type OpenedStorage, openMemoryStorage, openStorage } from "@caucus/storage";
import { readBackup } from "../src/backup/read-backup.ts";
import { recoverInto } from "../src/backup/recover-cluster.ts";
import { KvStateMachine } from "../src/replica/kv-state-machine.ts";
import { isReady, until, withNodes } from "./test-cluster.ts";

const KEYS = 2_000;
const LEASE = 7n;
const TURNS = { turnWorkBytes: 32 * 1024 };
const RANGE = { from: encodeUtf8("k/"), to: prefixEnd(encodeUtf8("k/")) };
const DELETE_RANGE: Txn = txn([{ kind: "delete", keys: RANGE, returnPrevious: false }]);
const COUNT = {
  kind: "get",
  keys: RANGE,
  returns: "count",
  limit: 0,
  revision: undefined,
} as const;

function txn(success: Txn["success"]): Txn {
  return { kind: "transact", conditions: [], success, failure: [] };
}

function keyAt(place: number): Uint8Array {
  return encodeUtf8(`k/${place}`);
}

function filling(keys: number, lease = LEASE, first = 0): Command[] {
  const puts = Array.from({ length: keys / 500 }, (_, page) =>
    Array.from({ length: 500 }, (__, place) => {
      const key = keyAt(first + 500 * page + place);
      return { kind: "put", key, value: key, lease, returnPrevious: false } as const;
    }),
  );
  return [{ kind: "grant-lease", lease, ttlMs: 3_600_000 }, ...puts.map(txn)];
}

function entryOf({ appliedIndex }: { appliedIndex: number }, command: Command): AppliedEntry {
  const index = appliedIndex + 1;
  const data = encodeEnvelope({ command, session: undefined });
  const meta = { index, term: 1, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 };
  return { entry: { kind: "command", index, term: 1, data }, meta };
}

/** `midway` is called after each turn but the last. */
async function apply(
  machine: KvStateMachine,
  command: Command,
  midway: (turn: number) => void = () => undefined,
): Promise<CommandResult> {
  const entries = [entryOf(machine, command)];
  for (let turn = 1; ; ) {
    const [result] = machine.apply(entries);
    if (result !== undefined) return result;
    if (machine.isWorking()) midway(turn++);
    await nextTurn();
  }
}

async function fill(store: StateStore, level = 9, keys = KEYS): Promise<KvStateMachine> {
  const machine = new KvStateMachine(store);
  const members = ["a"];
  for (const command of [
    { kind: "report-state-level", level, members },
    { kind: "raise-state-level", level, members },
    { kind: "set-quota", prefix: RANGE.from, bytesMax: 0, keysMax: 1e6 },
    ...filling(keys),
  ] as const) {
    await apply(machine, command);
  }
  return machine;
}

function digestOf(reader: Pick<StateStore, "scan">): number {
  const records = reader.scan({ from: new Uint8Array(0), to: undefined, limit: 1e6 });
  return records.reduce((sum, { key, value }) => crc32(value, crc32(key, sum)), 0);
}

/** The digests before and after the command, if it is applied at once. */
async function expected(command: Command): Promise<readonly [number, number]> {
  const { stateStore } = openMemoryStorage({ label: 1 });
  const machine = await fill(stateStore);
  const before = digestOf(stateStore);
  await apply(machine, command, () => assert.fail("it must take one turn"));
  return [before, digestOf(stateStore)];
}

function flush({ logStore }: OpenedStorage): Promise<unknown> {
  const nothing = { hardState: undefined, entries: [], install: undefined };
  return new Promise((resolve) => logStore.write(nothing, resolve));
}

const CASES = [
  ["rocksdb", DELETE_RANGE],
  ["lmdb", { kind: "end-lease", lease: LEASE, expiredGrant: undefined }],
  ["rocksdb", { kind: "delete-range", ...RANGE }],
] as const;

for (const [engine, command] of CASES) {
  test(
    `N160 K116 S18: ${command.kind} on ${engine} is atomic to readers, snapshots and a restart`,
    needs(engine),
    async (t) => {
      const [before, after] = await expected(command);
      const directory = await mkdtemp(join(tmpdir(), "caucus-long-"));
      let storage = await openStorage({ directory, engine, label: 1 });
      t.after(() => storage.close().then(() => rm(directory, { recursive: true })));
      await fill(storage.stateStore);
      const stopped = new KvStateMachine(storage.stateStore, TURNS);
      for (let turn = 0; turn < 50; turn++) stopped.apply([entryOf(stopped, command)]);
      assert.ok(stopped.isWorking());
      await flush(storage);
      await storage.close();

      storage = await openStorage({ directory, engine, label: 1 });
      const store = storage.stateStore;
      assert.equal(digestOf(store), before);
      const first = store.snapshot();
      let latest = store.snapshot();
      const result = await apply(new KvStateMachine(store, TURNS), command, (turn) => {
        assert.ok(getRecord(store, keyAt(0)) && getRecord(store, keyAt(KEYS - 1)));
        if (turn % 40 !== 0) return;
        latest.close();
        latest = store.snapshot();
      });
      assert.notEqual(result.kind, "refused");
      assert.equal(getRecord(store, keyAt(0)), undefined);
      assert.deepEqual(listRecords(store, { ...RANGE, limit: 1 }).entries, []);
      assert.equal(digestOf(store), after, "while the database lacks the write");
      await flush(storage);
      assert.deepEqual([store, first, latest].map(digestOf), [after, before, before]);
    },
  );
}

/** All that clients, backups and other members can learn of a state. */
function seenIn(store: StateStore): unknown {
  const latest = currentRevision(store);
  const hashing = new HistoryHash(store, { oldest: 2, latest });
  let hash = hashing.step();
  while (hash.kind === "unfinished") hash = hashing.step();
  const snapshot = store.snapshot();
  const saved = [...backupPages(snapshot, store)].flatMap(({ records }) => records);
  snapshot.close();
  const past = readTransaction(store, txn([{ ...COUNT, revision: latest - 1 }]));
  return [
    hash,
    digestOf({ scan: () => saved }),
    past,
    readEvents(store, { revision: latest, part: 0 }, 9).length,
  ];
}

const DELETE_TREE = {
  verb: "delete-tree",
  key: RANGE.from,
  value: new Uint8Array(0),
  flags: 0n,
  index: 0,
  session: "",
} as const;

for (const [engine, command] of [
  ...CASES,
  ["lmdb", { kind: "consul-txn", operations: [DELETE_TREE] }],
] as const) {
  test(
    `K139: nobody sees the history that ${command.kind} writes ahead on ${engine}, and a restart completes it`,
    needs(engine),
    async (t) => {
      const plain = openMemoryStorage({ label: 1 }).stateStore;
      await fill(plain, 11, 3_000);
      const [before, seen] = [digestOf(plain), seenIn(plain)];
      await apply(new KvStateMachine(plain, { onWritten() {} }), command);
      const directory = await mkdtemp(join(tmpdir(), "caucus-long-"));
      let storage = await openStorage({ directory, engine, label: 1 });
      t.after(() => storage.close().then(() => rm(directory, { recursive: true })));
      await fill(storage.stateStore, 11, 3_000);
      const stopped = new KvStateMachine(storage.stateStore, TURNS);
      const write = t.mock.method(storage.stateStore, "write");
      while (write.mock.callCount() < 2)
        assert.deepEqual(stopped.apply([entryOf(stopped, command)]), []);
      await flush(storage);
      await storage.close();
      storage = await openStorage({ directory, engine, label: 1 });
      assert.notEqual(digestOf(storage.stateStore), before);
      assert.deepEqual(seenIn(storage.stateStore), seen);
      const machine = new KvStateMachine(storage.stateStore, TURNS);
      await apply(machine, command);
      assert.ok(machine.durableIndex() < machine.appliedIndex);
      await flush(storage);
      assert.equal(machine.durableIndex(), machine.appliedIndex);
      assert.equal(digestOf(storage.stateStore), digestOf(plain));
    },
  );
}

/** Offers all commands at once, and returns the number of entries in each batch. */
function applyTogether(machine: KvStateMachine, commands: readonly Command[]): number[] {
  const entries = commands.map((command, at) =>
    entryOf({ appliedIndex: machine.appliedIndex + at }, command),
  );
  const batches = [];
  while (entries.length > 0) batches.push(entries.splice(0, machine.apply(entries).length).length);
  return batches.filter(Boolean);
}

test("K139: a refusal writes no history, and a batch keeps that of a key which it has just written", async () => {
  const refused = txn([...DELETE_RANGE.success, { ...COUNT, revision: 1e9 }]);
  const put = { kind: "put", key: keyAt(999), value: keyAt(1) } as const;
  const digests = [];
  for (const options of [{}, { onWritten() {} }]) {
    const { stateStore } = openMemoryStorage({ label: 1 });
    await fill(stateStore, 11);
    const machine = new KvStateMachine(stateStore, options);
    assert.equal((await apply(machine, refused)).kind, "refused");
    assert.deepEqual(applyTogether(machine, [put, DELETE_RANGE, put]), [2, 1]);
    digests.push(digestOf(stateStore));
  }
  assert.equal(digests[0], digests[1]);
});

test("N181: the entries before a long one are answered without it", async () => {
  const { stateStore } = openMemoryStorage({ label: 1 });
  await fill(stateStore, 11, 5_000);
  const put = { kind: "put", key: encodeUtf8("other"), value: keyAt(1) } as const;
  assert.deepEqual(
    applyTogether(new KvStateMachine(stateStore, TURNS), [put, put, CASES[1][1]]),
    [2, 1],
  );
  assert.equal(getRecord(stateStore, put.key)?.version, 2);
  assert.equal(getRecord(stateStore, keyAt(0)), undefined);
});

test("N181: a write gets between the revocations of two large leases", () =>
  withNodes(1, async ([node]) => {
    await node.start({ bootstrap: true });
    await isReady(node);
    await until(
      () => node.service.status().stateLevel >= 9,
      () => "level 9",
    );
    const write = (command: Command) => node.service.write(command, { timeoutMs: 60_000 });
    for (const command of [...filling(5_000), ...filling(5_000, 8n, 5_000)]) await write(command);
    const revoked = [LEASE, 8n].map((lease) =>
      write({ kind: "end-lease", lease, expiredGrant: undefined }),
    );
    const { index } = await write({ kind: "put", key: encodeUtf8("other"), value: keyAt(1) });
    assert.deepEqual(
      (await Promise.all(revoked)).map((each) => each.index < index),
      [true, false],
    );
  }));

test("N160: no turn reads more than its share of the keys", async () => {
  const twice = txn([...DELETE_RANGE.success, COUNT, ...DELETE_RANGE.success]);
  for (const command of [...CASES.map(([, each]) => each), twice]) {
    const { stateStore } = openMemoryStorage({ label: 1 });
    await fill(stateStore);
    const [get, scan] = [stateStore.get.bind(stateStore), stateStore.scan.bind(stateStore)];
    const reads = [0];
    const count = (records: number): number => reads.push((reads.pop() ?? 0) + records);
    stateStore.get = (key) => {
      count(1);
      return get(key);
    };
    stateStore.scan = (range) => {
      const records = scan(range);
      count(records.length);
      return records;
    };
    await apply(new KvStateMachine(stateStore, TURNS), command, () => reads.push(0));
    assert.ok(Math.max(...reads) <= 1_010, `${command.kind} read ${Math.max(...reads)}`);
  }
});

test("N160: a snapshot that is installed midway ends the work", async () => {
  const { stateStore } = openMemoryStorage({ label: 1 });
  await fill(stateStore);
  const machine = new KvStateMachine(stateStore, TURNS);
  machine.apply([entryOf(machine, DELETE_RANGE)]);
  assert.ok(machine.isWorking());
  // Another machine stands in for the leader, whose state replaces this one.
  await apply(new KvStateMachine(stateStore), DELETE_RANGE);
  machine.installed(new KvStateMachine(stateStore).opened);
  const put = { kind: "put", key: keyAt(0), value: keyAt(0) } as const;
  assert.equal((await apply(machine, put, () => assert.fail("the work goes on"))).kind, "done");
  assert.equal(getRecord(stateStore, keyAt(0))?.version, 1);
});

test("N85 N160 N161: a renewal, a backup and a count meet a deletion midway", () =>
  withNodes(1, async ([node]) => {
    const keys = 10_000;
    await node.start({ bootstrap: true });
    await isReady(node);
    const { service } = node;
    await until(
      () => service.status().stateLevel >= 9,
      () => "level 9",
    );
    const kept = { kind: "grant-lease", lease: 8n, ttlMs: 3_600_000 } as const;
    const patient = { timeoutMs: 60_000 };
    for (const command of [kept, ...filling(keys)]) await service.write(command, patient);
    const isMidway = (): boolean => service.status().commitIndex > service.status().appliedIndex;
    const count = async (times = 1): Promise<unknown> => {
      const { results } = await service.transact(txn(Array(times).fill(COUNT)), patient);
      const last = results.at(-1);
      return last?.kind === "get" && last.count;
    };

    let isCounted = false;
    const counted = count(8).finally(() => {
      isCounted = true;
    });
    await service.get(keyAt(0));
    assert.equal(isCounted, false);
    // The write waits for a disk, so a very slow one may let the count finish first.
    await service.write({ kind: "delete", key: keyAt(KEYS) });
    assert.equal(await counted, keys, "it reads the state of one moment");

    const revoked = service.write(
      { kind: "end-lease", lease: LEASE, expiredGrant: undefined },
      patient,
    );
    while (!isMidway()) await nextTurn();
    const backup = await node.node.backups.open({ consistency: "local" });
    await service.renewLease(kept.lease);
    assert.ok(isMidway());
    await assert.rejects(service.renewLease(LEASE, patient), { code: "not_found" });
    await revoked;
    assert.deepEqual([(await readBackup(backup.bytes)).keys, await count()], [keys - 1, 0]);
  }));

test("N146: recover writes the history of a large deletion in pieces, as a node does", () =>
  withNodes(1, async ([node]) => {
    const keys = 20_000;
    await node.start({ bootstrap: true });
    await isReady(node);
    await until(
      () => node.service.status().stateLevel >= 11,
      () => "level 11",
    );
    for (const command of filling(keys)) await node.service.write(command);
    await node.stop();
    const stopped = node.disk.open();
    const { hardState, lastIndex } = stopped.logStore.opened;
    const { entry } = entryOf({ appliedIndex: lastIndex }, DELETE_RANGE);
    const entries = [{ ...entry, term: hardState.term }];
    await promisify(stopped.logStore.write).call(stopped.logStore, {
      hardState,
      entries,
      install: undefined,
    });
    await stopped.close();

    const old = node.disk.open();
    node.wipe();
    const storage = node.disk.open();
    const write = storage.stateStore.write.bind(storage.stateStore);
    let largest = 0;
    storage.stateStore.write = (changes) => {
      const all = [...changes];
      largest = Math.max(largest, all.length);
      write(all);
    };
    await recoverInto(storage, old);
    assert.notEqual(getRecord(old.stateStore, keyAt(0)), undefined);
    assert.equal(getRecord(storage.stateStore, keyAt(0)), undefined);
    // The last write takes each key and its link to the lease.
    assert.ok(largest < 2.5 * keys, `one write has ${largest} changes`);
    await Promise.all([old.close(), storage.close()]);
  }));
