/** What a member answers from memory is what its database has. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createSeededRng, encodeUtf8, memorySizes, nextInteger, setMemory, setMemoryShare } from "@caucus/base";
import { scaled } from "@caucus/base/testing";
import {
  entriesOf,
  findPage,
  type KeyRange,
  keyAfter,
  readTransaction,
  THRESHOLDS,
} from "@caucus/kv";
import { KeyPages } from "../src/pages/key-pages.ts";
import { Page } from "../src/pages/page.ts";
import { PageTable } from "../src/pages/page-table.ts";
import { RangeSizes } from "../src/pages/range-sizes.ts";
import { readPage } from "../src/readers/list-pages.ts";
import { PACKED_ENTRIES } from "../src/readers/packed-records.ts";
import { GUARD } from "../src/replica/state-reads.ts";
import { LongReads } from "../src/requests/long-reads.ts";
import { Readers } from "../src/runtime/readers.ts";
import { MemoryKeyValues } from "../testing/index.ts";

const SLICES = { call: async <T>(_of: string, work: () => T) => work(), owe() {} };
const keyOf = (at: number, prefix = "k") => encodeUtf8(`${prefix}/${10_000 + at}`);
const under = (prefix: string) => ({
  from: encodeUtf8(`${prefix}/`),
  to: encodeUtf8(`${prefix}0`),
});
const plain = (value: unknown) =>
  JSON.stringify(value, (_name, field) =>
    typeof field === "bigint"
      ? `${field}`
      : field?.type === "Buffer"
        ? `${field.data}`
        : field instanceof Uint8Array
          ? `${[...field]}`
          : field,
  );

type Limits = Partial<typeof THRESHOLDS.page & { segmentKeys: number }>;

function sceneOf(t: TestContext, { segmentKeys = THRESHOLDS.segmentKeys, ...limits }: Limits = {}) {
  const real = { ...THRESHOLDS };
  Object.assign(THRESHOLDS, { segmentKeys, page: { ...real.page, ...limits } });
  t.after(() => Object.assign(THRESHOLDS, real));
  const data = new MemoryKeyValues();
  const { state } = data;
  const reads = { scans: 0, rows: 0 };
  const counted = {
    get: (key: Uint8Array) => state.get(key),
    scan(range: Parameters<typeof state.scan>[0]) {
      reads.scans++;
      const rows = state.scan(range);
      reads.rows += rows.length;
      return rows;
    },
  };
  const history = { id: 0, storeBytes: 0 };
  const pages = new KeyPages(
    state,
    () => history.id,
    async () => history.storeBytes,
  );
  const context = { pages, readers: new Readers(SLICES), slices: SLICES, state: counted as never };
  const list = async (range: KeyRange, limit: number, options = {}) =>
    await readPage(context, range, limit, options, { check() {}, guard: GUARD });
  const longReads = new LongReads({ ...context, require: () => data } as never);
  const count = async (range: KeyRange, revision = data.revision, isAnew = false) =>
    await longReads.count(range, revision, { context: { check() {} }, guard: GUARD } as never, isAnew);
  const fill = (prefix: string, keys: number) => {
    for (let at = 0; at < keys; at++)
      data.apply({ kind: "put", key: keyOf(at, prefix), value: new Uint8Array(1_000) });
  };
  /** Pages through a range. Returns how many of its pages were read from the database. */
  const misses = async (range: KeyRange, limit = 100) => {
    let missed = 0;
    for (let from: Uint8Array | undefined = range.from; from !== undefined; ) {
      const before = reads.scans;
      from = (await list({ from, to: range.to }, limit)).next;
      missed += Number(reads.scans > before);
    }
    return missed;
  };
  return { count, data, fill, history, list, misses, pages, reads };
}

