import assert from "node:assert/strict";
import { test } from "node:test";
import { type Principal, readAuthRecord, readCounters } from "../src/index.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

function user(name: string, roles: string[], id?: string) {
  const password = id === undefined ? undefined : { id, hash: "hash" };
  return { kind: "user", name, roles, isDisabled: false, password } as const;
}

test("K135: several records change together, or not at all", () => {
  const secured = new SecuredState(10);
  secured.role("old", []);
  const { version } = readCounters(secured.state).auth;
  const change = (ifVersion: number, ...puts: ReturnType<typeof user>[]) => {
    const deletions = [{ table: "role", name: "old" }] as const;
    const result = secured.apply(ROOT, { kind: "change-auth-records", ifVersion, puts, deletions });
    const has = (table: "role" | "user", name: string) =>
      readAuthRecord(secured.state, table, name) !== undefined;
    return [result.kind === "done" && result.count, has("user", "user:a"), has("role", "old")];
  };
  assert.deepEqual(change(version - 1, user("user:a", [])), [0, false, true]);
  assert.deepEqual(change(version, user("user:a", []), user("user:b", ["no"])), [
    false,
    false,
    true,
  ]);
  assert.deepEqual(change(version, user("user:a", [])), [1, true, false]);
});

test("K136: a password stands until it changes, and its user's roles count for a certificate", () => {
  const secured = new SecuredState(10);
  for (const name of ["a", "b"]) secured.role(name, [grant(name, "write")]);
  secured.store(user("user:app", ["a"], "1"));
  secured.store(user("cert:app", ["b"]));
  const writes = (who: Principal) =>
    ["a", "b"].filter((key) => secured.outcome(who, put(key)) === "ok");
  const first = { kind: "password", name: "app", passwordId: "1" } as const;
  const certificate = { kind: "certificate", name: "app", expiresAtMs: 0 } as const;
  assert.deepEqual([writes(first), writes(certificate)], [["a"], ["a", "b"]]);
  secured.store(user("user:app", ["a"], "2"));
  assert.deepEqual([writes(first), writes({ ...first, passwordId: "2" })], [[], ["a"]]);
  secured.store({ ...user("user:app", ["a"]), isDisabled: true });
  assert.deepEqual(writes(certificate), []);
});

test("K136: below level 10, no user can have a password", () => {
  const command = { kind: "put-auth-record", record: user("user:app", []) } as const;
  assert.match(new SecuredState(9).outcome(ROOT, command), /^state-level/);
});
