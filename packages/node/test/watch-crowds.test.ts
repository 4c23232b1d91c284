/** What many watches cost, in reads of the state and in messages, so that a cliff fails without a clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, latin1 } from "@caucus/base";
import {
  type Command,
  currentRevision,
  type KeyRange,
  keyAfter,
  openDeletion,
  type StateReader,
  THRESHOLDS,
} from "@caucus/kv";
import type { KeyWatch, RevisionMessage, WatchRequest } from "../src/api/key-watch.ts";
import { WatchHub } from "../src/watch/watch-hub.ts";
import { putOf, sceneOf, slice, under } from "./sliced-scene.ts";

const times = <Item>(length: number, item: (at: number) => Item) =>
  Array.from({ length }, (_, at) => item(at));
const single = (text: string) => ({ from: encodeUtf8(text), to: keyAfter(encodeUtf8(text)) });

interface Client {
  readonly watch: KeyWatch;
  /** What it was told in each go. */
  readonly batches: (readonly RevisionMessage[])[];
  isReading: boolean;
}

const eventsOf = ({ batches }: Client) => batches.flat().flatMap(({ events }) => events);

class Scene {
  /** The rows that the hub has read, apart from the counters, and its calls of the state. */
  rows = 0;
  calls = 0;
  scans = 0;
  nowMs = 0;
  readonly told: Client[] = [];
  readonly ends: string[] = [];
  readonly hub: WatchHub;
  readonly state: StateReader;
  readonly #apply: (command: Command) => unknown;
  readonly #turns: (() => void)[] = [];
  readonly #alarms: (() => void)[] = [];

  /** So many keys under `k/` are being deleted. */
  constructor(keys = 0) {
    const { apply, state } = sceneOf(keys);
    this.state = state;
    this.#apply = apply;
    const counted = <Found>(rows: number, found: Found): Found => {
      this.calls++;
      this.rows += rows;
      return found;
    };
    this.hub = new WatchHub({
      state: {
        get: (key) => counted(Number(key[0] !== 0x6d), state.get(key)),
        scan: (range) => {
          this.scans++;
          return counted(Math.max(1, state.scan(range).length), state.scan(range));
        },
      },
      nowMs: () => this.nowMs,
      turn: (work) => void this.#turns.push(work),
      after: (_, run) => void this.#alarms.push(run),
      watchesMax: 10_000,
    });
  }

  open(request: WatchRequest, isReading = true): Client {
    const take = (messages: readonly RevisionMessage[]) => {
      if (!client.isReading) return { count: 0, state: "declined" } as const;
      client.batches.push(messages);
      this.told.push(client);
      return { count: messages.length, state: "ready" } as const;
    };
    const watch = this.hub.open(request, {
      tell: (message) => (message.kind === "events" ? take([message]).state : "ready"),
      tellJoined: take,
      end: ({ kind }) => void this.ends.push(kind),
    });
    const client: Client = { watch, batches: [], isReading };
    return client;
  }

  /** Returns the revision. */
  apply(...commands: readonly Command[]): number {
    for (const command of commands) {
      this.#apply(command);
      this.hub.changed();
      this.work();
    }
    return currentRevision(this.state);
  }

  /** The hub gets no turn between the commands, as if a snapshot had brought them. */
  jump(...commands: readonly Command[]): void {
    for (const command of commands) this.#apply(command);
    this.hub.changed();
    this.work();
  }