function randomScene(t: TestContext, seed: number) {
  const rng = createSeededRng(seed);
  const below = (end: number) => nextInteger(rng, end);
  const pick = <T>(...all: T[]) => all[below(all.length)] as T;
  const budgetBytes = pick(20_000, 200_000, 10_000_000);
  const scene = sceneOf(t, {
    keysMax: pick(1, 3, 16),
    bytesMax: pick(100, 5_000),
    segmentKeys: pick(1, 3, 16),
    changesMax: pick(2, 8, 64),
    patchMax: { keys: pick(2, 64), bytes: pick(1_500, 100_000) },
    followEventsMax: pick(4, 64, 1_024),
    budgetBytes,
  });
  const { data } = scene;
  const keys = pick(8, 60);
  const key = () => keyOf(below(keys));
  const range = () => ({
    from: pick(new Uint8Array(0), key()),
    to: pick(undefined, keyOf(keys >> 1), key()),
  });
  const put = () =>
    ({
      kind: "put",
      key: key(),
      value: new Uint8Array(pick(0, 9, 1_024, 1_025)).fill(below(256)),
    }) as const;
  const old = () =>
    data.historyStatus.oldestRevision +
    below(data.revision - data.historyStatus.oldestRevision + 1);
  const past = () =>
    pick(undefined, Math.max(data.historyStatus.oldestRevision, data.revision - below(12)), old());
  const change = () => {
    const [choice, revision] = [below(40), old()];
    if (choice < 25) data.apply(put());
    else if (choice < 30)
      data.apply({ kind: "batch", operations: Array.from({ length: 1 + below(40) }, put) });
    else if (choice < 38) data.apply({ kind: "delete", key: key() });
    else if (choice < 39) data.apply({ kind: "delete-range", from: key(), to: undefined });
    else if (revision > data.historyStatus.oldestRevision)
      data.apply({ kind: "compact", revision });
  };
  return { ...scene, below, budgetBytes, change, key, past, pick, range };
}

type Scene = ReturnType<typeof randomScene>;

async function compareTransaction({ data, key, past, pick, range }: Scene) {
  const [keys, returns] = [range(), pick(...(["records", "keys", "count"] as const))];
  if (keys.to !== undefined && Buffer.compare(keys.from, keys.to) >= 0) return;
  const get = { kind: "get", keys, revision: past(), returns, limit: pick(0, 1, 5) } as const;
  const success = [get, { ...get, keys: { key: key() } }];
  const txn = { kind: "transact", conditions: [], success, failure: [] } as const;
  const [found, wanted] = [await data.transact(txn), readTransaction(data.state, txn)];
  assert.deepEqual(JSON.parse(plain(found)), JSON.parse(plain(wanted)));
}

/** Returns whether the list came from memory. */
async function compareList({ below, data, list, past, pick, range, reads }: Scene) {
  const [keys, limit, revision] = [range(), pick(2, 3, 7, 1_000), past()];
  const [keysOnly, bytesMax, isStrict] = [
    below(4) === 0,
    pick(20, 3_000, 1e6, 1e6),
    below(2) === 0,
  ];
  const wanted = findPage(data.state, { ...keys, limit, revision, keysOnly }, bytesMax, isStrict);
  const before = reads.scans;
  const { entries, next } = await list(keys, limit, { revision, keysOnly, bytesMax, isStrict });
  assert.equal(
    plain([entries, next]),
    plain([entriesOf(data.state, wanted, keysOnly), wanted.next]),
  );
  return reads.scans === before;
}

/** Two counts at once, while keys change, are listed and are compacted between their steps. */
async function compareCounts(scene: Scene) {
  const { below, change, count, data, past, range } = scene;
  const compare = async (keys: KeyRange, revision: number) => {
    const { length } = findPage(data.state, { ...keys, limit: 1_000, revision }).found;
    const found = await count(keys, revision).catch((error) => error);
    if (found.code === "compacted") assert.ok(revision < data.historyStatus.oldestRevision);
    else assert.equal(found, length);
  };
  const disturb = async () => {
    for (let left = below(8); left > 0; left--) {
      for (let wait = below(10); wait > 0; wait--) await undefined;
      if (below(3) > 0) change();
      else await compareList(scene);
    }
  };
  const counts = [0, 1].map(() => compare(range(), past() ?? data.revision));
  await Promise.all([...counts, disturb()]);
}

