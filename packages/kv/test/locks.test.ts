import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, latin1 } from "@caucus/base";
import * as fc from "fast-check";
import { applyEnvelope } from "../src/core/apply.ts";
import { decodeCommand, encodeCommand, encodeEnvelope } from "../src/core/command-codec.ts";
import { getRecord } from "../src/core/keys/key-records.ts";
import { claimKey, readLock } from "../src/core/locks/lock-queue.ts";
import { PendingState } from "../src/core/pending-state.ts";
import type { Command } from "../src/model/command.ts";
import type { ClaimResult } from "../src/model/lock-command.ts";
import type { CommandResult } from "../src/model/result.ts";
import { decodeResult, encodeResult } from "../src/wire/result-codec.ts";
import { MapStateStore } from "./map-state-store.ts";

const lock = encodeUtf8("jobs");
const value = encodeUtf8("value");
const PUT: Command = { kind: "put", key: encodeUtf8("guarded"), value };
const LEASES = [1n, 2n, 3n, 77n];

function apply(state: PendingState, command: Command): CommandResult {
  const outcome = applyEnvelope(state, encodeEnvelope({ command, session: undefined }));
  assert.ok(outcome.kind === "applied");
  return decodeResult(encodeResult(outcome.result));
}

/** The kind of the result, or why the command was refused. */
function outcomeOf(state: PendingState, command: Command): string {
  const result = apply(state, command);
  return result.kind === "refused" ? result.reason : result.kind;
}

function newState(level = 4, leases = LEASES): PendingState {
  const state = new PendingState(new MapStateStore());
  apply(state, { kind: "report-state-level", level, members: ["a"] });
  apply(state, { kind: "raise-state-level", level, members: ["a"] });
  for (const lease of leases) apply(state, { kind: "grant-lease", lease, ttlMs: 5_000 });
  return state;
}

function acquire(state: PendingState, lease: bigint, name = lock): ClaimResult {
  const result = apply(state, { kind: "acquire-lock", lock: name, lease, value, mayWait: true });
  assert.ok(result.kind === "claim");
  return result;
}

const fenced = (token: number, command: Command = PUT): Command => ({
  kind: "fenced",
  lock,
  token,
  command,
});
const release = (lease: bigint, token: number): Command => ({
  kind: "release-lock",
  lock,
  lease,
  token,
});
const revoke = (lease: bigint): Command => ({ kind: "end-lease", lease, expiredGrant: undefined });

/** Makes claims as the clients of etcd do. */
function putClaims(...leases: readonly bigint[]): Command {
  const success = leases.map((lease) => {
    return {
      kind: "put",
      key: claimKey(lock, lease),
      value,
      lease,
      returnPrevious: false,
    } as const;
  });
  return { kind: "transact", conditions: [], success, failure: [] };
}

test("claims have the keys that the clients of etcd use", () => {
  assert.equal(latin1(claimKey(lock, 77n)), "jobs/4d");
  assert.equal(latin1(claimKey(lock, 2n ** 64n - 4n)), "jobs/-4");
});

test("K71 K72: whatever writes the claims, the oldest one holds the lock, and only it can write", async () => {
  const commands = LEASES.flatMap((lease): Command[] => [
    { kind: "acquire-lock", lock, lease, value, mayWait: true },
    { kind: "acquire-lock", lock, lease, value, mayWait: false },
    { kind: "grant-lease", lease, ttlMs: 5_000 },
    { kind: "delete", key: claimKey(lock, lease) },
    { kind: "delete-range", from: claimKey(lock, lease), to: undefined },
    putClaims(lease),
    revoke(lease),
  ]);
  const play = (sequence: readonly Command[]): void => {
    const state = newState();
    const seen = new Set<number>();
    for (const command of sequence) {
      apply(state, command);
      const tokens = LEASES.flatMap(
        (lease) => getRecord(state, claimKey(lock, lease))?.createRevision ?? [],
      );
      const [oldest, ...others] = tokens.sort((a, b) => a - b);
      const { holder, waiters } = readLock(state, lock);
      assert.deepEqual([holder?.record.createRevision, waiters], [oldest, others.length]);
      for (const token of tokens) seen.add(token);
      for (const token of seen) {
        assert.equal(outcomeOf(state, fenced(token)), token === oldest ? "done" : "lock-lost");
      }
    }
    for (const lease of LEASES) apply(state, revoke(lease));
    assert.deepEqual(state.scan({ from: encodeUtf8("p"), to: encodeUtf8("r"), limit: 1 }), []);
  };
  await fc.assert(fc.property(fc.array(fc.constantFrom(...commands), { minLength: 30 }), play));
});

