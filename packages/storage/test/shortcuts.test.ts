/** Compares counts, lists of the past and the index of events with the plain way, on real engines. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Steps } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import * as kv from "@caucus/kv";
import { EventIndex, isInside } from "@caucus/kv";
import { type EngineName, openStorage } from "@caucus/storage";
import * as fc from "fast-check";
import { ENGINES, settled, stateStoreAccess } from "./harness.ts";
import { inDirectory } from "./with-storage.ts";

const NOTHING = new Uint8Array(0);
const EVERYTHING = { from: NOTHING, to: undefined };

/** Most keys are UTF-8, which RocksDB counts by itself. */
const anyKey = fc
  .array(fc.constantFrom("a", "b", "c", "d", "\0", "\xc3\xa9", "\xff"), {
    minLength: 1,
    maxLength: 3,
  })
  .map((parts) => new Uint8Array(Buffer.from(parts.join(""), "latin1")));
const anyRange = fc.record({
  from: fc.option(anyKey, { nil: NOTHING, freq: 3 }),
  to: fc.option(anyKey, { nil: undefined, freq: 3 }),
});
const named = <Kind extends string>(kind: Kind) => fc.constant(kind);
const anyAction = fc.oneof(
  { weight: 12, arbitrary: fc.record({ kind: named("put"), keys: fc.array(anyKey) }) },
  { weight: 4, arbitrary: fc.record({ kind: named("delete"), keys: fc.array(anyKey) }) },
  { weight: 1, arbitrary: fc.record({ kind: named("clear"), range: anyRange }) },
  { weight: 1, arbitrary: fc.record({ kind: named("compact"), back: fc.nat(9) }) },
  { weight: 9, arbitrary: fc.record({ kind: named("count"), range: anyRange, back: fc.nat(12) }) },
  { weight: 12, arbitrary: fc.record({ kind: named("step"), times: fc.nat(12) }) },
  { weight: 4, arbitrary: fc.record({ kind: named("flush") }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom("snapshot", "snapshot", "restart") }) },
);

function apply(store: kv.StateStore, command: kv.Command): void {
  const pending = new kv.PendingState(store);
  kv.applyEnvelope(pending, kv.encodeEnvelope({ command, session: undefined, elapsedMs: 1 }));
  store.write(pending.changes());
}

function raise(store: kv.StateStore): void {
  const common = { level: kv.KNOWN_STATE_LEVEL, members: ["a"] };
  apply(store, { kind: "report-state-level", ...common });
  apply(store, { kind: "raise-state-level", ...common });
}

function putAll(store: kv.StateStore, keys: readonly Uint8Array[]): void {
  const operations = keys.map((key) => ({ kind: "put" as const, key, value: NOTHING }));
  apply(store, { kind: "batch", operations });
}

/** Every key that has existed since `revision`, read one by one. */
function plainList(store: kv.StateStore, range: kv.KeyRange, revision: number) {
  const current = kv.listRecords(store, { ...EVERYTHING, limit: 999 }).entries;
  const changed = kv.readEvents(store, { revision, part: 0 }, 999).flatMap(({ events }) => events);
  return [...new Map([...current, ...changed].map(({ key }) => [key.join(), key])).values()]
    .filter((key) => isInside(range, key))
    .sort(kv.compareBytes)
    .map((key) => ({ key, record: kv.getRecordAt(store, key, revision) }))
    .filter(({ record }) => record !== undefined);
}

function checkEvents(store: kv.StateStore, index: EventIndex, range: kv.KeyRange, last: number) {
  const isWanted = ({ events, revision }: kv.RevisionEvents) =>
    revision <= last && events.some(({ key }) => isInside(range, key));
  const oldest = kv.oldestRevision(kv.readCounters(store));
  for (const revision of [Math.ceil((oldest + last) / 2), oldest]) {
    const found = [];
    for (let from = { revision, part: 0 }; from.revision <= last; ) {
      const { next, places } = index.find(range, from, last, 2);
      found.push(...kv.readParts(store, places));
      from = next;
    }
    assert.deepEqual(found, kv.readEvents(store, { revision, part: 0 }, 999).filter(isWanted));
  }
}

