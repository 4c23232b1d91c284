/** Deletions in slices, against a second state that deletes at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, finishSteps, latin1 } from "@caucus/base";
import * as fc from "fast-check";
import {
  applyEnvelope,
  type Command,
  type CommandResult,
  completeRevision,
  countKeys,
  DeletionInTheWay,
  decodeCommand,
  deletionIn,
  encodeSliced,
  GuardedReader,
  HistoryHash,
  type KeyRange,
  KNOWN_STATE_LEVEL,
  listRecords,
  openDeletion,
  readEvents,
  readTransaction,
  resultOfDeletion,
  type StateReader,
  stateBefore,
  type Txn,
  wrapCommand,
} from "../src/index.ts";
import { recordKind } from "../src/model/key-layout.ts";
import { record } from "../testing/arbitraries.ts";
import { put, SecuredState } from "./secured-state.ts";
import {
  ALL,
  causeOf,
  contentOf,
  deletion,
  type Sending,
  SlicingState,
  under,
} from "./slicing-state.ts";

const txn = (...success: Txn["success"]): Txn => ({
  kind: "transact",
  conditions: [],
  success,
  failure: [],
});
const leased = (key: string, lease: bigint, ttlMs?: number): Command => ({
  ...put(key),
  kind: "leased-put",
  lease,
  ttlMs,
  conditions: [],
});
const fourKeys = () => new SlicingState(["a/1", "a/2", "a/3", "a/4", "b"]);

const KEYS = ["a/1", "a/2", "a/3", "a/x", "a/y", "b/1", "b/2", "b/3", "b/x", "c"];
const anyName = fc.constantFrom(...KEYS);
const anyLease = fc.constantFrom(1n, 2n, 3n, 2n ** 40n + 4n, 2n ** 40n + 5n);
const anyLock = fc.constantFrom("a", "b").map(encodeUtf8);
const anyRange = fc.oneof(
  fc.constantFrom("", "a/", "b/").map(under),
  record({ from: anyName.map(encodeUtf8), to: anyName.map(encodeUtf8) }),
);
const anyDelete = anyRange.map(
  (keys) => ({ kind: "delete", keys, returnPrevious: false }) as const,
);
const countOf = (keys: KeyRange) =>
  ({ kind: "get", keys, returns: "count", limit: 0, revision: undefined }) as const;
const anyPlain: fc.Arbitrary<Command> = fc.oneof(
  { weight: 3, arbitrary: anyName.map((key) => put(key, key === "a/x" ? "x".repeat(2_000) : key)) },
  { weight: 2, arbitrary: fc.tuple(anyName, anyLease).map(([key, lease]) => leased(key, lease)) },
  anyName.map((key) => leased(key, 0n, 5_000)),
  anyRange.map((range) => ({ kind: "delete-range", ...range }) as const),
  anyDelete.map((each) => txn(each)),
  fc.tuple(anyDelete, anyName).map(([each, key]): Command => {
    const keys = { key: encodeUtf8(key) };
    const exists = { keys, field: "version", comparison: "greater", operand: 0 } as const;
    return { kind: "transact", conditions: [exists], success: [], failure: [each] };
  }),
  fc.tuple(anyRange, anyDelete).map(([range, each]) => txn(countOf(range), each)),
  fc.constantFrom("a/", "b/").map((prefix): Command => {
    const tree = { ...put(prefix, ""), verb: "delete-tree", flags: 0n, index: 0 } as const;
    return { kind: "consul-txn", operations: [{ ...tree, session: "" }] };
  }),
);
const anyStep: fc.Arbitrary<Command | number> = fc.oneof(
  { weight: 10, arbitrary: anyPlain },
  { weight: 2, arbitrary: fc.integer({ min: 1, max: 2 }) },
  anyLease.map((lease) => ({ kind: "grant-lease", lease, ttlMs: 5_000 }) as const),
  anyLease.map((lease) => ({ kind: "end-lease", lease, expiredGrant: undefined }) as const),
  anyLease.map((lease): Command => {
    const leases = [4, 5].map((grant) => ({ lease, grant, remainingMs: 5_000 }));
    return { kind: "checkpoint-leases", leases };
  }),
  {
    weight: 3,
    arbitrary: fc.tuple(anyLock, anyLease, fc.boolean()).map(([lock, lease, mayWait]) => {
      return { kind: "acquire-lock", lock, lease, mayWait, value: lock } as const;
    }),
  },
  {
    weight: 2,
    arbitrary: record({
      kind: fc.constant("fenced" as const),
      lock: anyLock,
      token: fc.integer({ min: 2, max: 12 }),
      command: anyPlain,
    }),
  },
  record({ kind: fc.constant("compact" as const), revision: fc.integer({ min: 1, max: 25 }) }),
  fc.tuple(fc.constantFrom("", "a/"), fc.nat(6)).map(([prefix, keysMax]) => {
    return { kind: "set-quota", prefix: encodeUtf8(prefix), keysMax, bytesMax: 0 } as const;
  }),
);

function countAt(state: StateReader, range: KeyRange, revision: number): number {
  const unknown = { gaps: [range], known: 0, knownRevision: revision, growth: 0 };
  return finishSteps(countKeys(state, { range, revision, stepKeys: 2, ...unknown })).count;
}

const keysAt = (state: StateReader, range: KeyRange, revision?: number) =>
  listRecords(state, { ...range, limit: 100, revision }).entries.map(({ key, record }) => [
    latin1(key),
    record.modRevision,
    latin1(record.value),
  ]);

test("K190, K191: slices give the answers, the reads and at last the state of a deletion at once", async () => {
  const seen = { begun: 0, touches: 0, between: 0 };
  const steps = fc.array(fc.tuple(anyStep, anyRange), { minLength: 30, maxLength: 70 });
  const property = fc.property(steps, (all) => {
    const [sliced, model] = [new SlicingState(), new SecuredState(KNOWN_STATE_LEVEL)];
    const results = new Map<number, CommandResult>();
    const start = [1n, 2n, 3n].map(
      (lease): Command => ({ kind: "grant-lease", lease, ttlMs: 5_000 }),
    );
    for (const [step, range] of [...start.map((each) => [each, ALL] as const), ...all]) {
      const wasOpen = openDeletion(sliced.state) !== undefined;
      if (typeof step === "number") sliced.slice(step);
      else {
        const result = sliced.send(step);
        const cause = causeOf(result);
        if (cause === "touches") seen.touches += Number(wasOpen || assert.fail("none is open"));
        else if (cause === "begun") {
          results.set(sliced.state.counters.revision, model.apply(undefined, step));
          seen.begun++;
        } else {
          assert.deepEqual(result, model.apply(undefined, step));
          seen.between += Number(wasOpen);
        }
      }
      const [now, complete] = [model.state.counters.revision, completeRevision(sliced.state)];
      const before = keysAt(model.state, range, complete);
      assert.deepEqual(keysAt(stateBefore(sliced.state), range), before);
      assert.equal(countAt(sliced.state, range, complete), before.length);
      const read = () => readTransaction(new GuardedReader(sliced.state), txn(countOf(range)));
      if (deletionIn(sliced.state, range)) assert.throws(read, DeletionInTheWay);
      else {
        assert.deepEqual(read(), readTransaction(model.state, txn(countOf(range))));
        assert.equal(countAt(sliced.state, range, now), keysAt(model.state, range).length);
      }
    }
    sliced.finish();
    assert.deepEqual(contentOf(sliced), contentOf(model));
    for (const [revision, result] of results)
      assert.deepEqual(resultOfDeletion(sliced.state, revision), result);
  });
  await fc.assert(property, { numRuns: 100 });
  assert.ok(Math.min(...Object.values(seen)) > 30, JSON.stringify(seen));
});

test("K190: only an entry that allows it is sliced, and only from state level 14 on", () => {
  const unmarked = fourKeys();
  assert.equal(unmarked.apply(undefined, deletion("a/")).kind, "done");
  const data = encodeSliced(deletion("a/"), undefined, { keysMax: 2, countedBytes: undefined });
  const outcome = applyEnvelope(new SecuredState(13).state, wrapCommand(data, {}));
  assert.equal(outcome.kind === "applied" && causeOf(outcome.result), "state-level");
  for (const keysMax of [0, 10_001]) {
    const bad = encodeSliced(deletion("a/"), undefined, { keysMax, countedBytes: undefined });
    assert.throws(() => decodeCommand(bad), /keysMax must be an integer from 1 to 10000/);
  }
});

test("K190: slices have the time of the beginning, and a sweep leaves no trace of them", () => {
  const sliced = fourKeys();
  sliced.send(deletion("a/"), { elapsedMs: 100 });
  const { revision } = sliced.state.counters;
  sliced.slice(10, { elapsedMs: 900 });
  const parts = readEvents(sliced.state, { revision, part: 0 }, 1 + 1);
  assert.deepEqual(
    parts.map(({ elapsedMs, events }) => `${elapsedMs} ${events.length}`),
    ["100 0", "100 4"],
  );
  sliced.send(put("b"));
  sliced.send({ kind: "compact", revision: revision + 1 });
  sliced.send({ kind: "sweep-history" });
  const left = sliced.state
    .changes()
    .filter(({ key, value }) => value && recordKind(key) === "events");
  assert.equal(sliced.state.counters.history.revisions, 1);
  assert.deepEqual(
    [sliced.state.counters.history.bytes],
    left.map(({ value }) => value?.length),
  );
});

test("K191: a command waits only for the keys that it touches, and a deleted holder is refused at once", () => {
  const sliced = fourKeys();
  for (const [lease, lock] of [
    [1n, "a/z"],
    [2n, "a"],
  ] as const) {
    sliced.send({ kind: "grant-lease", lease, ttlMs: 5_000 });
    sliced.send({
      kind: "acquire-lock",
      lock: encodeUtf8(lock),
      lease,
      value: ALL.from,
      mayWait: true,
    });
  }
  const token = sliced.state.counters.revision;
  const fenced = (lock: string, token: number) =>
    causeOf(sliced.send({ kind: "fenced", lock: encodeUtf8(lock), token, command: put("b") }));
  assert.equal(causeOf(sliced.send(deletion("a/"))), "begun");
  assert.equal(fenced("a", token), "lock-lost");
  sliced.slice(3);
  const causes = ["a/2", "a/4", "a/missing", "b"].map((key) => causeOf(sliced.send(put(key))));
  assert.deepEqual(causes, ["ok", "touches", "touches", "ok"]);
  assert.equal(fenced("a/z", token - 1), "lock-lost");
  assert.equal(causeOf(sliced.send(leased("c", 1n))), "ok");
});

test("K192: a session forgets a deferral, and gives each retry of the deletion its exact count", () => {
  const sliced = fourKeys();
  sliced.send({ kind: "open-session" });
  const as = (sequence: number): Sending => ({
    session: { session: 1, sequence, lowestUnanswered: 1 },
  });
  const begun = sliced.send(deletion("a/"), as(1));
  const { revision } = sliced.state.counters;
  assert.deepEqual(sliced.send(deletion("a/"), { ...as(1), countedBytes: 5 }), begun);
  assert.equal(causeOf(sliced.send(put("a/4"), as(2))), "touches");
  sliced.finish();
  assert.equal(causeOf(sliced.send(put("a/4"), as(2))), "ok");
  const result = { kind: "done", revision, count: 4, previous: undefined };
  assert.deepEqual(sliced.send(deletion("a/"), as(1)), result);
  assert.equal(keysAt(sliced.state, under("a/")).length, 1);
});

test("K193: neither a compaction nor a hash reaches an open deletion", () => {
  const sliced = fourKeys();
  sliced.send(deletion("a/"));
  const { revision } = sliced.state.counters;
  const compact = (to: number) => causeOf(sliced.send({ kind: "compact", revision: to }));
  const hash = () => new HistoryHash(sliced.state, { oldest: revision, latest: revision }).step();
  assert.deepEqual([compact(revision), compact(revision - 1)], ["touches", "ok"]);
  assert.equal(hash().kind, "unreadable");
  sliced.slice(10, { copyingBytesMax: 0, compactingBytesMax: 0 });
  assert.equal(sliced.state.counters.history.compactedRevision, revision - 1);
  assert.deepEqual([hash().kind, compact(revision)], ["unfinished", "ok"]);
});

test("K194: a put waits for the quota that the deletion frees, and another quota refuses at once", () => {
  const sliced = new SlicingState(["a/1", "a/2", "a/3", "b"]);
  for (const [prefix, keysMax] of [
    ["a", 3],
    ["b", 1],
  ] as const)
    sliced.send({ kind: "set-quota", prefix: encodeUtf8(prefix), keysMax, bytesMax: 0 });
  sliced.send(deletion("a/"));
  const causes = () => ["ab", "bb"].map((key) => causeOf(sliced.send(put(key))));
  assert.deepEqual(causes(), ["touches", "quota"]);
  sliced.finish();
  assert.deepEqual(causes(), ["ok", "quota"]);
});

test("K195: under a limit of disk space, a large range is counted first, and sliced only if it fits twice", () => {
  const limit = { copyingBytesMax: 10_000 };
  const causes = [undefined, 5_000, 5_001].map((countedBytes) =>
    causeOf(fourKeys().send(deletion("a/"), { ...limit, ...(countedBytes && { countedBytes }) })),
  );
  assert.deepEqual(causes, ["uncounted", "begun", "ok"]);
  assert.equal(causeOf(fourKeys().send(deletion("b"), limit)), "ok");
});

test("K195: deletions that follow each other under one stamp share its space", () => {
  const sliced = new SlicingState(["a/1", "a/2", "a/3", "b/1", "b/2", "b/3"]);
  const counted = { copyingBytesMax: 10_000, countedBytes: 4_000 };
  assert.equal(causeOf(sliced.send(deletion("a/"), counted)), "begun");
  sliced.finish();
  assert.equal(causeOf(sliced.send(deletion("b/"), counted)), "ok");
});

test("K62: from state level 14, a deletion is refused as soon as its previous values are too large", () => {
  const [early, late] = [14, 13].map((level) => {
    const secured = new SecuredState(level);
    for (let key = 0; key < 400; key++) secured.apply(undefined, put(`${key}`, "x".repeat(50_000)));
    const before = secured.state.workBytes;
    const command = txn({ kind: "delete", keys: ALL, returnPrevious: true });
    assert.match(secured.outcome(undefined, command), /the result must have at most/);
    return secured.state.workBytes - before;
  }) as [number, number];
  assert.ok(early < late, `${early} and ${late} bytes were read`);
});

test("K191: a user's proclamation waits for the deleted claim before it, and is judged afterwards", () => {
  const sliced = fourKeys();
  const [owner, other] = [sliced.token("owner", ["writer"]), sliced.token("other", ["writer"])];
  const [lock, value] = [encodeUtf8("a"), ALL.from];
  for (const lease of [1n, 0x70n]) {
    sliced.apply(owner, { kind: "grant-lease", lease, ttlMs: 5_000 });
    sliced.apply(owner, { kind: "acquire-lock", lock, lease, value, mayWait: true });
  }
  const proclaim = {
    kind: "proclaim",
    lock,
    token: sliced.state.counters.revision,
    value,
  } as const;
  const causes = () => [other, owner].map((user) => causeOf(sliced.apply(user, proclaim)));
  sliced.send({ kind: "delete-range", from: encodeUtf8("a/"), to: encodeUtf8("a/5") });
  assert.deepEqual(causes(), ["touches", "touches"]);
  sliced.finish();
  assert.deepEqual(causes(), ["permission-denied", "ok"]);
});