test("N360 N362 N363: every list, count and transaction equals the one from the database", async (t) => {
  let [hits, lists] = [0, 0];
  for (let seed = 0; seed < scaled(400); seed++) {
    await t.test(`seed ${seed}`, async (t) => {
      const scene = randomScene(t, seed);
      for (let step = 0; step < 300; step++) {
        const choice = scene.below(10);
        if (choice < 3) scene.change();
        else if (choice < 4) await compareTransaction(scene);
        else if (choice < 5) await compareCounts(scene);
        else [hits, lists] = [hits + Number(await compareList(scene)), lists + 1];
        assert.ok(scene.pages.bytes <= scene.budgetBytes, `${scene.pages.bytes} bytes`);
      }
    });
  }
  assert.ok(hits > lists / 5, `only ${hits} of ${lists} lists came from memory`);
});

test("N360: a range is read again from memory, also beside a writer and at an earlier revision", async (t) => {
  const { count, data, fill, list, misses, pages, reads } = sceneOf(t);
  fill("k", 1_000);
  assert.equal(pages.bytes, 0);
  assert.deepEqual([await misses(under("k")), await misses(under("k"), 70)], [10, 0]);
  const { revision } = data;
  for (let at = 0; at < 1_000; at += 10)
    data.apply({ kind: "put", key: keyOf(at), value: Uint8Array.of(7) });
  assert.equal(await misses(under("k")), 0);
  const before = reads.scans;
  const [old] = (await list(under("k"), 100, { revision })).entries;
  assert.deepEqual([old?.record.value.length, reads.scans], [1_000, before]);
  const part = { from: keyOf(100), to: keyOf(600) };
  assert.deepEqual([await count(part, revision), reads.scans], [500, before]);
});

test("N360: pages don't outlive the events that they have not followed", async (t) => {
  const { data, fill, list, misses } = sceneOf(t);
  fill("k", 10);
  await misses(under("k"));
  data.apply({ kind: "delete", key: keyOf(0) });
  fill("other", 2);
  data.apply({ kind: "compact", revision: data.revision });
  while (data.historyStatus.revisions > 1) data.apply({ kind: "sweep-history" });
  assert.equal((await list(under("k"), 100)).entries.length, 9);
});

test("N362: a transaction that a compaction overtakes begins again, but not for ever", async (t) => {
  const { data, fill } = sceneOf(t);
  fill("k", 3);
  const get = {
    kind: "get",
    keys: under("k"),
    revision: undefined,
    returns: "keys",
    limit: 2,
  } as const;
  const txn = { kind: "transact", conditions: [], success: [get], failure: [] } as const;
  const { count } = LongReads.prototype;
  let [compactions, keys] = [0, 3];
  t.mock.method(
    LongReads.prototype,
    "count",
    function (this: LongReads, ...asked: Parameters<typeof count>) {
      if (compactions-- > 0) {
        data.apply({ kind: "put", key: keyOf(keys++), value: Uint8Array.of(1) });
        data.apply({ kind: "compact", revision: data.revision });
      }
      return count.apply(this, asked);
    },
  );
  compactions = 2;
  const { results, revision } = await data.transact(txn);
  assert.deepEqual([results[0]?.kind === "get" && results[0].count, revision], [5, data.revision]);
  compactions = 99;
  await assert.rejects(data.transact(txn), { code: "unavailable", message: /compacted 5 times/ });
});

test("N360: the pages of another history are forgotten", async (t) => {
  const { fill, history, misses } = sceneOf(t);
  fill("k", 100);
  await misses(under("k"));
  history.id++;
  assert.equal(await misses(under("k")), 1);
});

