import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Command, type CommandResult, encodeEnvelope, getRecord } from "@caucus/kv";
import {
  type AppliedEntry,
  type Configuration,
  EMPTY_CONFIGURATION,
  type SnapshotInstall,
  type SnapshotMeta,
} from "@caucus/raft";
import { encodeConfiguration } from "@caucus/raft/internal";
import { DeferredJournal, MemoryStorage, StorageImage } from "@caucus/storage";
import { KvStateMachine } from "./kv-state-machine.ts";

const KEY = "a".repeat(32);
const MEMBER = { key: KEY, label: 1, rpcAddress: "h:1", apiAddress: "h:2" };
const CONFIGURATION: Configuration = { ...EMPTY_CONFIGURATION, voters: [KEY], members: [MEMBER] };

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value);

/** A store whose writes become durable when `flush` is called. */
function openStore(image: StorageImage = new StorageImage(KEY)): {
  image: StorageImage;
  storage: MemoryStorage;
  flush: () => void;
} {
  const queue: (() => void)[] = [];
  const storage = new MemoryStorage(image, new DeferredJournal((run) => void queue.push(run)));
  const flush = (): void => {
    for (let run = queue.shift(); run !== undefined; run = queue.shift()) run();
  };
  return { image, storage, flush };
}

function metaAt(index: number): SnapshotMeta {
  return { index, term: 1, configuration: CONFIGURATION, configurationIndex: 1 };
}

function configurationEntry(): AppliedEntry {
  const data = encodeConfiguration(CONFIGURATION);
  return { entry: { index: 1, term: 1, kind: "configuration", data }, meta: metaAt(1) };
}

function commandEntry(index: number, command: Command): AppliedEntry {
  const data = encodeEnvelope({ session: undefined, leaderTimeMs: 1_000, command });
  return { entry: { index, term: 1, kind: "command", data }, meta: metaAt(index) };
}

function putEntry(index: number, key: string, value: string): AppliedEntry {
  return commandEntry(index, { kind: "put", key: bytes(key), value: bytes(value) });
}

/** Entries that raise a state to level 2. */
function levelTwo(index: number): readonly AppliedEntry[] {
  const members = [CONFIGURATION.voters[0] as string];
  return [
    commandEntry(index, { kind: "report-state-level", level: 2, members }),
    commandEntry(index + 1, { kind: "raise-state-level", level: 2, members }),
  ];
}

function revisionOf(result: CommandResult | undefined): number | undefined {
  return result?.kind === "done" ? result.revision : undefined;
}

describe("KvStateMachine", () => {
  it("N1: effects, position and configuration of a batch are one write", () => {
    const { storage } = openStore();
    let writes = 0;
    const { stateStore } = storage;
    const machine = new KvStateMachine({
      get: (key) => stateStore.get(key),
      scan: (range) => stateStore.scan(range),
      write: (changes) => {
        writes++;
        stateStore.write(changes);
      },
      durableWrites: () => stateStore.durableWrites(),
      snapshot: () => stateStore.snapshot(),
      beginInstall: () => stateStore.beginInstall(),
    });
    const empty = { index: 2, term: 1, kind: "empty", data: bytes("") } as const;
    const results = machine.apply([
      configurationEntry(),
      { entry: empty, meta: metaAt(2) },
      putEntry(3, "a", "1"),
      putEntry(4, "a", "2"),
    ]);
    assert.equal(writes, 1);
    assert.deepEqual(results.map(revisionOf), [undefined, undefined, 1, 2]);
    assert.equal(getRecord(stateStore, bytes("a"))?.version, 2);
    const reopened = new KvStateMachine(stateStore);
    assert.deepEqual(reopened.opened, metaAt(4));
  });

  it("N1: entries come in order, each exactly once", () => {
    const { storage } = openStore();
    const machine = new KvStateMachine(storage.stateStore);
    machine.apply([configurationEntry(), putEntry(2, "a", "1")]);
    assert.throws(() => machine.apply([putEntry(2, "a", "1")]), /N1: .* must be 3, not 2$/);
    assert.throws(() => machine.apply([putEntry(4, "a", "1")]), /N1: .* must be 3, not 4$/);
  });

  it("N2: an entry of a newer format stops the node and leaves no trace of its batch", () => {
    const { storage } = openStore();
    const machine = new KvStateMachine(storage.stateStore);
    machine.apply([configurationEntry()]);
    const newer = putEntry(3, "b", "1");
    newer.entry.data[0] = 200;
    assert.throws(
      () => machine.apply([putEntry(2, "a", "1"), newer]),
      (error: Error) => /entry 3: .* format version 200/.test(error.message),
    );
    assert.equal(getRecord(storage.stateStore, bytes("a")), undefined);
    assert.equal(new KvStateMachine(storage.stateStore).opened.index, 1);
  });

  it("a command that can't be decoded is refused, not fatal: all replicas refuse it alike", () => {
    const { storage } = openStore();
    const machine = new KvStateMachine(storage.stateStore);
    const broken = putEntry(2, "a", "1");
    const cut = { ...broken, entry: { ...broken.entry, data: broken.entry.data.subarray(0, 12) } };
    const [, result] = machine.apply([configurationEntry(), cut]);
    assert.equal(result?.kind, "refused");
  });

  it("N3: durable is only what the store says", () => {
    const { flush, storage } = openStore();
    const machine = new KvStateMachine(storage.stateStore);
    machine.apply([configurationEntry()]);
    machine.apply([putEntry(2, "a", "1"), putEntry(3, "a", "2")]);
    assert.equal(machine.durableIndex(), 0);
    storage.logStore.write(
      { hardState: { term: 1, vote: undefined }, entries: [], install: undefined },
      () => {},
    );
    flush();
    assert.equal(machine.durableIndex(), 3);
    machine.apply([putEntry(4, "a", "3")]);
    assert.equal(machine.durableIndex(), 3);
  });
});