test("K71: a key that loses its lease is no claim, and its token never counts again", () => {
  const state = newState();
  const { token } = acquire(state, 1n);
  apply(state, { kind: "put", key: claimKey(lock, 1n), value });
  apply(state, putClaims(1n));
  assert.equal(readLock(state, lock).holder, undefined);
  const again = acquire(state, 1n);
  assert.ok(again.isHolder && again.token > token);
  assert.equal(outcomeOf(state, fenced(token)), "lock-lost");
});

test("K71: no two claims share a token, and a name within another is a lock of its own", () => {
  const state = newState();
  apply(state, putClaims(1n, 2n));
  assert.equal(readLock(state, lock).waiters, 0);
  const inner = acquire(state, 3n, encodeUtf8("jobs/1"));
  assert.ok(inner.isHolder);
  assert.equal(outcomeOf(state, fenced(inner.token)), "lock-lost");
});

test("K72: a fenced write and a hand-over read as much with 1,000 waiters as with 2", () => {
  const readsWith = (length: number): number => {
    const leases = Array.from({ length }, (_, place) => BigInt(place + 1));
    const full = newState(4, leases);
    const [{ token }] = leases.map((lease) => acquire(full, lease)) as [ClaimResult];
    let reads = 0;
    const get = (key: Uint8Array): Uint8Array | undefined => {
      reads++;
      return full.get(key);
    };
    const state = new PendingState({ get, scan: () => assert.fail("a scan") });
    assert.equal(outcomeOf(state, fenced(token)), "done");
    assert.equal(outcomeOf(state, release(1n, token)), "done");
    return reads;
  };
  assert.equal(readsWith(1_001), readsWith(3));
});

test("K73 K74: a late withdrawal removes neither a claim that was asked for again, nor a holder", () => {
  const state = newState();
  const withdraw = (lease: bigint, { attempt, token }: ClaimResult): boolean => {
    apply(state, { kind: "withdraw-claim", lock, lease, token, attempt });
    return getRecord(state, claimKey(lock, lease)) === undefined;
  };
  assert.equal(withdraw(1n, acquire(state, 1n)), false);
  const [first, behind, again] = [acquire(state, 2n), acquire(state, 3n), acquire(state, 2n)];
  assert.equal(again.token, first.token);
  assert.equal(withdraw(2n, first), false);
  apply(state, revoke(1n));
  apply(state, { kind: "confirm-claim", lock, lease: 2n, token: again.token });
  assert.equal(withdraw(2n, again), false);
  apply(state, revoke(2n));
  assert.equal(withdraw(3n, behind), true, "its turn has come, but nobody was told so");
});

test("K75: three kinds of wrong release have three answers, and leave the holder alone", () => {
  const state = newState();
  const [released, expired, holder] = [acquire(state, 1n), acquire(state, 2n), acquire(state, 3n)];
  assert.equal(outcomeOf(state, release(1n, released.token)), "done");
  apply(state, revoke(2n));
  assert.equal(outcomeOf(state, release(1n, released.token)), "no-claim");
  assert.equal(outcomeOf(state, release(2n, expired.token)), "lease-not-found");
  assert.equal(outcomeOf(state, release(1n, holder.token)), "wrong-token");
  assert.equal(outcomeOf(state, release(3n, released.token)), "wrong-token");
  assert.equal(outcomeOf(state, fenced(holder.token)), "done");
});

test("below state level 4, nothing is queued, whichever format a command claims to have", () => {
  const state = newState(3);
  assert.equal(outcomeOf(state, putClaims(1n)), "transact");
  assert.equal(readLock(state, lock).holder, undefined);
  assert.equal(outcomeOf(state, fenced(1)), "state-level");
  assert.throws(() => decodeCommand(encodeCommand(fenced(1)).with(0, 4)), /format 5, not 4/);
});

test("a fenced command contains neither another one, nor one that only nodes propose", () => {
  const state = newState();
  const { token } = acquire(state, 1n);
  const raise = { kind: "raise-state-level", level: 9, members: ["a"] } as const;
  assert.equal(outcomeOf(state, fenced(token, fenced(token))), "invalid");
  assert.equal(outcomeOf(state, fenced(token, raise)), "invalid");
});
