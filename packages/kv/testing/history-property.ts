/**
 * Applies random commands to a store, compactions included, and compares each result, and all that
 * can be read of the past, with a model that keeps all of it.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { recordsOf } from "../src/core/history/event-records.ts";
import {
  getRecordAt,
  readEvents,
  recordBefore,
  recordOf,
  revisionProblem,
} from "../src/core/history/history.ts";
import { currentRevision, listRecords } from "../src/core/keys/query.ts";
import { listLeaseKeys, listLeases } from "../src/core/leases/lease-records.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { readCounters } from "../src/core/state-meta.ts";
import type { Command } from "../src/model/command.ts";
import type { CommandResult } from "../src/model/result.ts";
import { STATE_LEVEL } from "../src/model/state-level.ts";
import type { StateReader } from "../src/model/state-store.ts";
import { anyCommand, anyHistoryCommand } from "./arbitraries.ts";
import { anyExpiringPut, anyExpiry, anyLeaseCommand } from "./lease-arbitraries.ts";
import { type ModelEvent, StateModel } from "./state-model.ts";
import type { StateStoreAccess } from "./state-store-conformance.ts";
import { anyTransact } from "./transact-arbitraries.ts";
import { latin1 } from "./transact-model.ts";

const NOTHING = new Uint8Array(0);

export interface HistoryStep {
  readonly command: Command;
  /** How far all changes get before the next command. A read may find them in any of these places. */
  readonly reach: "pending" | "written" | "durable";
}

/** Random commands that exist at a state level, which is at least 3. */
export function anyHistory(level: number): fc.Arbitrary<readonly HistoryStep[]> {
  const command = fc.oneof(
    { arbitrary: anyCommand, weight: 8 },
    { arbitrary: anyHistoryCommand, weight: 5 },
    { arbitrary: anyLeaseCommand, weight: 4 },
    { arbitrary: anyExpiringPut, weight: 2 },
    { arbitrary: anyTransact, weight: 4 },
    { arbitrary: anyExpiry, weight: level >= STATE_LEVEL.batchedExpiry ? 1 : 0 },
  );
  const reach = fc.oneof(
    { arbitrary: fc.constant("pending" as const), weight: 4 },
    { arbitrary: fc.constant("written" as const), weight: 3 },
    { arbitrary: fc.constant("durable" as const), weight: 1 },
  );
  return fc.array(fc.record({ command, reach }), { minLength: 20, maxLength: 80 });
}

/** What all runs have done together, so that a test can tell that they were not idle. */
export interface HistoryCounts {
  compactions: number;
  /** Revisions that were read and compared. */
  revisions: number;
  /** Revisions that `expire-leases` has made. */
  expiries: number;
  /** Leases that have ended with their key. */
  disposals?: number;
}

/** Rejects if the state differs from the model. Each run first replaces all that the store holds. */
export async function checkHistory(
  harness: StateStoreAccess,
  { level, runs }: { readonly level: number; readonly runs: number },
): Promise<HistoryCounts> {
  const counts = { compactions: 0, revisions: 0, expiries: 0, disposals: 0 };
  await fc.assert(
    fc.property(anyHistory(level), async (steps) => {
      await empty(harness);
      await play(harness, level, steps, counts);
    }),
    { numRuns: runs },
  );
  return counts;
}

/** This is much faster than opening a new database. */
async function empty({ flip, store }: StateStoreAccess): Promise<void> {
  const install = store.beginInstall();
  assert.ifError(await new Promise((resolve) => install.seal(resolve)));
  await flip(install);
}

async function play(
  { flush, store }: StateStoreAccess,
  level: number,
  steps: readonly HistoryStep[],
  counts: Required<HistoryCounts>,
): Promise<void> {
  const model = new StateModel(
    level < STATE_LEVEL.leasedKeys ? STATE_LEVEL.history : STATE_LEVEL.leasedKeys,
  );
  let pending = new PendingState(store);
  apply(pending, { kind: "report-state-level", level, members: ["a"] });
  apply(pending, { kind: "raise-state-level", level, members: ["a"] });
  for (const { command, reach } of steps) {
    const { revision } = model;
    const [found, expected] = [apply(pending, command), model.apply(command)];
    if (expected.kind === "refused") {
      assert.ok(found.kind === "refused" && found.reason === expected.reason);
    } else assert.deepEqual(found, expected);
    if (command.kind === "compact" && expected.kind === "done") counts.compactions++;
    if (command.kind === "expire-leases") counts.expiries += model.revision - revision;
    if (reach === "pending") continue;
    store.write(pending.changes());
    pending = new PendingState(store);
    if (reach === "durable") await flush();
  }
  counts.disposals += model.disposed;
  counts.revisions += compareAll(pending, model);
  store.write(pending.changes());
  await flush();
  compareAll(store, model);
}