describe("large effects of small entries", () => {
  it("N156: a batch ends with the entry that makes it much work, and the next goes on from there", () => {
    const { storage } = openStore();
    const machine = new KvStateMachine(storage.stateStore);
    machine.apply([configurationEntry(), putEntry(2, "large", "v".repeat(1024 * 1024))]);
    // Each of these fails, changes nothing, and returns the large value.
    const entries = Array.from({ length: 20 }, (_, place) =>
      commandEntry(3 + place, {
        kind: "compare-and-set",
        key: bytes("large"),
        expectedVersion: 9,
        value: bytes("y"),
      }),
    );
    assert.equal(machine.apply(entries).length, 16);
    assert.equal(new KvStateMachine(storage.stateStore).opened.index, 18);
    assert.equal(machine.apply(entries.slice(16)).length, 4);
  });

  it("N157: nothing is applied while the store is backed up", () => {
    let isBackedUp = true;
    const store = Object.assign(openStore().storage.stateStore, { isBackedUp: () => isBackedUp });
    const machine = new KvStateMachine(store);
    assert.deepEqual(machine.apply([configurationEntry()]), []);
    isBackedUp = false;
    assert.equal(machine.apply([configurationEntry()]).length, 1);
  });
});

describe("the state level of KvStateMachine", () => {
  it("N53: a build that does not know the level stops before the entry that raises it", () => {
    const { storage } = openStore();
    const old = new KvStateMachine(storage.stateStore, { knownLevel: 1 });
    old.apply([configurationEntry(), putEntry(2, "a", "1")]);
    const rise = levelTwo(3);
    assert.throws(
      () => old.apply([...rise, putEntry(5, "a", "2")]),
      /entry 4: the replicated state has level 2 from here on, but this build .* up to 1/,
    );
    assert.equal(
      new KvStateMachine(storage.stateStore, { knownLevel: 1 }).opened.index,
      2,
      "nothing was written",
    );
    const upgraded = new KvStateMachine(storage.stateStore, { knownLevel: 2 });
    assert.deepEqual(upgraded.apply([...rise, putEntry(5, "a", "2")]).map(revisionOf), [1, 1, 2]);
    assert.throws(
      () => new KvStateMachine(storage.stateStore, { knownLevel: 1 }),
      /has level 2 .* up to 1/,
    );
  });

  it("R29: tells an entry that it can open from one that would stop every node", () => {
    const machine = new KvStateMachine(openStore().storage.stateStore);
    assert.ok(machine.canRead(putEntry(2, "a", "1").entry.data));
    for (const data of [Uint8Array.of(255, 1), Uint8Array.of(0), bytes("")]) {
      assert.ok(!machine.canRead(data));
    }
  });

  it("N53: the first chunk of a state of a higher level is refused", () => {
    const source = new KvStateMachine(openStore().storage.stateStore);
    source.apply([configurationEntry(), ...levelTwo(2), putEntry(4, "a", "1")]);
    const snapshot = source.openSnapshot();
    const errors: Error[] = [];
    const old = new KvStateMachine(openStore().storage.stateStore, {
      knownLevel: 1,
      onUnknownLevel: (error) => errors.push(error),
    });
    const receiver = old.receiveSnapshot(snapshot.meta);
    assert.throws(() => receiver.write(snapshot.next() ?? bytes(""), () => {}), /version 2/);
    assert.match(errors.join(), /has level 2 .* up to 1/, "the node is told to stop");
    receiver.abort();
  });
});