test("N361: a range beyond the budget stays out, and leaves the pages that are read all day", async (t) => {
  const { fill, misses, pages } = sceneOf(t, { budgetBytes: 2_000_000 });
  fill("hot", 300);
  fill("large", 5_000);
  await misses(under("hot"));
  await misses(under("hot"));
  const ofHot = pages.bytes;
  for (let pass = 0; pass < 3; pass++) {
    assert.ok((await misses(under("large"))) >= 49);
    assert.ok(pages.bytes < ofHot + 150_000, `${pages.bytes} bytes`);
  }
  assert.equal(await misses(under("hot")), 0);
});

test("N361: many small ranges that are read once leave those that are read again", async (t) => {
  const { fill, misses, pages } = sceneOf(t, { budgetBytes: 2_000_000 });
  fill("hot", 300);
  fill("k", 5_000);
  await misses(under("hot"));
  await misses(under("hot"));
  for (let at = 0; at < 5_000; at += 50) await misses({ from: keyOf(at), to: keyOf(at + 50) });
  assert.ok(pages.bytes < 1_400_000, `${pages.bytes} bytes`);
  assert.equal(await misses(under("hot")), 0);
  fill("later", 300);
  const passes = [await misses(under("later")), await misses(under("later"))];
  assert.deepEqual([...passes, await misses(under("later"))], [3, 3, 0]);
});

test("N361: in a large store, one pass keeps little, and a range is in memory from its third", async (t) => {
  const { fill, history, misses, pages } = sceneOf(t, { budgetBytes: 2_000_000 });
  fill("k", 700);
  history.storeBytes = 9_000_000;
  await misses(under("k"), 50);
  assert.ok(pages.bytes < 400_000, `${pages.bytes} bytes`);
  await misses(under("k"), 50);
  assert.equal(await misses(under("k"), 50), 0);
});

test("N361: a client that goes on after its last key proves no page", async (t) => {
  const { fill, list, misses } = sceneOf(t, { budgetBytes: 2_000_000 });
  fill("k", 600);
  fill("j", 600);
  for (let at = 0; at < 600; at += 300) {
    const from = at === 0 ? keyOf(0) : keyAfter(keyOf(at - 1));
    await list({ from, to: under("k").to }, 300);
  }
  await misses(under("j"), 600);
  assert.equal(await misses({ from: keyOf(0), to: keyOf(300) }, 300), 1);
});

test("N360: a large page is kept without a copy, and is cut when it changes", async (t) => {
  const { data, fill, list, misses } = sceneOf(t);
  fill("k", 1_000);
  const loads = t.mock.method(PACKED_ENTRIES, "run");
  const { encoded } = await list(under("k"), 1_000, { encoding: PACKED_ENTRIES });
  const uses = t.mock.method(PageTable.prototype, "use");
  await list(under("k"), 10);
  assert.equal(uses.mock.calls[0]?.result?.rows.bytes, loads.mock.calls[0]?.result?.bytes);
  assert.equal(encoded?.keys, 1_000);
  for (let at = 0; at < 1_000; at += 2)
    data.apply({ kind: "put", key: keyOf(at), value: Uint8Array.of(7) });
  assert.equal(await misses(under("k")), 0);
  assert.ok((uses.mock.calls.at(-1)?.result?.rows.ends.length as number) <= 128);
});

test("N221: the main thread formats few keys at once", async (t) => {
  const { data, list } = sceneOf(t);
  for (let at = 0; at < 3_000; at++)
    data.apply({ kind: "put", key: keyOf(at), value: Uint8Array.of(1) });
  const format = { module: "", name: "", run: (entries: readonly unknown[]) => entries.length };
  const formatted = async () =>
    (await list(under("k"), 3_000, { encoding: { format, argument: undefined } })).encoded?.page;
  const loaded = await formatted();
  await list(under("k"), 3_000);
  assert.deepEqual([loaded, await formatted()], [1_000, 1_000]);
});

