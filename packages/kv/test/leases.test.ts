import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeCommand, encodeCommand } from "../src/core/command-codec.ts";
import { readEvents } from "../src/core/history/history.ts";
import { getRecord } from "../src/core/keys/key-records.ts";
import { currentRevision } from "../src/core/keys/query.ts";
import { LEASES_MAX } from "../src/core/leases/execute-leases.ts";
import { readLease } from "../src/core/leases/lease-records.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { readCounters } from "../src/core/state-meta.ts";
import { type Command, KEY_BYTES_MAX } from "../src/model/command.ts";
import { type LeasedPut, ONLY_KEY_BYTES_MAX } from "../src/model/lease-command.ts";
import type { CommandResult } from "../src/model/result.ts";
import { apply } from "./apply-command.ts";
import { MapStateStore } from "./map-state-store.ts";

const LEVEL = { level: 4, members: ["a"] };
const NOTHING = new Uint8Array(0);

function newState(): PendingState {
  const state = new PendingState(new MapStateStore());
  apply(state, { kind: "report-state-level", ...LEVEL });
  apply(state, { kind: "raise-state-level", ...LEVEL });
  return state;
}

function grant(state: PendingState, lease: bigint, ttlMs = 5_000): CommandResult {
  return apply(state, { kind: "grant-lease", lease, ttlMs });
}

function leasedPut(key: readonly number[], lease: bigint): LeasedPut {
  const bytes = Uint8Array.from(key);
  return {
    kind: "leased-put",
    key: bytes,
    value: NOTHING,
    lease,
    ttlMs: undefined,
    conditions: [],
  };
}

test("K50: the state never chooses an id twice, nor one that is taken", () => {
  const state = newState();
  const first = 2n ** 40n + 1n;
  grant(state, first + 1n);
  assert.deepEqual(grant(state, 0n), { kind: "lease", revision: 1, lease: first + 2n });
  apply(state, { kind: "end-lease", lease: first + 2n, expiredGrant: undefined });
  assert.deepEqual(grant(state, 0n), { kind: "lease", revision: 1, lease: first + 3n });
  const refused = grant(state, first + 1n);
  assert.ok(refused.kind === "refused" && refused.reason === "lease-exists");
});

test("K50: at the limit, a lease is refused until another one ends", () => {
  const state = newState();
  for (let count = 0; count < LEASES_MAX; count++) grant(state, 0n);
  const refused = grant(state, 1n);
  assert.ok(refused.kind === "refused" && refused.reason === "lease-limit");
  apply(state, { kind: "end-lease", lease: 2n ** 40n + 1n, expiredGrant: undefined });
  assert.equal(grant(state, 1n).kind, "lease");
});

test("K52: the end of a lease is one revision that says why, with its keys in order", () => {
  for (const [kind, expiredGrant] of [["revoked", undefined] as const, ["expired", 1] as const]) {
    const state = newState();
    grant(state, 7n);
    for (const key of [[3], [1], [2, 0], [2]]) apply(state, leasedPut(key, 7n));
    apply(state, { kind: "put", key: Uint8Array.of(3), value: NOTHING });
    const ended = apply(state, { kind: "end-lease", lease: 7n, expiredGrant });
    assert.deepEqual(ended, { kind: "done", revision: 7, count: 3, previous: undefined });
    const [events] = readEvents(state, { revision: 7, part: 0 }, 2);
    const told = events?.events.map((event) => [event.kind, ...event.key, event.previousRevision]);
    assert.deepEqual(told, [
      [kind, 1, 3],
      [kind, 2, 5],
      [kind, 2, 0, 4],
    ]);
    assert.equal(getRecord(state, Uint8Array.of(3))?.lease, 0n, "a put without lease detaches");
  }
});

test("K52: below level 11, a lease takes 50,000 keys, which end in one revision", () => {
  const state = newState();
  grant(state, 7n);
  const key = (place: number): readonly number[] => [place >> 8, place & 255];
  for (let place = 0; place < 50_000; place++) apply(state, leasedPut(key(place), 7n));
  const refused = apply(state, leasedPut([9, 9, 9], 7n));
  assert.ok(refused.kind === "refused" && refused.reason === "too-many-keys");
  assert.equal(apply(state, leasedPut(key(0), 7n)).kind, "lease", "the key is attached already");
  const revision = currentRevision(state);
  const ended = apply(state, { kind: "end-lease", lease: 7n, expiredGrant: undefined });
  assert.ok(ended.kind === "done" && ended.count === 50_000);
  assert.equal(ended.revision, revision + 1);
});

