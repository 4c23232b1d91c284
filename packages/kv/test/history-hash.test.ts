import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { isSwept } from "../src/core/history/compaction.ts";
import { revisionProblem } from "../src/core/history/history.ts";
import { HistoryHash, type RevisionSpan } from "../src/core/history/history-hash.ts";
import { currentRevision } from "../src/core/keys/query.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { readCounters } from "../src/core/state-meta.ts";
import type { Command } from "../src/model/command.ts";
import type { StateReader } from "../src/model/state-store.ts";
import { anyCommand } from "../testing/arbitraries.ts";
import { MapStateStore } from "./map-state-store.ts";

const LEVEL = { level: 3, members: ["a"] };

function apply(state: PendingState, command: Command): void {
  applyEnvelope(state, encodeEnvelope({ command, session: undefined, elapsedMs: 1 }));
}

function newState(): PendingState {
  const state = new PendingState(new MapStateStore());
  apply(state, { kind: "report-state-level", ...LEVEL });
  apply(state, { kind: "raise-state-level", ...LEVEL });
  return state;
}

/** Calls `between` after each step. Returns the hash, or why there is none. */
function hashOf(
  reader: StateReader,
  span: RevisionSpan,
  between: () => void = () => {},
): number | string {
  const hash = new HistoryHash(reader, span);
  for (;;) {
    const progress = hash.step();
    if (progress.kind === "done") return progress.hash;
    if (progress.kind === "unreadable") return progress.problem.kind;
    between();
  }
}

const commands = fc.array(anyCommand, { minLength: 5, maxLength: 30 });

test("K70: the hash of some revisions stays the same, whatever is written, compacted and swept later", async () => {
  let [compared, compacted] = [0, 0];
  await fc.assert(
    fc.property(commands, commands, fc.nat(), fc.nat(), (first, second, from, to) => {
      const state = newState();
      for (const command of first) apply(state, command);
      const latest = 1 + (to % currentRevision(state));
      const oldest = 1 + (from % latest);
      const span = { oldest, latest };
      const before = hashOf(state, span);
      for (const command of second) apply(state, command);
      assert.equal(hashOf(state, span), before);
      compared++;
      if (oldest === 1) return;
      apply(state, { kind: "compact", revision: oldest });
      assert.equal(hashOf(state, span), before);
      while (!isSwept(readCounters(state).history)) apply(state, { kind: "sweep-history" });
      assert.equal(hashOf(state, span), before);
      assert.equal(revisionProblem(state, oldest - 1)?.kind, "compacted");
      compacted++;
    }),
    { numRuns: 300 },
  );
  assert.ok(compared > 200 && compacted > 50, `${compared}, ${compacted}`);
});

test("K70: the hash can be computed while the state changes", () => {
  const state = newState();
  const put = (place: number, value: number): void => {
    const key = Uint8Array.of(place >> 8, place);
    apply(state, { kind: "put", key, value: new Uint8Array(2_000).fill(value) });
  };
  for (let place = 0; place < 700; place++) put(place, 1);
  for (let place = 0; place < 700; place += 2) put(place, 2);
  const span = { oldest: 300, latest: 800 };
  const before = hashOf(state, span);
  let steps = 0;
  const during = hashOf(state, span, () => {
    steps++;
    for (let place = steps % 7; place < 700; place += 7) put(place, 3);
    for (let place = steps % 5; place < 700; place += 5) {
      apply(state, { kind: "delete", key: Uint8Array.of(place >> 8, place) });
    }
  });
  assert.equal(during, before);
  assert.ok(steps >= 3, `${steps} steps`);
});

test("the hash tells every difference in what can be read", () => {
  const hashAfter = (list: readonly Command[], oldest = 1): number | string => {
    const state = newState();
    for (const command of list) apply(state, command);
    return hashOf(state, { oldest, latest: currentRevision(state) });
  };
  const [key, other] = [Uint8Array.of(1), Uint8Array.of(2)];
  const put = (value: number, at: Uint8Array = key): Command => {
    return { kind: "put", key: at, value: Uint8Array.of(value) };
  };
  const remove: Command = { kind: "delete", key };
  const hashes = [
    hashAfter([put(1), put(2)]),
    hashAfter([put(3), put(2)]),
    hashAfter([put(1), put(3)]),
    hashAfter([put(1), put(2, other)]),
    hashAfter([put(1), remove, put(2)]),
    hashAfter([put(1), remove]),
    // A deletion at the oldest revision can still be read as an event.
    hashAfter([put(1), put(1, other), remove], 4),
    hashAfter([put(1, other), put(1), remove], 4),
  ];
  assert.equal(new Set(hashes).size, hashes.length, hashes.join());
});

test("revisions that can't be read have no hash", () => {
  const state = newState();
  for (let value = 0; value < 5; value++) {
    apply(state, { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(value) });
  }
  assert.equal(hashOf(state, { oldest: 1, latest: 7 }), "future");
  const compactDuring = (): void => apply(state, { kind: "compact", revision: 3 });
  assert.equal(hashOf(state, { oldest: 1, latest: 6 }, compactDuring), "compacted");
});
