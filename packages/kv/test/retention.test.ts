import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { isSwept } from "../src/core/history/compaction.ts";
import {
  DEFAULT_RETENTION,
  planCompaction,
  planCompactionOnDisks,
  RETENTION_AGE_MIN_MS,
  readRetention,
} from "../src/core/history/retention.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { readCounters } from "../src/core/state-meta.ts";
import type { Command, RetentionPolicy } from "../src/model/command.ts";
import { MapStateStore } from "./map-state-store.ts";

const LEVEL = { level: 3, members: ["a"] };
const UNLIMITED = { revisionsMax: 0, ageMaxMs: 0, bytesMax: 0 };
const MINUTE_MS = 60_000;

/** A state at level 3 in which one key was written once a minute. Its revisions begin at 2. */
class WrittenEachMinute {
  readonly state: PendingState = new PendingState(new MapStateStore());
  readonly nowMs: number;

  constructor(minutes: number, policy: Partial<RetentionPolicy>) {
    this.apply({ kind: "report-state-level", ...LEVEL }, 1);
    this.apply({ kind: "raise-state-level", ...LEVEL }, 1);
    this.apply({ kind: "set-retention", ...UNLIMITED, ...policy }, 1);
    for (let minute = 1; minute <= minutes; minute++) {
      const value = new Uint8Array(100);
      this.apply({ kind: "put", key: Uint8Array.of(1), value }, minute * MINUTE_MS);
    }
    this.nowMs = minutes * MINUTE_MS;
  }

  apply(command: Command, elapsedMs: number = this.nowMs): void {
    const bytes = encodeEnvelope({ command, session: undefined, elapsedMs });
    const outcome = applyEnvelope(this.state, bytes);
    assert.ok(outcome.kind === "applied" && outcome.result.kind !== "refused");
  }

  /** Compacts as often as the policy asks for it. Returns the oldest revision then. */
  compact(): number {
    for (;;) {
      const revision = planCompaction(this.state, this.nowMs);
      if (revision === undefined) return readCounters(this.state).history.compactedRevision;
      this.apply({ kind: "compact", revision });
      assert.equal(planCompaction(this.state, this.nowMs), undefined, "the sweep comes first");
      while (!isSwept(readCounters(this.state).history)) this.apply({ kind: "sweep-history" });
    }
  }
}

test("K41: without a limit nothing is compacted, and the default has limits", () => {
  assert.equal(new WrittenEachMinute(100, {}).compact(), 0);
  assert.deepEqual(readRetention(new PendingState(new MapStateStore())), DEFAULT_RETENTION);
  assert.ok(Object.values(DEFAULT_RETENTION).every((limit) => limit > 0));
});

test("K41: as many revisions are kept as the policy allows", () => {
  const written = new WrittenEachMinute(100, { revisionsMax: 30 });
  assert.equal(written.compact(), 101 - 30 + 1);
  assert.equal(readCounters(written.state).history.revisions, 30);
});

test("K41: revisions are kept for as long as the policy says", () => {
  assert.equal(new WrittenEachMinute(100, { ageMaxMs: 20 * MINUTE_MS }).compact(), 80);
});

test("K41: the history takes no more space than the policy allows", () => {
  const written = new WrittenEachMinute(100, { bytesMax: 5_000 });
  written.compact();
  const { bytes, revisions } = readCounters(written.state).history;
  assert.ok(bytes <= 5_000 && bytes > 4_500, `${bytes} bytes`);
  assert.ok(revisions < 50);
});

test("K41: young revisions stay, whatever the limits", () => {
  const limits = { revisionsMax: 1, ageMaxMs: 1, bytesMax: 1 };
  const oldest = new WrittenEachMinute(100, limits).compact();
  assert.equal(oldest, 101 - RETENTION_AGE_MIN_MS / MINUTE_MS);
});

test("K41: a revision that was the latest one until a moment ago stays, however old it is", () => {
  const written = new WrittenEachMinute(2, { revisionsMax: 1, ageMaxMs: 1 });
  const later = 1_000 * MINUTE_MS;
  written.apply({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) }, later);
  assert.equal(planCompaction(written.state, later), 3);
  assert.equal(planCompaction(written.state, later + RETENTION_AGE_MIN_MS), 4);
});

test("a change of the policy keeps the limits that it does not name", () => {
  const { state } = new WrittenEachMinute(0, { bytesMax: 7 });
  const change = { revisionsMax: 9, ageMaxMs: undefined, bytesMax: undefined };
  const command = { kind: "set-retention", ...change } as const;
  applyEnvelope(state, encodeEnvelope({ command, session: undefined, elapsedMs: 1 }));
  assert.deepEqual(readRetention(state), { revisionsMax: 9, ageMaxMs: 0, bytesMax: 7 });
});

test("K180: where a member serves etcd's API, age compacts nothing until an operator sets a policy", () => {
  const state = new PendingState(new MapStateStore());
  const apply = (command: Command, elapsedMs = 1) =>
    applyEnvelope(state, encodeEnvelope({ command, session: undefined, elapsedMs }));
  for (const kind of ["report-state-level", "raise-state-level"] as const)
    apply({ kind, level: 12, members: ["a"] });
  for (const value of [1, 2, 3])
    apply({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(value) });
  const plan = () => planCompaction(state, 120 * MINUTE_MS);
  assert.equal(plan(), 4);
  apply({ kind: "set-client-address", member: "a", address: "a:2379" });
  assert.equal(plan(), undefined);
  apply({ kind: "set-retention", ...DEFAULT_RETENTION, ageMaxMs: 30 * MINUTE_MS });
  assert.equal(plan(), 4);
});

test("N340, N341: on small disks, the default keeps exactly an hour, and a chosen policy all that it says", () => {
  const state = new PendingState(new MapStateStore());
  const apply = (command: Command, elapsedMs = 1): unknown =>
    applyEnvelope(state, encodeEnvelope({ command, session: undefined, elapsedMs }));
  for (const kind of ["report-state-level", "raise-state-level"] as const)
    apply({ kind, level: 12, members: ["a"] });
  apply({ kind: "set-client-address", member: "a", address: "a:2379" });
  for (const minute of [10, 59, 60, 119])
    apply({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) }, minute * MINUTE_MS);
  assert.equal(planCompactionOnDisks(state, 120 * MINUTE_MS, false), undefined);
  assert.equal(planCompactionOnDisks(state, 120 * MINUTE_MS, true), 3);
  apply({ kind: "set-retention", ...DEFAULT_RETENTION, ageMaxMs: 0 });
  assert.equal(planCompactionOnDisks(state, 120 * MINUTE_MS, true), undefined);
});