function apply(state: PendingState, command: Command): CommandResult {
  const envelope = encodeEnvelope({ command, session: undefined, elapsedMs: 1 });
  const outcome = applyEnvelope(state, envelope);
  assert.ok(outcome.kind === "applied", outcome.kind);
  return outcome.result;
}

/** Returns the number of readable revisions. */
function compareAll(reader: StateReader, model: StateModel): number {
  const [oldest, current] = [Math.max(1, model.compacted), model.revision];
  assert.equal(currentRevision(reader), current);
  compareLeases(reader, model);
  for (let revision = oldest; revision <= current; revision++) compare(reader, model, revision);
  assert.deepEqual(revisionProblem(reader, current + 1), { kind: "future", current });
  assert.deepEqual(revisionProblem(reader, oldest - 1), { kind: "compacted", oldest });
  return current - oldest + 1;
}

function compareLeases(reader: StateReader, model: StateModel): void {
  const expected = [...model.leases].map(([lease, rest]) => {
    const keys = model.keysOf(lease);
    const keyBytes = keys.join("").length;
    return { lease, ...rest, keys: keys.length, keyBytes, owner: "", jwtRoles: [] };
  });
  expected.sort((a, b) => (a.lease < b.lease ? -1 : 1));
  const found = listLeases(reader, 0n, 100).map(({ isDisposable = false, onlyKey, ...entry }) => {
    assert.equal(isDisposable, model.disposable.has(entry.lease));
    if (onlyKey !== undefined) assert.deepEqual([latin1(onlyKey)], model.keysOf(entry.lease));
    return entry;
  });
  assert.deepEqual(found, expected);
  assert.equal(readCounters(reader).leases.count, model.leases.size);
  for (const { lease } of expected) {
    const keys = listLeaseKeys(reader, lease, NOTHING, 100);
    assert.deepEqual(keys.map(latin1), model.keysOf(lease));
  }
}

/** Compares records, pages and events of one revision. */
function compare(reader: StateReader, model: StateModel, revision: number): void {
  assert.equal(revisionProblem(reader, revision), undefined);
  const records = model.past.get(revision);
  assert.ok(records !== undefined);
  const expected = [...records].sort(([a], [b]) => (a < b ? -1 : 1));
  assert.deepEqual(listAll(reader, revision), expected);
  for (const [key, record] of expected) {
    assert.deepEqual(getRecordAt(reader, Buffer.from(key, "latin1"), revision), record);
  }
  if (revision === 1) return;
  const [events] = readEvents(reader, { revision, part: 0 }, 1);
  assert.equal(events?.revision, revision, "every revision has events");
  const found: ModelEvent[] = events.events.map((event) => ({
    key: latin1(event.key),
    before: recordBefore(reader, event, revision),
    after: recordOf(reader, event, revision),
  }));
  const together = Array.from(
    recordsOf(
      reader,
      events.events.map((event) => ({ event, revision })),
      true,
    ),
    (each) => ({
      key: latin1(each.event.key),
      before: each.previous,
      after: each.record,
    }),
  );
  assert.deepEqual(together, found);
  found.sort((a, b) => (a.key < b.key ? -1 : 1));
  // What the oldest revision replaced is gone, but its events are complete.
  const isOldest = revision === model.compacted;
  const wanted = model.eventsOf(revision);
  assert.deepEqual(found, isOldest ? wanted.map((e) => ({ ...e, before: undefined })) : wanted);
}

function listAll(reader: StateReader, revision: number): readonly (readonly [string, unknown])[] {
  const found: (readonly [string, unknown])[] = [];
  let from: Uint8Array = NOTHING;
  for (;;) {
    const page = listRecords(reader, { from, to: undefined, limit: 3, revision });
    found.push(...page.entries.map(({ key, record }) => [latin1(key), record] as const));
    if (page.next === undefined) return found;
    from = page.next;
  }
}
