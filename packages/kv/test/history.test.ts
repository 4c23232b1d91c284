/** What can be read of the past, what a compaction leaves, and the limits that a history needs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { isSwept } from "../src/core/history/compaction.ts";
import { getRecordAt, readEvents, revisionProblem } from "../src/core/history/history.ts";
import { currentRevision, listRecords } from "../src/core/keys/query.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { readCounters } from "../src/core/state-meta.ts";
import { type Command, KEY_BYTES_MAX } from "../src/model/command.ts";
import type { CommandResult } from "../src/model/result.ts";
import { KNOWN_STATE_LEVEL } from "../src/model/state-level.ts";
import { anyHistory, checkHistory } from "../testing/history-property.ts";
import { harnessOf, MapStateStore } from "./map-state-store.ts";

const LEVEL = { level: 7, members: ["a"] };
const NOTHING = new Uint8Array(0);

function apply(state: PendingState, command: Command, elapsedMs = 1): CommandResult {
  const outcome = applyEnvelope(state, encodeEnvelope({ command, session: undefined, elapsedMs }));
  assert.ok(outcome.kind === "applied", outcome.kind);
  return outcome.result;
}

/** A new state at level 7. */
function newState(store: MapStateStore = new MapStateStore()): PendingState {
  const state = new PendingState(store);
  apply(state, { kind: "report-state-level", ...LEVEL });
  apply(state, { kind: "raise-state-level", ...LEVEL });
  return state;
}

function put(key: number, value: Uint8Array = NOTHING): Command {
  return { kind: "put", key: Uint8Array.of(key), value };
}

for (const { level, runs } of [
  { level: LEVEL.level, runs: 400 },
  { level: 8, runs: 200 },
  { level: KNOWN_STATE_LEVEL, runs: 200 },
]) {
  test(`K37 K38 K40 K51 K55 K61: at level ${level}, every readable revision is what the state was then, events included`, async () => {
    const counts = await checkHistory(harnessOf(new MapStateStore()), { level, runs });
    const { compactions, disposals = 0, expiries, revisions } = counts;
    assert.ok(compactions > runs / 10 && revisions > runs * 2.5, JSON.stringify(counts));
    assert.ok(level < 9 || disposals > 20, JSON.stringify(counts));
    assert.ok(level < 8 || expiries > 3, JSON.stringify(counts));
  });
}

test("K40: once swept, a compacted state holds what a state without the past would hold", async () => {
  await fc.assert(
    fc.property(anyHistory(LEVEL.level), (list) => {
      const state = newState();
      for (const { command } of list) apply(state, command);
      const revision = currentRevision(state);
      apply(state, { kind: "compact", revision });
      while (!isSwept(readCounters(state).history)) apply(state, { kind: "sweep-history" });
      const rows = state.scan({ from: NOTHING, to: undefined, limit: 10_000 });
      const kinds = rows.map(({ key }) => String.fromCharCode(key[0] as number));
      assert.ok(!kinds.includes("v"), "no replaced record is left");
      assert.ok(kinds.filter((kind) => kind === "e").length <= 1, "only the events of the oldest");
      const { bytes, revisions } = readCounters(state).history;
      const events = rows.filter(({ key }) => key[0] === 0x65);
      assert.deepEqual(
        [bytes, revisions],
        [events.reduce((sum, { value }) => sum + value.length, 0), events.length],
      );
    }),
  );
});

test("K42: a large value is stored once, and goes when nothing needs it", () => {
  const state = newState();
  const large = (byte: number): Uint8Array => new Uint8Array(2_000).fill(byte);
  const largeRows = (): number =>
    state.scan({ from: Uint8Array.of(0x62), to: Uint8Array.of(0x63), limit: 9 }).length;
  apply(state, put(1, large(1)));
  apply(state, put(1, large(2)));
  apply(state, put(1, NOTHING));
  assert.equal(largeRows(), 2);
  assert.deepEqual(getRecordAt(state, Uint8Array.of(1), 2)?.value, large(1));
  assert.deepEqual(getRecordAt(state, Uint8Array.of(1), 3)?.value, large(2));
  const twice = { kind: "batch", operations: [put(2, large(3)), put(2, NOTHING)] } as Command;
  apply(state, twice);
  assert.equal(largeRows(), 2, "one that the same command replaced is not kept");
  apply(state, { kind: "compact", revision: 5 });
  apply(state, { kind: "sweep-history" });
  assert.equal(largeRows(), 0);
});

