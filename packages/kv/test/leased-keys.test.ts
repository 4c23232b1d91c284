import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import { type Command, getRecord, limitsBy, type Principal, readLease } from "../src/index.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

function leased(key: string, lease: bigint, ttlMs?: number): Command {
  return { ...put(key), kind: "leased-put", lease, ttlMs, conditions: [] };
}

function expiring(secured: SecuredState, key: string, who: Principal = ROOT, id = 0n): bigint {
  const result = secured.apply(who, leased(key, id, 5_000));
  assert.ok(result.kind === "lease", JSON.stringify(result.kind === "refused" && result));
  return result.lease;
}

function revoke(lease: bigint): Command {
  return { kind: "end-lease", lease, expiredGrant: undefined };
}

function checkpoint(lease: bigint, remainingMs: number): Command {
  return { kind: "checkpoint-leases", leases: [{ lease, grant: 1, remainingMs }] };
}

test("K55: from level 9 on, rewriting or deleting a key with a time to live leaves no lease", () => {
  for (const level of [8, 9]) {
    const secured = new SecuredState(level);
    for (let count = 0; count < 5; count++) expiring(secured, "k");
    assert.equal(secured.state.counters.leases.count, level === 8 ? 5 : 1);
    secured.apply(ROOT, { kind: "delete", key: encodeUtf8("k") });
    assert.equal(secured.state.counters.leases.count, level === 8 ? 5 : 0);
  }
});

test("K55: a lease that was renewed, shared or named outlives its key", () => {
  const lock = { kind: "acquire-lock", lock: encodeUtf8("l"), value: encodeUtf8("") } as const;
  const uses: Record<string, (lease: bigint) => Command[]> = {
    renewed: (lease) => [checkpoint(lease, 5_000), checkpoint(lease, 10)],
    shared: (lease) => [leased("other", lease), put("other")],
    named: (lease) => [leased("k", lease)],
    locking: (lease) => [{ ...lock, lease, mayWait: false }],
    "only counted down": (lease) => [checkpoint(lease, 4_999)],
  };
  for (const [name, commandsOf] of Object.entries(uses)) {
    const secured = new SecuredState(9);
    const lease = expiring(secured, "k");
    for (const command of commandsOf(lease)) assert.equal(secured.outcome(ROOT, command), "ok");
    expiring(secured, "k");
    assert.equal(readLease(secured.state, lease) === undefined, name === "only counted down", name);
  }
  const secured = new SecuredState(9);
  expiring(secured, "k", ROOT, 7n);
  expiring(secured, "k");
  assert.ok(readLease(secured.state, 7n));
});

test("K55: a user at its limit of leases can rewrite its key, and gets the room back", () => {
  const secured = new SecuredState(9);
  const limits = limitsBy((name) => (name === "leases" ? 1 : 0));
  secured.role("one", [grant("", "write", "delete")], { limits });
  const ann = secured.token("ann", ["one"]);
  for (let count = 0; count < 3; count++) expiring(secured, "a", ann);
  assert.match(secured.outcome(ann, leased("b", 0n, 5_000)), /^quota: token:ann has 1 leases/);
  expiring(secured, "a");
  expiring(secured, "b", ann);
  assert.match(secured.outcome(ann, leased("a", 0n, 5_000)), /^quota/, "that lease is root's");
});

test("K85: from level 9 on, revoking a lease takes the right to delete each of its keys", () => {
  for (const level of [8, 9]) {
    const secured = new SecuredState(level);
    const ann = secured.user("ann", grant("a/", "write", "delete"), grant("l/", "lock", "read"));
    expiring(secured, "a/1", ann, 7n);
    // More than one page.
    for (let count = 0; count < 1_000; count++) secured.apply(ann, leased(`a/${count}x`, 7n));
    const lock = encodeUtf8("l");
    const claim = secured.apply(ann, {
      kind: "acquire-lock",
      lock,
      lease: 7n,
      value: lock,
      mayWait: false,
    });
    assert.ok(claim.kind === "claim");
    secured.apply(ROOT, leased("secret", 7n));
    if (level === 9) {
      const fenced = { kind: "fenced", lock, token: claim.token, command: revoke(7n) } as const;
      for (const command of [revoke(7n), fenced]) {
        assert.equal(
          secured.outcome(ann, command),
          "permission-denied: token:ann may not revoke lease 7, because it may not delete all of its keys",
        );
      }
      assert.ok(getRecord(secured.state, encodeUtf8("secret")));
      secured.apply(ROOT, put("secret"));
    }
    assert.equal(secured.outcome(ann, revoke(7n)), "ok");
  }
});

test("K85: a weaker credential of the owner can't revoke either, but leases:manage can", () => {
  const secured = new SecuredState(9);
  expiring(secured, "k", secured.token("ann", ["writer"]), 7n);
  assert.match(secured.outcome(secured.token("ann", ["reader"]), revoke(7n)), /^permission-denied/);
  secured.role("janitor", [], { rights: ["leases:manage"] });
  assert.equal(secured.outcome(secured.token("joe", ["janitor"]), revoke(7n)), "ok");
});
