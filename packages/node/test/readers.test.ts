/** What reader threads answer while the state changes, against plain reads of the main thread. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createSeededRng, nextInteger } from "@caucus/base";
import { eventually, needs } from "@caucus/base/testing";
import { HistoryHash, type KeyRange, readAppliedPosition, THRESHOLDS } from "@caucus/kv";
import { type OpenedStorage, openStorage } from "@caucus/storage";
import { ClusterBuilder } from "../src/backup/cluster-builder.ts";
import { KeyPages } from "../src/pages/key-pages.ts";
import { openBackupSource } from "../src/readers/backup-pages.ts";
import { HASH_HISTORY } from "../src/readers/hash-history.ts";
import { readPage } from "../src/readers/list-pages.ts";
import { GUARD, readList } from "../src/replica/state-reads.ts";
import { LongReads } from "../src/requests/long-reads.ts";
import { Readers } from "../src/runtime/readers.ts";
import { MemoryKeyValues } from "../testing/index.ts";
import { testContext } from "./test-context.ts";

const KEYS = 600;
const { segmentKeys } = THRESHOLDS;
const keyOf = (at: number) => new TextEncoder().encode(`k/${1_000 + at}`);
const check = () => {};
const EVERYTHING = { from: new Uint8Array(0), to: undefined };

async function sceneOf(t: TestContext, storage: OpenedStorage, seed: number) {
  const rng = createSeededRng(seed);
  const below = (end: number) => nextInteger(rng, end);
  const state = storage.stateStore;
  const data = new MemoryKeyValues(state);
  const base = testContext({
    clock: { monotonicMs: () => performance.now(), wallMs: Date.now },
  });
  const { slices } = base;
  const readers = new Readers(slices, storage.readers);
  const moves = t.mock.method(readers, "onThread").mock;
  await storage.readers?.start();
  const range = () => {
    const from = below(KEYS / 2);
    return { from: keyOf(from), to: below(4) === 0 ? undefined : keyOf(from + 1 + below(KEYS)) };
  };
  const put = (count = 1 + below(100)) => {
    const first = below(KEYS);
    const operations = Array.from({ length: count }, (_, at) => ({
      kind: "put" as const,
      key: keyOf((first + 7 * at) % KEYS),
      value: new Uint8Array([0, 50, 1_024, 1_025][below(4)] as number).fill(below(256)),
    }));
    data.apply({ kind: "batch", operations });
  };
  const change = () => (below(20) === 0 ? data.apply({ kind: "delete-range", ...range() }) : put());
  const moved = async () =>
    (await Promise.all(moves.calls.map(({ result }) => result))).filter(Boolean).length;
  const pages = new KeyPages(state, () => data);
  const longReads = new LongReads({ ...base, pages, readers, state, require: () => data });
  const count = async (keys: KeyRange, revision: number) =>
    await longReads.count(keys, revision, { context: { check }, guard: GUARD } as never);
  // So small that a count proves long, and moves to a thread.
  THRESHOLDS.segmentKeys = 4;
  t.after(() => Object.assign(THRESHOLDS, { segmentKeys }));
  return { below, change, count, data, moved, pages, put, range, readers, slices, state, storage };
}

type Scene = Awaited<ReturnType<typeof sceneOf>>;

/** Begins a list, a count and a hash. The hash may be left to the main thread. */
async function compareReads(scene: Scene): Promise<void> {
  const { below, data, readers, state } = scene;
  const { oldestRevision: oldest } = data.historyStatus;
  const past = below(2) === 0 ? undefined : oldest + below(data.revision - oldest + 1);
  const [range, limit, revision] = [scene.range(), 1 + below(KEYS), past ?? data.revision];
  const options = { revision: past, keysOnly: below(4) === 0 };
  const listed = readList(state, range, limit, options);
  const counted = readList(state, range, KEYS, options).entries.length;
  const span = { oldest: revision, latest: revision };
  const hashing = new HistoryHash(state, span);
  let hashed = hashing.step();
  while (hashed.kind === "unfinished") hashed = hashing.step();
  const scope = { state, revision, check };
  const [page, count, hash] = await Promise.all([
    Promise.resolve(readPage(scene, range, limit, options, { check, guard: GUARD })).catch(
      (error) => error,
    ),
    scene.count(range, revision).catch((error) => error),
    readers.onThread([HASH_HISTORY], span, scope),
  ]);
  if (page.code === "compacted")
    assert.ok(past !== undefined && past < data.historyStatus.oldestRevision);
  else if (past !== undefined || page.revision === revision)
    assert.deepEqual(page.entries, listed.entries);
  else assert.ok(page.revision > revision);
  if (count.code === "compacted") assert.ok(revision < data.historyStatus.oldestRevision);
  else assert.equal(count, counted);
  if (hash !== undefined) assert.deepEqual({ kind: "done", hash: hash.result }, hashed);
}