test("K39: a state with data keeps its revisions, and its history begins where the level rises", () => {
  const state = new PendingState(new MapStateStore());
  apply(state, put(1));
  assert.deepEqual(apply(state, { kind: "open-session" }), {
    kind: "session",
    revision: 2,
    session: 2,
  });
  assert.deepEqual(revisionProblem(state, 1), { kind: "compacted", oldest: 2 });
  assert.equal(revisionProblem(state, 2), undefined);
  apply(state, { kind: "report-state-level", ...LEVEL });
  apply(state, { kind: "raise-state-level", ...LEVEL });
  assert.deepEqual(revisionProblem(state, 2), { kind: "compacted", oldest: 3 });
  assert.equal(getRecordAt(state, Uint8Array.of(1), 3)?.modRevision, 1);
  assert.deepEqual(apply(state, { kind: "open-session" }), {
    kind: "session",
    revision: 3,
    session: 3,
  });
  apply(state, put(1));
  assert.equal(getRecordAt(state, Uint8Array.of(1), 3)?.modRevision, 1);
  assert.equal(getRecordAt(state, Uint8Array.of(1), 4)?.modRevision, 4);
  const [first] = readEvents(state, { revision: 1, part: 0 }, 1);
  const [event] = first?.events ?? [];
  assert.deepEqual([event?.kind, event?.previousRevision], ["put", 1]);
});

test("K7: below level 11, a delete-range of 100,000 keys is one revision, and one more is refused", () => {
  const store = new MapStateStore();
  const state = newState(store);
  const key = (place: number): Uint8Array => Uint8Array.of(place >> 16, place >> 8, place);
  for (let place = 0; place < 100_000; place += 1_000) {
    const operations = Array.from({ length: 1_000 }, (_, next) => ({
      kind: "put" as const,
      key: key(place + next),
      value: NOTHING,
    }));
    apply(state, { kind: "batch", operations });
  }
  const all: Command = { kind: "delete-range", from: NOTHING, to: undefined };
  const revision = currentRevision(state);
  apply(state, put(9));
  const refused = apply(state, all);
  assert.ok(refused.kind === "refused" && /more than 100000 keys/.test(refused.message));
  apply(state, { kind: "delete", key: Uint8Array.of(9) });
  const deleted = apply(state, all);
  assert.ok(deleted.kind === "done" && deleted.count === 100_000);
  assert.equal(deleted.revision, revision + 3);
  const parts = readEvents(state, { revision: revision + 3, part: 0 }, 1_000);
  assert.equal(parts.length, 100, "its events come in parts");
  assert.equal(listRecords(state, { from: NOTHING, to: undefined, limit: 1 }).entries.length, 0);
  const before = { from: NOTHING, to: undefined, limit: 5, revision: revision + 2 };
  assert.equal(listRecords(state, before).entries.length, 5);
});

test("K43: a key fits into every form in which the state stores it", () => {
  const state = newState();
  const result = (key: Uint8Array): string =>
    apply(state, { kind: "put", key, value: NOTHING }).kind;
  assert.equal(result(new Uint8Array(KEY_BYTES_MAX).fill(1)), "done");
  assert.equal(result(new Uint8Array(KEY_BYTES_MAX / 2)), "done");
  assert.equal(result(new Uint8Array(KEY_BYTES_MAX + 1).fill(1)), "refused");
  assert.equal(result(new Uint8Array(KEY_BYTES_MAX / 2 + 1)), "refused");
  apply(state, { kind: "delete-range", from: NOTHING, to: undefined });
  const rows = state.scan({ from: NOTHING, to: undefined, limit: 100 });
  assert.ok(Math.max(...rows.map(({ key }) => key.length)) <= 4_000);
});

test("K43: a longer key of an older cluster can still be read and deleted", () => {
  const state = new PendingState(new MapStateStore());
  const key = new Uint8Array(4_096);
  apply(state, { kind: "put", key, value: NOTHING });
  apply(state, { kind: "report-state-level", ...LEVEL });
  apply(state, { kind: "raise-state-level", ...LEVEL });
  assert.equal(apply(state, { kind: "put", key, value: NOTHING }).kind, "refused");
  assert.equal(apply(state, { kind: "delete", key }).kind, "done");
  assert.ok(getRecordAt(state, key, 2) !== undefined);
  assert.equal(getRecordAt(state, key, 3), undefined);
});
