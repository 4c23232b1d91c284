/** Reads that know nothing of deletions, on the real path of reads beside an open one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { CaucusError, encodeUtf8 } from "@caucus/base";
import {
  claimKey,
  getRecord,
  listLeases,
  listLocks,
  listRecords,
  readEvents,
  readInSteps,
  readLease,
  readLock,
  type StateReader,
} from "@caucus/kv";
import { contextOf } from "../src/api/request-context.ts";
import { KeyPages } from "../src/pages/key-pages.ts";
import { DeletionWaits } from "../src/requests/deletion-waits.ts";
import { LongReads } from "../src/requests/long-reads.ts";
import { type Read, read } from "../src/requests/read-path.ts";
import { Deadlines } from "../src/runtime/deadlines.ts";
import { Readers } from "../src/runtime/readers.ts";
import { putOf, sceneOf, slice, under } from "./sliced-scene.ts";

const LOCK = encodeUtf8("k/z");
const value = encodeUtf8("v");

function begin(others = 0) {
  const scene = sceneOf(4, {}, (apply) => {
    apply({ kind: "grant-lease", lease: 1n, ttlMs: 5_000 });
    apply({ kind: "acquire-lock", lock: LOCK, lease: 1n, value, mayWait: false });
    for (let at = 0; at < others; at++) apply({ ...putOf(`o/${at}`), value: new Uint8Array(400) });
  });
  const slices = {
    // As in a node, the error of a later turn comes back wrapped.
    call: <Result>(_of: string, work: () => Result) =>
      setImmediate()
        .then(work)
        .catch((thrown) => Promise.reject(CaucusError.from(thrown))),
    owe() {},
    callFor: async <Result>(_owner: unknown, _of: string, work: () => Result) => work(),
    runFor: (_owner: unknown, _of: string, work: () => void) => work(),
  };
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  const base = {
    clock,
    signal: new AbortController().signal,
    slices,
    state: scene.state,
    deadlines: new Deadlines(0),
    require: () => scene,
  };
  const deletionWaits = new DeletionWaits(base);
  const parts = {
    ...base,
    deletionWaits,
    barrier: {
      pass: (_options: unknown, _trace: unknown, _ms: number, done: () => void) => done(),
    },
    knowsLeader: () => true,
  };
  /** Resolves with the answer, and whether it came only after the last slice. */
  async function ask<Result>(query: Read<Result>["query"]) {
    let isOpen = true;
    const answer = read(parts, undefined, {}, { required: [], workClass: "long", query });
    const noted = answer.then((result) => ({ hasWaited: !isOpen, result }));
    for (let turns = 0; turns < 20; turns++) await setImmediate();
    isOpen = false;
    scene.apply(slice(10));
    deletionWaits.changed();
    return noted;
  }
  return {
    ...scene,
    ask,
    parts,
    longReads: new LongReads({
      ...base,
      pages: new KeyPages(base.state, () => scene),
      readers: new Readers(slices),
    }),
  };
}

const countIn = (prefix: string, revision?: number) => (state: StateReader) =>
  listRecords(state, { ...under(prefix), limit: 10, revision }).entries.length;

for (const [name, query, hasWaited, result] of [
  ["a key", (state) => getRecord(state, claimKey(LOCK, 1n)), true, undefined],
  ["a range", countIn("k/"), true, 0],
  ["a lease", (state) => readLease(state, 1n)?.keys, true, 0],
  ["all leases", (state) => listLeases(state, 0n, 9)[0]?.keys, true, 0],
  ["a lock", (state) => readLock(state, LOCK).holder, true, undefined],
  ["all locks", (state) => listLocks(state, new Uint8Array(0), 9).locks.length, true, 0],
  [
    "the events",
    (state) =>
      readEvents(state, { revision: 4, part: 0 }, 9).flatMap(({ events }) => events).length,
    true,
    6,
  ],
  ["other keys", countIn("other"), false, 1],
  ["the past", countIn("k/", 3), false, 5],
] satisfies [string, (state: StateReader) => unknown, boolean, unknown][]) {
  test(`N350: a read of ${name} ${hasWaited ? "waits" : "does not wait"}, without asking for deletions`, async () => {
    assert.deepEqual(await begin().ask<unknown>(query), { hasWaited, result });
  });
}

test("N350: a long transaction that meets the deletion in a later turn waits too", async () => {
  const { ask, longReads } = begin(3_000);
  const get = (prefix: string) =>
    ({
      kind: "get",
      keys: under(prefix),
      returns: "records",
      limit: 0,
      revision: undefined,
    }) as const;
  const txn = {
    kind: "transact",
    conditions: [],
    success: [get("o/"), get("k/")],
    failure: [],
  } as const;
  const { hasWaited, result } = await ask((_state, scope) =>
    longReads.read((reader) => readInSteps(reader, txn), scope),
  );
  assert.ok(hasWaited && result.kind === "transact");
  assert.deepEqual(
    result.results.map((each) => each.kind === "get" && each.count),
    [3_000, 0],
  );
});

test("N350: any number of reads with large answers wait, and hold no memory meanwhile", async () => {
  const { ask, parts } = begin();
  const query: Read<unknown>["query"] = (state, { reserve }) => {
    reserve(4 * 2 ** 20);
    return getRecord(state, claimKey(LOCK, 1n));
  };
  const large = { required: [], workClass: "long", query } as const;
  const held = new Set<number>();
  const answers = Array.from({ length: 50 }, (_, at) => {
    const memory = { hold: () => void held.add(at), giveBack: () => void held.delete(at) };
    return read(parts, undefined, { context: Object.assign(contextOf({}), memory) }, large);
  });
  await setImmediate();
  assert.equal(held.size, 0);
  await ask(query);
  assert.deepEqual([await Promise.all(answers), held.size], [Array(50).fill(undefined), 50]);
});
