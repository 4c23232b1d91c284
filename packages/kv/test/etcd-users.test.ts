import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import * as fc from "fast-check";
import { findLapsedClaims, limitsBy, type Principal, permissionsOf } from "../src/index.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

const SETTING = { kind: "setting", name: "etcd-users" } as const;
const byPassword = (name: string): Principal => ({ kind: "password", name, passwordId: "1" });
const byCertificate = (name: string, role?: string): Principal => ({
  kind: "certificate",
  name,
  expiresAtMs: 0,
  role,
});
const granting = (lease: bigint) => ({ kind: "grant-lease", lease, ttlMs: 10_000 }) as const;
const revoking = (lease: bigint) =>
  ({ kind: "end-lease", lease, expiredGrant: undefined }) as const;

function attaching(key: string, lease: bigint) {
  const success = [{ ...put(key), lease, returnPrevious: false }];
  return { kind: "transact", conditions: [], success, failure: [] } as const;
}

/** Each user may change the keys that begin with one of its letters. */
function withUsers(prefixes: Record<string, string>): SecuredState {
  const secured = new SecuredState(11);
  for (const [name, letters] of Object.entries(prefixes)) {
    secured.role(
      name,
      [...letters].map((letter) => grant(letter, "read", "write", "delete", "lock")),
    );
    const password = { id: "1", hash: "hash" };
    secured.store({
      kind: "user",
      name: `user:${name}`,
      roles: [name],
      isDisabled: false,
      password,
    });
  }
  return secured;
}

test("K140: only with the setting is a certificate its namesake, and do users share leases", () => {
  const secured = withUsers({ app: "a", peer: "a", guest: "" });
  const token = secured.user("ours", grant("a", "write", "delete"));
  secured.store({ kind: "user", name: "cert:app", roles: ["admin"], isDisabled: false });
  for (const [lease, owner] of [byPassword("app"), undefined, token].entries())
    assert.equal(secured.outcome(owner, granting(BigInt(lease + 1))), "ok");
  const allowed = () =>
    [
      secured.outcome(byPassword("peer"), attaching("a1", 1n)),
      secured.outcome(byCertificate("peer"), attaching("a2", 2n)),
      secured.outcome(byPassword("guest"), granting(4n)),
      secured.outcome(byCertificate("app"), put("other")),
      secured.outcome(byPassword("peer"), attaching("a3", 3n)),
      secured.outcome(token, attaching("a4", 2n)),
    ].map((outcome) => outcome === "ok");
  assert.deepEqual(allowed(), [false, false, false, true, false, false]);
  secured.store(SETTING);
  assert.deepEqual(allowed(), [true, true, true, false, false, false]);
  const view = { state: secured.state, ...secured.state.counters };
  assert.equal(permissionsOf(view, byCertificate("app"))?.user, "user:app");
  assert.match(secured.outcome(byPassword("guest"), revoking(1n)), /may not delete all/);
  assert.equal(secured.outcome(byCertificate("app"), revoking(1n)), "ok");
});

test("K140: a user of etcd attaches a key only to a lease all of whose keys it may write", async () => {
  const letters = fc.subarray([..."abcdefg"]);
  await fc.assert(
    fc.property(letters, letters, (own, held) => {
      const secured = withUsers({ app: `${own.join("")}z` });
      secured.store(SETTING);
      secured.apply(undefined, granting(1n));
      for (const key of held.flatMap((letter) => [letter, `${letter}2`]))
        secured.apply(ROOT, attaching(key, 1n));
      const alone = {
        ...put("z"),
        kind: "leased-put",
        lease: 1n,
        ttlMs: undefined,
        conditions: [],
      } as const;
      for (const command of [alone, attaching("z", 1n)]) {
        const isAllowed = secured.outcome(byPassword("app"), command) === "ok";
        assert.equal(
          isAllowed,
          held.every((letter) => own.includes(letter)),
        );
      }
    }),
  );
});

test("K141: the role of a port counts from level 11 on, and keeps its claims from lapsing", () => {
  assert.match(new SecuredState(10).outcome(byCertificate("x", "admin"), put("k")), /^invalid/);
  for (const hasSetting of [false, true]) {
    const secured = withUsers({ locker: "l" });
    if (hasSetting) secured.store(SETTING);
    assert.match(secured.outcome(byCertificate("x"), put("l")), /^permission-denied/);
    secured.apply(byCertificate("x", "locker"), granting(1n));
    assert.equal(secured.outcome(byCertificate("x", "locker"), attaching("l/1", 1n)), "ok");
    const lapsed = () =>
      findLapsedClaims({ state: secured.state, ...secured.state.counters }, new Map()).releases;
    assert.deepEqual(lapsed(), []);
    secured.role("locker", []);
    assert.deepEqual(
      lapsed().map(({ lock }) => lock),
      [encodeUtf8("l")],
    );
  }
});

test("K141: roles of any name and of etcd's sizes need level 11, in every command", () => {
  const role = (name: string, count = 1) => {
    const grants = Array.from({ length: count }, (_, at) => grant(`k${at}/`, "read"));
    return { kind: "role", name, grants, rights: [], limits: limitsBy(() => 0) } as const;
  };
  const user = (roles: string[]) =>
    ({ kind: "user", name: "cert:x", roles, isDisabled: false }) as const;
  const [old, current] = [new SecuredState(10), new SecuredState(11)];
  for (const record of [
    role("team:rw ü"),
    role("wide", 65),
    user(["team:rw ü"]),
    user(Array(33).fill("wide")),
  ]) {
    const { version: ifVersion } = old.state.counters.auth;
    const change = {
      kind: "change-auth-records",
      ifVersion,
      puts: [record],
      deletions: [],
    } as const;
    assert.match(old.outcome(ROOT, change), /^state-level/);
    assert.match(old.outcome(ROOT, { kind: "put-auth-record", record }), /^state-level/);
    current.store(record);
  }
  assert.match(old.outcome(ROOT, { kind: "put-auth-record", record: SETTING }), /^state-level/);
  assert.match(
    old.outcome(ROOT, { kind: "delete-auth-record", table: "role", name: "a/b" }),
    /^state-level/,
  );
  assert.match(
    current.outcome(ROOT, { kind: "put-auth-record", record: role("a\n") }),
    /control character/,
  );
});

test("K145: the rise to level 15 ends what a deleted role and a disabled certificate had kept", () => {
  const secured = new SecuredState(14);
  secured.store(SETTING);
  secured.store({ kind: "user", name: "cert:app", roles: [], isDisabled: true });
  const tokens = Array.from({ length: 600 }, () => secured.user("team", grant("a", "write")));
  const deleteRole = () =>
    secured.apply(ROOT, { kind: "delete-auth-record", table: "role", name: "team" });
  const outcomes = () => {
    secured.role("team", [grant("a", "write")]);
    const writes = [...tokens, byCertificate("app", "writer")].map((who) =>
      secured.outcome(who, put("a")),
    );
    return [...new Set(writes.map((outcome) => outcome.split(":")[0]))];
  };
  deleteRole();
  assert.deepEqual(outcomes(), ["ok"]);
  deleteRole();
  for (const kind of ["report-state-level", "raise-state-level"] as const)
    secured.apply(ROOT, { kind, level: 15, members: ["a"] });
  assert.deepEqual(outcomes(), ["permission-denied", "invalid-credential"]);
});