/** Replaces the state by a copy of itself, as a snapshot of the leader does. */
async function install({ state, storage }: Scene): Promise<void> {
  const builder = new ClusterBuilder(storage);
  await builder.put(state.scan({ ...EVERYTHING, limit: 1e6 }));
  await builder.install(readAppliedPosition(state));
}

for (const engine of ["rocksdb", "lmdb"] as const) {
  const withScenes = async (
    t: TestContext,
    seeds: number[],
    body: (scene: Scene) => Promise<void>,
  ) => {
    const directory = mkdtempSync(join(tmpdir(), "caucus-readers-"));
    t.after(() => rmSync(directory, { recursive: true }));
    for (const seed of seeds) {
      const storage = await openStorage({ directory, engine, label: 1 });
      await sceneOf(t, storage, seed)
        .then(body)
        .finally(() => storage.close());
    }
  };

  test(
    `N220, N221: on ${engine}, readers answer as the main thread does, through writes, compactions, installs and a restart`,
    needs(engine),
    (t) =>
      withScenes(t, [1, 2], async (scene) => {
        const { below, data } = scene;
        scene.put(KEYS / 2);
        for (let round = 1; round <= 40; round++) {
          const disturb = async () => {
            for (let left = 3; left > 0; left--, await nextTurn()) void scene.change();
            if (round % 15 === 0) await install(scene);
            if (below(6) > 0) return;
            data.apply({ kind: "compact", revision: data.revision - below(2) });
            data.apply({ kind: "sweep-history" });
          };
          await Promise.all([compareReads(scene), disturb()]);
        }
        assert.ok((await scene.moved()) > 30);
      }),
  );
}

test("a backup starts a reader thread only for a large state", needs("rocksdb"), async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "caucus-readers-"));
  const storage = await openStorage({ directory, label: 1, engine: "rocksdb" });
  t.after(() => storage.close().finally(() => rmSync(directory, { recursive: true })));
  const data = new MemoryKeyValues(storage.stateStore);
  const base = testContext({ state: storage.stateStore });
  const context = { ...base, readers: new Readers(base.slices, storage.readers) };
  const backUp = async (keys: number) => {
    for (let at = 0; at < keys; at++)
      data.apply({ kind: "put", key: keyOf(at), value: new Uint8Array(10_000) });
    await eventually("the database has all", () => storage.readers?.catchUp() ?? false);
    const source = await openBackupSource(context);
    let found = 0;
    for (let page = await source.next(); page?.isLast !== true; page = await source.next())
      found += page?.keys ?? 0;
    source.close();
    return [found, storage.readers?.size];
  };
  assert.deepEqual(await backUp(30), [30, 0]);
  assert.deepEqual(await backUp(KEYS), [KEYS, 1]);
});

test(
  "N221: until a reader thread runs, pages are short, and only much reading starts one",
  needs("rocksdb"),
  async (t) => {
    const directory = mkdtempSync(join(tmpdir(), "caucus-readers-"));
    const storage = await openStorage({ directory, label: 1, engine: "rocksdb" });
    t.after(() => storage.close().finally(() => rmSync(directory, { recursive: true })));
    const [state, threads] = [storage.stateStore, storage.readers ?? assert.fail()];
    const data = new MemoryKeyValues(state);
    const { slices } = testContext({ state });
    const pages = new KeyPages(state, () => data);
    const context = { pages, readers: new Readers(slices, threads), slices, state };
    const starts = t.mock.method(threads, "start", async () => false).mock;
    for (let at = 0; at <= KEYS; at++)
      data.apply({
        kind: "put",
        key: keyOf(at),
        value: new Uint8Array(at < KEYS ? 10_000 : 500_000),
      });
    const list = async (from: number, to: number, bytesMax = 2_000_000) => {
      const options = { pageSize: "large", isStrict: true, bytesMax } as const;
      const range = { from: keyOf(from), to: keyOf(to) };
      return (await readPage(context, range, 10_000, options, { check, guard: GUARD })).entries
        .length;
    };
    const names = { keysOnly: true, pageSize: "large" } as const;
    for (let left = 100; left > 0; left--) {
      pages.clear();
      await readPage(context, EVERYTHING, 200, names, { check, guard: GUARD });
    }
    assert.deepEqual([await list(0, 3), await list(3, 6), starts.callCount()], [3, 3, 0]);
    for (const from of [100, 200, 300, 400]) assert.equal(await list(from, from + 100), 26);
    assert.equal(starts.callCount(), 1);
    assert.deepEqual([await list(KEYS, KEYS + 1, 400_000), await list(KEYS, KEYS + 1)], [0, 1]);
  },
);