test("K52: from level 5 on, a lease names its key for as long as that is the only one", () => {
  const state = newState();
  const named = (command: Command): Uint8Array | undefined => {
    apply(state, command);
    return readLease(state, 7n)?.onlyKey;
  };
  const detach = (key: number): Command => ({
    kind: "put",
    key: Uint8Array.of(key),
    value: NOTHING,
  });
  grant(state, 7n);
  assert.equal(named(leasedPut([1], 7n)), undefined, "builds of level 4 could not read it");
  apply(state, { kind: "report-state-level", ...LEVEL, level: 5 });
  apply(state, { kind: "raise-state-level", ...LEVEL, level: 5 });
  apply(state, detach(1));
  assert.deepEqual(named(leasedPut([1], 7n)), Uint8Array.of(1));
  assert.equal(named(leasedPut([2], 7n)), undefined);
  assert.equal(named(detach(1)), undefined);
  apply(state, detach(2));
  assert.equal(named(leasedPut(Array(ONLY_KEY_BYTES_MAX + 1).fill(1), 7n)), undefined);
});

test("K53: an expiry and a checkpoint do not concern a later lease with the same id", () => {
  const state = newState();
  grant(state, 7n);
  apply(state, { kind: "end-lease", lease: 7n, expiredGrant: undefined });
  grant(state, 7n);
  const late = apply(state, { kind: "end-lease", lease: 7n, expiredGrant: 1 });
  assert.ok(late.kind === "refused" && late.reason === "lease-not-found");
  const checkpoint = (grantNumber: number, remainingMs: number): Command => ({
    kind: "checkpoint-leases",
    leases: [{ lease: 7n, grant: grantNumber, remainingMs }],
  });
  apply(state, checkpoint(1, 10));
  assert.equal(readLease(state, 7n)?.remainingMs, 5_000);
  apply(state, checkpoint(2, 10));
  assert.equal(readLease(state, 7n)?.remainingMs, 10);
  apply(state, checkpoint(2, 99_999));
  assert.equal(readLease(state, 7n)?.remainingMs, 5_000, "never more than the time to live");
});

test("a lease and its first key can come in one command", () => {
  const state = newState();
  const key = new Uint8Array(KEY_BYTES_MAX).fill(1);
  const command = {
    kind: "leased-put",
    key,
    value: NOTHING,
    lease: 0n,
    ttlMs: 1_000,
    conditions: [],
  } as const;
  const put = apply(state, command);
  assert.ok(put.kind === "lease" && put.revision === 2);
  assert.equal(getRecord(state, key)?.lease, put.lease);
  assert.equal(readLease(state, put.lease)?.keys, 1);
  const rows = state.scan({ from: NOTHING, to: undefined, limit: 100 });
  assert.ok(Math.max(...rows.map((row) => row.key.length)) <= 4_000, "K43");
});

test("K54: without its conditions, a put grants no lease, and tells what the key is like", () => {
  const state = newState();
  const key = Uint8Array.of(1);
  const isFree = { keys: { key }, field: "version", comparison: "equal", operand: 0 } as const;
  const command = { ...leasedPut([1], 0n), ttlMs: 1_000, conditions: [isFree] };
  assert.equal(apply(state, command).kind, "lease");
  const refused = apply(state, command);
  assert.ok(refused.kind === "transact" && !refused.succeeded);
  const [found] = refused.results;
  assert.ok(found?.kind === "get" && found.entries[0]?.record.modRevision === 2);
  assert.equal(readCounters(state).leases.count, 1);
  const invalid = apply(state, { ...command, conditions: [{ ...isFree, keys: { key: NOTHING } }] });
  assert.ok(invalid.kind === "refused");
  assert.match(invalid.message, /conditions\[0\].key must have 1 to/);
});

test("ids and times out of range are refused with what is allowed", () => {
  const state = newState();
  const short = grant(state, 0n, 999);
  assert.ok(short.kind === "refused");
  assert.match(short.message, /ttlMs must be an integer from 1000 to 9000000000000, not 999/);
  const zero = apply(state, leasedPut([1], 0n));
  assert.ok(zero.kind === "refused");
  assert.match(zero.message, /lease must be an integer from 1 to 2\^64 - 1, not 0/);
});

test("K54: without conditions, a leased put has the bytes that it had at state level 3", () => {
  const bytes = Uint8Array.of(4, 0, 19, 1, 7, 0, ...[9, 0, 0, 0, 0, 0, 0, 0], 0);
  assert.deepEqual(encodeCommand(leasedPut([7], 9n)), bytes);
  assert.deepEqual(decodeCommand(bytes).command, leasedPut([7], 9n));
});