/** Returns the number of keys that the range had at `revision`. */
function checkPast(store: kv.StateStore, index: EventIndex, range: kv.KeyRange, revision: number) {
  const expected = plainList(store, range, revision);
  assert.deepEqual(kv.listRecords(store, { ...range, limit: 999, revision }).entries, expected);
  checkEvents(store, index, { from: range.from, to: kv.keyAfter(range.from) }, revision);
  checkEvents(store, index, range, revision);
  return expected.length;
}

/** The keys from "b" up to "c" are known if the range has them all, and the others are scanned. */
function countOf(store: kv.StateStore, range: kv.KeyRange, revision: number, stepKeys: number) {
  const [from, to] = [Uint8Array.of(0x62), Uint8Array.of(0x63)];
  const knownRevision = kv.currentRevision(store);
  const query = { range, revision, stepKeys, knownRevision, growth: undefined };
  if (!isInside(range, from) || !isInside(range, to))
    return kv.countKeys(store, { ...query, gaps: [range], known: 0 });
  const known = plainList(store, { from, to }, knownRevision).length;
  const gaps = [
    { from: range.from, to: from },
    { from: to, to: range.to },
  ];
  return kv.countKeys(store, { ...query, gaps, known });
}

function indexOf(store: kv.StateStore, size: number) {
  return new EventIndex(store, { segmentEvents: 2 * size, narrowRows: 20, bytesMax: size ** 6 });
}

async function check(engine: EngineName, directory: string): Promise<void> {
  const open = () => openStorage({ directory, engine, label: 1 });
  let storage = await open();
  let access = stateStoreAccess(storage);
  let compared = 0;
  const install = async (records: readonly kv.StateRecord[]): Promise<void> => {
    const generation = access.store.beginInstall();
    await settled((done) => generation.put(records, done));
    await settled((done) => generation.seal(done));
    await access.flip(generation);
  };
  const actions = fc.array(anyAction, { minLength: 80, maxLength: 120 });
  const property = fc.property(fc.integer({ min: 1, max: 5 }), actions, async (size, all) => {
    await install([]);
    raise(access.store);
    let index = indexOf(access.store, size);
    const begun = new Set<{ steps: Steps<kv.Counted>; revision: number; found: number }>();
    const step = (times: number): void => {
      for (const count of begun) {
        if (kv.revisionProblem(access.store, count.revision) !== undefined) begun.delete(count);
        for (let left = times; left > 0 && begun.has(count); left--) {
          const { done, value } = count.steps.next();
          if (done !== true) continue;
          assert.equal(value.count, count.found);
          begun.delete(count);
          compared++;
        }
      }
    };
    for (const action of all) {
      const { store } = access;
      const now = kv.currentRevision(store);
      if (action.kind === "put") putAll(store, action.keys);
      else if (action.kind === "delete") {
        const operations = action.keys.map((key) => ({ kind: "delete" as const, key }));
        apply(store, { kind: "batch", operations });
      } else if (action.kind === "clear") apply(store, { kind: "delete-range", ...action.range });
      else if (action.kind === "compact") {
        apply(store, { kind: "compact", revision: Math.max(1, now - action.back) });
        apply(store, { kind: "sweep-history" });
      } else if (action.kind === "count") {
        const revision = now - Math.max(0, action.back - 4);
        if (kv.revisionProblem(store, revision) !== undefined) continue;
        const found = checkPast(store, index, action.range, revision);
        begun.add({ steps: countOf(store, action.range, revision, size), revision, found });
      } else if (action.kind === "step") step(action.times);
      else if (action.kind === "flush") await access.flush();
      else if (action.kind === "snapshot") await install(store.scan({ ...EVERYTHING, limit: 1e6 }));
      else {
        await access.flush();
        await storage.close();
        storage = await open();
        access = stateStoreAccess(storage);
        index = indexOf(access.store, size);
        begun.clear();
      }
    }
    step(Number.POSITIVE_INFINITY);
  });
  try {
    await fc.assert(property, { numRuns: 12 });
  } finally {
    await storage.close();
  }
  assert.ok(compared > 50, `${compared} counts were compared`);
}

for (const engine of ENGINES) {
  test(
    `K126 K137 K138: on ${engine}, shortcuts agree with the plain way, whatever happens meanwhile`,
    needs(engine),
    () => inDirectory((directory) => check(engine, directory)),
  );
}