test("N361: a range that needs more than half of the budget is in memory from its third pass on", async (t) => {
  const { fill, misses } = sceneOf(t, { budgetBytes: 2_000_000 });
  fill("k", 1_400);
  assert.equal(await misses(under("k")), 14);
  assert.ok((await misses(under("k"))) <= 14);
  assert.equal(await misses(under("k")), 0);
});

test("N361: a list of many small ranges joins their pages", async (t) => {
  const { fill, list, misses } = sceneOf(t);
  fill("j", 1);
  for (let at = 0; at < 2_000; at++) await list(under(`j/${10_000 + at}`), 10);
  await misses(under("j"));
  const visits = t.mock.method(PageTable.prototype, "around");
  assert.equal((await list(under("j"), 10)).entries.length, 1);
  assert.ok(visits.mock.callCount() < 10, `${visits.mock.callCount()} pages`);
});

test("N361: pages that have become empty are joined", async (t) => {
  const { data, fill, list, misses } = sceneOf(t, { keysMax: 1 });
  fill("k", 200);
  await misses(under("k"), 1_000);
  for (let at = 0; at < 199; at++) data.apply({ kind: "delete", key: keyOf(at) });
  await misses(under("k"));
  const visits = t.mock.method(PageTable.prototype, "around");
  assert.equal((await list(under("k"), 10)).entries.length, 1);
  assert.ok(visits.mock.callCount() < 10, `${visits.mock.callCount()} pages`);
});

test("N361: the budget also limits the number of pages", async (t) => {
  const { fill, list, misses } = sceneOf(t, { budgetBytes: 2_000_000 });
  fill("k", 3);
  await misses(under("k"));
  for (let at = 0; at < 500; at++) await list(under(`j/${at}`), 10);
  assert.deepEqual([await misses(under("j/0")), await misses(under("j/499"))], [0, 1]);
});

test("N361: few sizes are remembered of ranges with long bounds", () => {
  const sizes = new RangeSizes();
  const spanAt = (at: number) => ({ from: "a".repeat(4_000), to: `b${at}`.padEnd(4_000, "/") });
  for (let at = 0; at < 100; at++) sizes.note("form", spanAt(at), "b".padEnd(3_900, "/"), 9, 1e6);
  const admissions = [0, 99].map((at) => sizes.admission("form", spanAt(at), 1e6));
  assert.deepEqual(admissions, ["probation", "proven"]);
});

test("N360: a read follows few events, even if each revision has many", async (t) => {
  const { data, fill, list, misses } = sceneOf(t, { followEventsMax: 100 });
  fill("k", 3);
  await misses(under("k"));
  for (let round = 0; round < 40; round++) {
    const put = (_: unknown, at: number) =>
      ({ kind: "put", key: keyOf(at, "other"), value: Uint8Array.of(round) }) as const;
    data.apply({ kind: "batch", operations: Array.from({ length: 100 }, put) });
  }
  const notes = t.mock.method(PageTable.prototype, "note");
  assert.equal((await list(under("k"), 10)).entries.length, 3);
  assert.ok(notes.mock.callCount() <= 200, `${notes.mock.callCount()} events`);
});

test("N363: a count of a range that is in memory does not visit its pages", async (t) => {
  const { count, data, fill, misses, reads } = sceneOf(t, { keysMax: 8 });
  fill("k", 3_000);
  await misses(under("k"), 500);
  for (let at = 0; at < 3_000; at += 100)
    data.apply({ kind: "put", key: keyOf(at), value: Uint8Array.of(7) });
  await misses(under("k"), 500);
  await count(under("k"));
  const [visits, before] = [t.mock.method(Page.prototype, "count"), reads.scans];
  assert.equal(await count(under("k")), 3_000);
  assert.deepEqual([visits.mock.callCount(), reads.scans - before], [0, 0]);
});

