/** Counts the rows that requests visit in a store that has lived, so that a cliff fails without a clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import {
  applyEnvelope,
  currentRevision,
  encodeEnvelope,
  type KeyRange,
  keyAfter,
  listRecords,
  PendingState,
  prefixEnd,
  type StateReader,
} from "@caucus/kv";
import { leaseReading } from "../src/replica/lease-reads.ts";
import { WatchHub } from "../src/watch/watch-hub.ts";
import { MemoryKeyValues } from "../testing/index.ts";

const REVISIONS = 4_000;

const times = <Item>(length: number, item: (at: number) => Item) =>
  Array.from({ length }, (_, at) => item(at));
const prefix = (text: string) => ({ from: encodeUtf8(text), to: prefixEnd(encodeUtf8(text)) });
const single = (text: string) => ({ from: encodeUtf8(text), to: keyAfter(encodeUtf8(text)) });

class Store {
  readonly data = new MemoryKeyValues();
  rows = 0;
  readonly state: StateReader = {
    get: (key) => {
      // The counters and their like are always in the cache.
      if (key[0] !== 0x6d) this.rows++;
      return this.data.state.get(key);
    },
    scan: (range) => {
      const records = this.data.state.scan(range);
      this.rows += Math.max(1, records.length);
      return records;
    },
  };

  put(names: readonly string[], lease = 0n) {
    for (let at = 0; at < names.length; at += 1_000) {
      const success = names
        .slice(at, at + 1_000)
        .map((name) => encodeUtf8(name))
        .map((key) => ({ kind: "put", key, value: key, lease, returnPrevious: false }) as const);
      this.data.apply({ kind: "transact", conditions: [], success, failure: [] });
    }
    return currentRevision(this.data.state);
  }

  age() {
    for (let at = 0; at < REVISIONS; at++) this.put([`busy/${at % 100}`]);
  }

  /** The events of each watch, as "key@revision". */
  watch(ranges: readonly KeyRange[], revision: number) {
    const turns: (() => void)[] = [];
    const turn = (work: () => void) => void turns.push(work);
    const hub = new WatchHub({
      state: this.state,
      nowMs: () => 0,
      turn,
      after: () => assert.fail("no watch is busy"),
      watchesMax: 1_000,
    });
    const told = ranges.map((range) => {
      const events: string[] = [];
      hub.open(
        { range, revision },
        {
          tell(message) {
            if (message.kind === "events")
              events.push(
                ...message.events.map(({ key }) => `${Buffer.from(key)}@${message.revision}`),
              );
            return "ready";
          },
          end: () => assert.fail("a watch has ended"),
        },
      );
      return events;
    });
    while (turns.length > 0) turns.shift()?.();
    return told;
  }

  hasVisitedAtMost(rows: number) {
    assert.ok(this.rows <= rows, `${this.rows} rows, not at most ${rows}`);
    this.rows = 0;
  }
}

test("K138: a watch of a quiet key resumes without reading the revisions of others", () => {
  const store = new Store();
  const first = store.put(["quiet"]);
  store.age();
  const last = store.put(["quiet"]);
  store.age();
  assert.deepEqual(store.watch([single("quiet")], first + 1), [[`quiet@${last}`]]);
  store.hasVisitedAtMost(20);
});

test("K138: watches of wide prefixes that resume share one pass", () => {
  const store = new Store();
  const first = store.put(times(5_000, (at) => `quiet/${at % 50}/${at}`));
  store.age();
  const expected = times(50, (at) => [`quiet/${at}/new@${store.put([`quiet/${at}/new`])}`]);
  assert.deepEqual(
    store.watch(
      times(50, (at) => prefix(`quiet/${at}/`)),
      first + 1,
    ),
    expected,
  );
  store.hasVisitedAtMost(1.5 * REVISIONS);
});

test("K138: a watch reads few parts of a large deletion beside its own", () => {
  const store = new Store();
  const revision = store.put(times(20_000, (at) => `k/${at}`)) + 1;
  store.data.apply({ kind: "delete-range", ...prefix("k/") });
  const names = times(40, (at) => `k/${499 * at}`);
  store.rows = 0;
  assert.deepEqual(
    store.watch(names.map(single), revision),
    names.map((name) => [`${name}@${revision}`]),
  );
  store.hasVisitedAtMost(8 * names.length);
});

test("K137: a list of the past pays neither for the versions of its keys, nor for keys that were gone", () => {
  const store = new Store();
  const first = store.put(times(100, (at) => `busy/${at}`));
  store.age();
  const versionsAt = (revision: number) =>
    listRecords(store.state, { ...prefix("busy/"), limit: 500, revision }).entries.map(
      ({ record }) => record.version,
    );
  assert.deepEqual(versionsAt(first + REVISIONS / 2), Array(100).fill(21));
  store.hasVisitedAtMost(600);
  store.put(times(3_000, (at) => `busy/gone/${at}`));
  store.data.apply({ kind: "delete-range", ...prefix("busy/gone/") });
  assert.deepEqual(versionsAt(store.put(["busy/7"]) - 1), Array(100).fill(41));
  store.hasVisitedAtMost(110);
});

test("K40: a sweep reads few parts of a large revision beyond those that it removes", () => {
  const store = new Store();
  store.data.apply({ kind: "compact", revision: store.put(times(20_000, (at) => `k/${at}`)) });
  store.data.apply({ kind: "sweep-history" });
  store.data.apply({ kind: "delete-range", ...prefix("k/") });
  store.data.apply({ kind: "compact", revision: store.put(["last"]) });
  const command = { kind: "sweep-history" } as const;
  applyEnvelope(new PendingState(store.state), encodeEnvelope({ command, session: undefined }));
  store.hasVisitedAtMost(1_000 + 16);
});

test("the keys of a lease that its reader may not know are passed in steps", () => {
  const store = new Store();
  store.data.apply({ kind: "grant-lease", lease: 7n, ttlMs: 60_000 });
  store.put(["a", ...times(7_000, (at) => `hidden/${at}`), "z"], 7n);
  const asked = {
    from: new Uint8Array(0),
    limit: 10,
    isShown: (key: Uint8Array) => key.length === 1,
  };
  const { isCut, keys, nextKey: from = assert.fail() } = leaseReading(store.state, 7n, asked);
  store.hasVisitedAtMost(5_100);
  const rest = leaseReading(store.state, 7n, { ...asked, from }, keys);
  assert.deepEqual([isCut, rest.isCut, rest.keys.join()], [true, undefined, "97,122"]);
});