  pass(ms: number): void {
    this.nowMs += ms;
    for (const run of this.#alarms.splice(0)) run();
    this.hub.beat(undefined);
    this.work();
  }

  resume(clients: readonly Client[]): void {
    for (const client of clients) {
      client.isReading = true;
      client.watch.resume();
    }
    this.work();
  }

  work(): void {
    while (this.#turns.length > 0) this.#turns.shift()?.();
  }

  /** The rows that were read for `work`. */
  rowsOf(work: () => unknown): number {
    const before = this.rows;
    work();
    this.work();
    return this.rows - before;
  }
}

test("N370: a watch that begins in the past reads nothing that an equal one has read", () => {
  const scene = new Scene();
  const revision = scene.apply(putOf("a"));
  scene.apply(...times(50, () => putOf("a")), ...times(2_000, () => putOf("b")), putOf("a"));
  const clients: Client[] = [];
  const [first, ...others] = times(5, () =>
    scene.rowsOf(() => clients.push(scene.open({ range: single("a"), revision }))),
  );
  assert.ok((first ?? 0) > 50);
  assert.deepEqual(others, [0, 0, 0, 0]);
  for (const client of clients) assert.equal(eventsOf(client).length, 52);
  assert.ok((clients[0]?.batches.length ?? 0) <= 5, "revisions are joined");
});

test("N370: watches of different ranges that have fallen behind share their reads and messages", () => {
  const scene = new Scene();
  const clients = times(30, (at) =>
    scene.open({ range: { from: encodeUtf8("a"), to: encodeUtf8(`b${at}`) } }, false),
  );
  scene.apply(...times(500, (at) => putOf(`a${at}`)));
  const [first, ...others] = clients as [Client, ...Client[]];
  assert.ok(scene.rowsOf(() => scene.resume([first])) >= 400);
  assert.ok(scene.rowsOf(() => scene.resume(others)) <= others.length);
  const messages = first.batches.flat();
  assert.equal(messages.length, 500);
  for (const { batches } of others)
    assert.ok(batches.flat().every((message, at) => message === messages[at]));
});

test("N370: what only one watch wants is not kept for long, unlike what a second one wants", () => {
  const rowsOfLate = (others: readonly KeyRange[]): number => {
    const scene = new Scene();
    for (const range of [under("a"), ...others]) scene.open({ range });
    const revision = scene.apply(...times(500, (at) => putOf(`a${at}`))) - 99;
    return scene.rowsOf(() => scene.open({ range: under("a"), revision }));
  };
  assert.ok(rowsOfLate([]) >= 200, "it reads 100 events and their records");
  assert.ok(rowsOfLate([under("")]) < 150, "it reads no record");
  assert.equal(rowsOfLate([under("a")]), 0);
});

test("the versions of a key are read without a scan for each", () => {
  const scene = new Scene();
  const revision = scene.apply(putOf("a0"));
  scene.apply(...times(999, (at) => putOf(`a${(at + 1) % 2}`)));
  const client = scene.open({ range: under("a"), revision });
  scene.work();
  assert.deepEqual(
    eventsOf(client).map(({ record }) => record?.version),
    times(1_000, (at) => 1 + (at >> 1)),
  );
  assert.ok(scene.scans < 100, `${scene.scans} scans`);
});

test("N370: a watch gets previous records exactly if it has asked, and none that is compacted", () => {
  const scene = new Scene();
  const revision = scene.apply(putOf("a"), putOf("a"));
  const previousOf = (previous: boolean) => {
    const client = scene.open({ range: single("a"), revision, previous });
    scene.work();
    return eventsOf(client).map((event) => event.previous?.version ?? event.isPreviousCompacted);
  };
  assert.deepEqual([false, true, false].map(previousOf), [[undefined], [1], [undefined]]);
  scene.apply({ kind: "compact", revision });
  assert.deepEqual(previousOf(true), [true]);
});

test("N75: each watch gets only its own part of a revision that others have read", () => {
  const scene = new Scene();
  const clients = [under(""), single("a"), single("b")].map((range) => scene.open({ range }));
  scene.apply({ kind: "batch", operations: ["a", "b"].map(putOf) });
  const keysOf = (client: Client) =>
    eventsOf(client)
      .map(({ key }) => latin1(key))
      .join();
  assert.deepEqual(clients.map(keysOf), ["a,b", "a", "b"]);
});

test("N75: only whole revisions are joined", () => {
  const scene = new Scene();
  const sizes = [1_048_400, 100];
  const operations = sizes.map((size, at) => ({ ...putOf(`a${at}`), value: new Uint8Array(size) }));
  const revision = scene.apply(putOf("a"));
  scene.apply({ kind: "batch", operations }, putOf("a"), putOf("a"));
  const { batches } = scene.open({ range: under("a"), revision });
  scene.work();
  const textOf = ({ isLast, revision: own }: RevisionMessage) =>
    `${own - revision}${isLast ? "" : "…"}`;
  assert.deepEqual(
    batches.map((batch) => batch.map(textOf).join()),
    ["0", "1…", "1", "2,3"],
  );
});

test("N77: a watch ends if a compaction has overtaken the hub", () => {
  const scene = new Scene();
  const revision = scene.apply(putOf("b")) + 2;
  const [behind, ahead] = [undefined, revision].map((start) =>
    scene.open({ range: single("a"), revision: start }),
  );
  scene.jump(putOf("a"), putOf("a"), { kind: "compact", revision });
  assert.deepEqual(
    [scene.ends, behind?.batches.length, ahead?.batches.length],
    [["compacted"], 0, 1],
  );
});

test("N370: a watch that is only woken has no record read", () => {
  const scene = new Scene();
  const client = scene.open({ range: single("a"), records: false });
  assert.equal(
    scene.rowsOf(() => scene.apply(putOf("a"))),
    1,
  );
  assert.deepEqual(
    eventsOf(client).map(({ record }) => record),
    [undefined],
  );
});

test("N78: a client that does not read keeps no events in memory, and gets them from the history", (t) => {
  const { watch } = THRESHOLDS;
  t.after(() => Object.assign(THRESHOLDS, { watch }));
  THRESHOLDS.watch = { ...watch, cacheBytes: 100_000 };
  const scene = new Scene();
  const [first, second, reading] = [false, false, true].map((isReading) =>
    scene.open({ range: under("a") }, isReading),
  ) as [Client, Client, Client];
  scene.apply(...times(1_000, (at) => putOf(`a${at}`)));
  assert.ok(scene.rowsOf(() => scene.resume([first])) > 1_800, "the cache has a budget");
  THRESHOLDS.watch = watch;
  scene.open({ range: under("a"), revision: 1 });
  scene.work();
  for (const ms of [5_000, 5_000]) scene.pass(ms);
  assert.ok(scene.rowsOf(() => scene.resume([second])) >= 2_000, "it forgets what nobody reads");
  for (const client of [first, second]) assert.deepEqual(eventsOf(client), eventsOf(reading));
});

test("N370: a cached event keeps no larger buffer alive", () => {
  const scene = new Scene();
  const client = scene.open({ range: single("a") });
  const { state } = scene;
  const get = state.get.bind(state);
  state.get = (key) => {
    const value = get(key);
    return value && Buffer.concat([value], 10_000).subarray(0, value.length);
  };
  scene.apply(putOf("a"));
  const [{ key, record } = assert.fail()] = eventsOf(client);
  assert.deepEqual([key.buffer.byteLength, record?.value.buffer.byteLength], [1, 1]);
});

test("N371: a quiet crowd is told at once, a busy one in rounds, and a lone watch never waits", () => {
  const scene = new Scene();
  const crowd = times(400, (at) => scene.open({ range: single("a"), connection: at % 2 }));
  const lone = scene.open({ range: single("b") });
  const sizesOf = ({ batches }: Client) => batches.map(({ length }) => length);
  const expect = (ofCrowd: number[], ofLone: number[]): void => {
    for (const client of crowd) assert.deepEqual(sizesOf(client), ofCrowd);
    assert.deepEqual(sizesOf(lone), ofLone);
  };
  scene.apply(putOf("a"));
  expect([1], []);
  const connections = scene.told.map((client) => crowd.indexOf(client) % 2);
  assert.deepEqual(
    connections,
    connections.toSorted((a, b) => a - b),
    "one connection follows the other",
  );
  scene.apply(putOf("a"), putOf("b"), putOf("a"), putOf("b"), putOf("a"));
  expect([1], [1, 1]);
  assert.equal(scene.hub.counts().behind, 0);
  scene.pass(100);
  expect([1, 3], [1, 1]);
  assert.equal(new Set(crowd.map(({ batches }) => batches[1])).size, 1);
  scene.pass(100);
  scene.apply(putOf("a"));
  expect([1, 3, 1], [1, 1]);
});

test("N371: the connections of a busy crowd are told one after another, all through a round", () => {
  const scene = new Scene();
  for (let at = 0; at < 1_000; at++) scene.open({ range: single("a"), connection: at % 10 });
  scene.apply(putOf("a"), putOf("a"));
  const toldInMs = times(100, () => {
    scene.told.length = 0;
    scene.pass(1);
    return scene.told.length;
  });
  assert.deepEqual(
    toldInMs.filter((told) => told > 0),
    times(10, () => 100),
  );
});

test("N371: watches whose clients don't read are no crowd", () => {
  const scene = new Scene();
  const stalled = times(400, () => scene.open({ range: single("a") }, false));
  const lone = scene.open({ range: single("a") });
  scene.apply(putOf("a"));
  scene.apply(putOf("a"));
  assert.equal(eventsOf(lone).length, 2);
  for (const { watch } of stalled) watch.close();
  const crowd = times(400, () => scene.open({ range: single("a") }));
  scene.apply(putOf("a"));
  scene.apply(putOf("a"));
  assert.equal(eventsOf(crowd[0] as Client).length, 1, "those that have left count no more");
});

test("N187: a compaction neither overtakes a crowd, nor waits for its next round", () => {
  const scene = new Scene();
  const crowd = times(400, () => scene.open({ range: single("a") }));
  const revision = scene.apply(putOf("a"), putOf("a"), putOf("b"));
  assert.equal(scene.hub.mayCompact(revision), false);
  scene.work();
  assert.equal(scene.hub.mayCompact(revision), true);
  for (const client of crowd) assert.equal(eventsOf(client).length, 2);
});

test("N355: watches that wait for a deletion cost nothing, and each gets its part of it", () => {
  const callsWith = (watches: number): number => {
    const scene = new Scene(3_000);
    const revision = openDeletion(scene.state)?.revision;
    const waiting = times(watches, (at) => scene.open({ range: single(`k/z${at}`), revision }));
    const [early, all] = [single("k/1"), under("k/")].map((range) =>
      scene.open({ range, revision }),
    );
    for (const { watch } of waiting) watch.mark();
    scene.work();
    const before = scene.calls;
    for (let slices = 0; slices < 20; slices++) scene.apply(slice(100), putOf("other"));
    const calls = scene.calls - before;
    assert.deepEqual(
      eventsOf(early as Client).map(({ key }) => latin1(key)),
      ["k/1"],
    );
    assert.equal(all?.batches.length, 0);
    scene.apply(slice(1_000));
    assert.equal(eventsOf(all as Client).length, 3_000);
    assert.deepEqual(scene.hub.counts(), { open: watches + 2, behind: 0 });
    return calls;
  };
  assert.equal(callsWith(1_000), callsWith(0));
});

test("N355: a deletion does not wake the watches in its range for which it has no event", () => {
  const rowsWith = (watches: number): number => {
    const scene = new Scene();
    scene.apply({ kind: "batch", operations: times(1_000, (at) => putOf(`k/${at}`)) });
    const absent = times(watches, (at) => scene.open({ range: single(`k/z${at}`) }));
    const own = times(100, (at) => scene.open({ range: single(`k/${10 * at}`) }));
    const rows = scene.rowsOf(() =>
      scene.apply({ kind: "delete-range", ...under("k/") }, ...times(10, () => slice(100))),
    );
    assert.deepEqual(
      [absent, own].map((some) => some.flatMap(eventsOf).length),
      [0, 100],
    );
    return rows;
  };
  assert.equal(rowsWith(1_000), rowsWith(0));
  assert.ok(rowsWith(0) < 50, "each part of the deletion is read once");
});

test("N355: a watch gets all slices of a deletion before the puts between them", () => {
  const scene = new Scene();
  scene.apply({ kind: "batch", operations: times(4, (at) => putOf(`k/${at}`)) });
  const client = scene.open({ range: under("") });
  scene.apply(
    { kind: "delete-range", ...under("k/") },
    slice(2),
    putOf("a"),
    slice(1),
    putOf("b"),
    slice(1),
  );
  assert.equal(
    eventsOf(client)
      .map(({ key }) => latin1(key))
      .join(),
    "k/0,k/1,k/2,k/3,a,b",
  );
});