test("N363: a count after a write scans only its edges, even with more segments than are kept", async (t) => {
  const { count, data, fill, pages, reads } = sceneOf(t, { segmentKeys: 2, budgetBytes: 400_000 });
  fill("k", 3_000);
  assert.equal(await count(under("k")), 3_000);
  assert.ok(pages.bytes <= 400_000 / 32, `${pages.bytes} bytes`);
  data.apply({ kind: "delete", key: keyOf(1_000) });
  const before = reads.rows;
  assert.equal(await count({ from: keyOf(7), to: keyOf(2_901) }), 2_893);
  assert.ok(reads.rows - before < 100, `${reads.rows - before} rows`);
});

test("N363: counts outlive the rows, also when the memory guard takes all of those", async (t) => {
  const { count, data, fill, misses, pages, reads } = sceneOf(t);
  fill("k", 2_000);
  await misses(under("k"));
  await count(under("k"));
  t.after(() => [setMemory(memorySizes()), setMemoryShare(1)]);
  // A 16th of this is less than one page.
  setMemory({ ...memorySizes(), pages: 100_000 });
  setMemoryShare(0);
  pages.shrink();
  assert.equal(await misses(under("k")), 20);
  data.apply({ kind: "delete", key: keyOf(1_000) });
  const before = reads.rows;
  assert.deepEqual([await count(under("k")), reads.rows], [1_999, before]);
  assert.equal(await count(under("k"), data.revision - 1), 2_000);
});

test("N363: a first count is kept and joined, although a writer is far ahead when it ends", async (t) => {
  const { count, data, fill, reads } = sceneOf(t, { segmentKeys: 10, followEventsMax: 8, budgetBytes: 100_000 });
  fill("k", 2_000);
  const counting = count(under("k"));
  for (let at = 0; at < 200; at++, await undefined)
    data.apply({ kind: "put", key: keyAfter(keyOf((at * 770) % 2_000)), value: Uint8Array.of(1) });
  assert.equal(await counting, 2_000);
  const before = reads.rows;
  assert.deepEqual([await count(under("k")), reads.rows], [2_200, before]);
});

test("N363: a crowd that counts one range scans it once", async (t) => {
  const { count, fill, reads } = sceneOf(t);
  fill("k", 2_000);
  const counts = await Promise.all(Array.from({ length: 10 }, () => count(under("k"))));
  assert.deepEqual([new Set(counts), reads.rows], [new Set([2_000]), 2_000]);
});

test("N363: a crowd shares a long scan too, which repeats only its first eight steps", async (t) => {
  const { count, fill, reads } = sceneOf(t, { segmentKeys: 10 });
  fill("k", 2_000);
  const counts = await Promise.all(Array.from({ length: 10 }, () => count(under("k"))));
  assert.deepEqual([new Set(counts), reads.rows], [new Set([2_000]), 2_080]);
});

test("N363: short counts of overlapping ranges scan their common keys once", async (t) => {
  const { count, fill, reads } = sceneOf(t);
  fill("k", 2_000);
  const firsts = [900, 600, 300, 0];
  const counts = firsts.map((first) => count({ ...under("k"), from: keyOf(first) }));
  assert.deepEqual([await Promise.all(counts), reads.rows], [[1_100, 1_400, 1_700, 2_000], 2_000]);
});

test("N363: a count that fails within the events leaves no half of them in later counts", async (t) => {
  const { count, data, fill } = sceneOf(t);
  fill("k", 1);
  assert.equal(await count(under("k")), 1);
  fill("k", 201);
  const scan = t.mock.method(data.state, "scan");
  scan.mock.mockImplementationOnce(() => assert.fail("the disk fails once"), 1);
  await assert.rejects(count(under("k")), /the disk fails once/);
  assert.equal(await count(under("k")), 201);
});

test("E41: a count that is made anew uses neither segments nor pages", async (t) => {
  const { count, data, fill, misses, reads } = sceneOf(t);
  fill("k", 100);
  await count(under("k"));
  await misses(under("k"));
  const before = reads.rows;
  assert.deepEqual([await count(under("k"), data.revision, true), reads.rows - before], [100, 100]);
});