function transfer(
  source: KvStateMachine,
  target: ReturnType<typeof openStore>,
  change: (chunk: Uint8Array) => Uint8Array = (chunk) => chunk,
  said: Partial<SnapshotMeta> = {},
): SnapshotInstall {
  const machine = new KvStateMachine(target.storage.stateStore);
  const snapshot = source.openSnapshot();
  const receiver = machine.receiveSnapshot({ ...snapshot.meta, ...said });
  for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) {
    receiver.write(change(chunk), (error) => assert.equal(error, undefined));
    target.flush();
  }
  snapshot.close();
  const finished: (SnapshotInstall | Error)[] = [];
  receiver.finish((result) => finished.push(result));
  target.flush();
  const [result] = finished;
  if (result === undefined || result instanceof Error) throw result ?? new Error("no end");
  return result;
}

function filled(): KvStateMachine {
  const machine = new KvStateMachine(openStore().storage.stateStore);
  machine.apply([configurationEntry()]);
  const big = "x".repeat(100_000);
  for (let index = 2; index <= 11; index++) machine.apply([putEntry(index, `k${index}`, big)]);
  return machine;
}

describe("snapshots of KvStateMachine", () => {
  it("N1: a snapshot carries data, position and configuration, and installs as one", () => {
    const target = openStore();
    const install = transfer(filled(), target);
    const { stateStore, logStore } = target.storage;
    assert.deepEqual(install.meta, metaAt(11));
    assert.equal(getRecord(stateStore, bytes("k5")), undefined, "not visible before the flip");
    const receiving = new KvStateMachine(stateStore);
    const hardState = { term: 1, vote: undefined };
    logStore.write({ hardState, entries: [], install }, (error) => assert.equal(error, undefined));
    target.flush();
    receiving.installed(install.meta);
    assert.equal(text(getRecord(stateStore, bytes("k5"))?.value).length, 100_000);
    assert.equal(receiving.durableIndex(), 11);
    assert.deepEqual(new KvStateMachine(stateStore).opened, metaAt(11));
    const [result] = receiving.apply([putEntry(12, "after", "1")]);
    assert.equal(revisionOf(result), 11);
  });

  it("a damaged chunk is refused", () => {
    const damage = (chunk: Uint8Array): Uint8Array => {
      const copy = chunk.slice();
      copy[copy.length >> 1] = (copy[copy.length >> 1] ?? 0) ^ 1;
      return copy;
    };
    assert.throws(() => transfer(filled(), openStore(), damage), /checksum/);
  });

  it("N63: a state that is not what its header says is refused before it replaces anything", () => {
    const other = { ...CONFIGURATION, voters: ["b".repeat(32)] };
    const lies = [
      { index: 100_011 },
      { term: 2 },
      { configurationIndex: 2 },
      { configuration: other },
    ];
    for (const said of lies) {
      const refusal = { name: "DecodeError", message: /^the received state (is at|has)/ };
      assert.throws(() => transfer(filled(), openStore(), undefined, said), refusal);
    }
    const empty = new KvStateMachine(openStore().storage.stateStore);
    assert.throws(
      () => transfer(empty, openStore(), undefined, metaAt(9)),
      /is at index 0 and term 0, not 9 and 1$/,
    );
  });

  it("an end that comes too early is refused", () => {
    const target = openStore();
    const machine = new KvStateMachine(target.storage.stateStore);
    const snapshot = filled().openSnapshot();
    const receiver = machine.receiveSnapshot(snapshot.meta);
    receiver.write(snapshot.next() ?? bytes(""), () => {});
    const results: unknown[] = [];
    receiver.finish((result) => results.push(result));
    assert.ok(results[0] instanceof Error);
    receiver.abort();
  });
});
