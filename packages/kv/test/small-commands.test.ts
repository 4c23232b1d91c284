/** K111 to K113: one small command could delete or copy hundreds of megabytes, which ended members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readLease } from "../src/core/leases/lease-records.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { type Command, OLD_VALUE_BYTES_MAX } from "../src/model/command.ts";
import type { CommandResult } from "../src/model/result.ts";
import type { KeyOperation, PutKey } from "../src/model/txn.ts";
import { apply } from "./apply-command.ts";
import { MapStateStore } from "./map-state-store.ts";

const NOTHING = new Uint8Array(0);
const KEY_BYTES = 2_048;
/** So many keys have exactly the allowed size together. */
const KEYS = (16 * 1024 * 1024) / KEY_BYTES;
const LEASE = 7n;

function raise(state: PendingState, level: number): void {
  apply(state, { kind: "report-state-level", level, members: ["a"] });
  apply(state, { kind: "raise-state-level", level, members: ["a"] });
}

function keyOf(number: number): Uint8Array {
  return Buffer.from(`${10_000 + number}`.padEnd(KEY_BYTES, "k"));
}

function transact(...success: readonly KeyOperation[]): Command {
  return { kind: "transact", conditions: [], success, failure: [] };
}

function put(number: number, lease: bigint): PutKey {
  return { kind: "put", key: keyOf(number), value: NOTHING, lease, returnPrevious: false };
}

/** Returns a state in which the lease has all the keys that it may have from level 7 on. */
function fullState(level: number): PendingState {
  const state = new PendingState(new MapStateStore());
  raise(state, level);
  apply(state, { kind: "grant-lease", lease: LEASE, ttlMs: 5_000 });
  for (let first = 0; first < KEYS; first += 64) {
    const puts = Array.from({ length: 64 }, (_, place) => put(first + place, LEASE));
    assert.equal(apply(state, transact(...puts)).kind, "transact");
  }
  return state;
}

function assertRefused(result: CommandResult, message: RegExp): void {
  assert.ok(result.kind === "refused" && result.reason === "too-many-keys", result.kind);
  assert.match(result.message, message);
}

test("K111: the keys of a lease, and those in a command's ranges, have at most 16 MiB", () => {
  const state = fullState(7);
  const oneMore = transact(put(KEYS, LEASE));
  assertRefused(apply(state, oneMore), /would have 16779264 bytes together, allowed are 16777216/);
  assert.equal(apply(state, transact(put(0, LEASE))).kind, "transact", "it is attached already");
  apply(state, transact(put(0, 0n)));
  assert.equal(apply(state, oneMore).kind, "transact", "a key that has left makes room");

  const keys = { from: NOTHING, to: undefined };
  const count = { kind: "get", keys, revision: undefined, returns: "count", limit: 0 } as const;
  for (const operation of [count, { kind: "delete", keys, returnPrevious: false } as const]) {
    assertRefused(apply(state, transact(operation)), /at most 16777216 bytes together/);
  }
  assertRefused(apply(state, { kind: "delete-range", ...keys }), /16777216 bytes of keys/);
  const most = apply(state, { kind: "delete-range", from: keyOf(1), to: undefined });
  assert.ok(most.kind === "done" && most.count === KEYS);
});

test("K111: below level 7 there is no such limit, and a lease begins to count at the rise", () => {
  const state = fullState(6);
  assert.equal(apply(state, transact(put(KEYS, LEASE))).kind, "transact");
  const keys = { from: NOTHING, to: undefined };
  const count = { kind: "get", keys, revision: undefined, returns: "count", limit: 0 } as const;
  assert.equal(apply(state, transact(count)).kind, "transact");
  assert.equal(readLease(state, LEASE)?.keyBytes, 0, "builds of level 6 could not read it");
  raise(state, 7);
  apply(state, transact(put(0, 0n)));
  apply(state, transact(put(KEYS + 1, LEASE)));
  assert.equal(readLease(state, LEASE)?.keyBytes, KEY_BYTES);
});

test("K112: from level 7 on, the values that a transaction keeps have at most 4 MiB", () => {
  const state = new PendingState(new MapStateStore());
  raise(state, 6);
  const puts = [0, 1, 2, 3, 4].map((number) => put(number, 0n));
  const value = new Uint8Array(OLD_VALUE_BYTES_MAX);
  for (const each of puts) apply(state, transact({ ...each, value }));
  const keeping = puts.map((each) => ({ ...each, value: undefined }));
  assert.equal(apply(state, transact(...keeping)).kind, "transact");
  raise(state, 7);
  assertRefused(apply(state, transact(...keeping)), /puts keep must have at most 4194304 bytes/);
  assert.equal(apply(state, transact(...keeping.slice(1))).kind, "transact");

  const before = state.workBytes;
  apply(state, transact(...puts.map((each) => ({ ...each, lease: undefined }))));
  assert.ok(state.workBytes - before < OLD_VALUE_BYTES_MAX, "keeping a lease reads no value");
});

test("K113: from level 7 on, a command moves at most 64 MiB of old values into the history", () => {
  const state = new PendingState(new MapStateStore());
  const value = new Uint8Array(OLD_VALUE_BYTES_MAX);
  const numbers = Array.from({ length: 64 }, (_, number) => number);
  for (const number of numbers) apply(state, { kind: "put", key: keyOf(number), value });
  raise(state, 7);
  const operations = numbers.map((number) => ({ kind: "delete", key: keyOf(number) }) as const);
  const commands: readonly Command[] = [
    { kind: "batch", operations },
    // biome-ignore lint/suspicious/noThenProperty: the name of the branch
    { kind: "transaction", conditions: [], then: operations, otherwise: [], returnPrevious: false },
    transact(...numbers.map((number) => put(number, 0n))),
  ];
  for (const command of commands) assertRefused(apply(state, command), /at most 67108864 bytes/);
  assert.equal(apply(state, { kind: "batch", operations: operations.slice(1) }).kind, "done");
});

test("N156: a scan counts as work what it passes, even if it finds nothing", () => {
  const state = new PendingState(new MapStateStore());
  for (let number = 0; number < 100; number++) state.delete(keyOf(number));
  const before = state.workBytes;
  assert.deepEqual(state.scan({ from: NOTHING, to: undefined, limit: 1 }), []);
  assert.ok(state.workBytes - before >= 100 * KEY_BYTES);
});
