import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import {
  ACL_RULES,
  type AclRecord,
  type AclRule,
  findLapsedClaims,
  type Principal,
  readAcl,
  restoreState,
  subjectsOfCommand,
  subjectsOfRights,
} from "../src/index.ts";
import { put, ROOT, SecuredState } from "./secured-state.ts";

const HASH = "a".repeat(64);
const TOKEN: Principal = { kind: "acl", hash: HASH };
const everywhere = (resource: AclRule["resource"], level: AclRule["level"], name = "") => ({
  resource,
  name,
  isPrefix: true,
  level,
});

function record(name: string, more: Partial<AclRecord> = {}, ...rules: AclRule[]): AclRecord {
  const own = {
    rules: ACL_RULES.encode(rules),
    digest: rules
      .map((each) => Object.values(each).join(""))
      .join()
      .slice(0, 64),
  };
  const empty = {
    alias: "",
    parent: "",
    links: [],
    expiresAtMs: 0,
    createIndex: 0,
    modifyIndex: 0,
  };
  return { kind: "acl", name, document: encodeUtf8("{}"), ...empty, ...own, ...more };
}

const token = (more: Partial<AclRecord>, ...rules: AclRule[]) =>
  record("token/t", { alias: `token/${HASH}`, ...more }, ...rules);
const putting = (of: AclRecord) => ({ kind: "put-auth-record", record: of }) as const;
const deleting = (name: string) => ({ kind: "delete-auth-record", table: "acl", name }) as const;

test("K143: a put replaces only what its author has read, and takes no name that another record has", () => {
  const secured = new SecuredState(11);
  secured.store(record("policy/1", { alias: "policy/a" }));
  const { modifyIndex } = readAcl(secured.state, "policy/1") as AclRecord;
  for (const refused of [
    record("policy/1"),
    record("policy/2", { alias: "policy/a" }),
    record("rule/1", { parent: "method/m" }),
  ])
    assert.match(secured.outcome(ROOT, putting(refused)), /changed meanwhile/);
  secured.store(record("policy/1", { alias: "policy/b", modifyIndex }));
  secured.store(record("policy/2", { alias: "policy/a" }));
  secured.apply(ROOT, deleting("policy/1"));
  assert.match(
    secured.outcome(ROOT, putting(record("policy/1", { modifyIndex }))),
    /changed meanwhile/,
  );
  secured.store(record("policy/3", { alias: "policy/b" }));
  assert.match(
    secured.outcome(ROOT, deleting("policy/00000000-0000-0000-0000-000000000001")),
    /built-in/,
  );
  assert.match(
    secured.outcome(ROOT, putting(record("policy/4", { rules: Uint8Array.of(9) }))),
    /^invalid/,
  );
});

test("K142: each entry is judged by the policies of that moment, until the token or its method ends", () => {
  const secured = new SecuredState(11);
  secured.store(record("method/m"));
  secured.store(record("role/r", { links: ["policy/closed"] }));
  secured.store(token({ links: ["role/r"], parent: "method/m" }, everywhere("key", "write")));
  assert.equal(secured.outcome(TOKEN, put("vault/a")), "ok");
  secured.store(record("policy/closed", {}, everywhere("key", "deny", "vault/")));
  assert.match(
    secured.outcome(TOKEN, put("vault/a")),
    /^permission-denied: consul:t may not write/,
  );
  assert.equal(secured.outcome(TOKEN, put("other")), "ok");
  assert.match(
    secured.outcome(TOKEN, { kind: "grant-lease", lease: 1n, ttlMs: 9_000 }),
    /lacks session:write/,
  );
  assert.match(secured.outcome(TOKEN, deleting("policy/closed")), /^permission-denied/);
  secured.apply(ROOT, deleting("method/m"));
  secured.store(record("method/m"));
  assert.match(secured.outcome(TOKEN, put("other")), /^invalid-credential/);
});

test("a lock of a token lapses with it, and a restore can revoke it", () => {
  const secured = new SecuredState(11);
  secured.store(token({}, everywhere("key", "write"), everywhere("session", "write")));
  secured.apply(TOKEN, { kind: "grant-lease", lease: 1n, ttlMs: 9_000 });
  const claim = {
    kind: "acquire-lock",
    lock: encodeUtf8("l"),
    lease: 1n,
    value: encodeUtf8(""),
    mayWait: false,
  } as const;
  assert.equal(secured.outcome(TOKEN, claim), "ok");
  const { state } = secured;
  const lapsed = () => findLapsedClaims({ state, ...state.counters }, new Map()).releases.length;
  const restoring = (revokesTokens: boolean) =>
    restoreState(state, { origin: "0".repeat(32), nowMs: 1, revokesTokens });
  assert.deepEqual([restoring(false), lapsed(), restoring(true), lapsed()], [1, 0, 0, 1]);
});

test("below state level 11, there are no ACLs", () => {
  const secured = new SecuredState(10);
  assert.match(secured.outcome(ROOT, putting(token({}))), /^state-level/);
  assert.notEqual(secured.outcome({ kind: "acl", hash: "anonymous" }, put("a")), "ok");
});

test("K155: a secret of Consul is concerned only by the creation and the end of its own token", () => {
  const secured = new SecuredState(11);
  const { state } = secured;
  const commands = [putting(token({})), deleting("token/t"), putting(record("token/other"))];
  const concerns = () =>
    commands.map((command) =>
      subjectsOfRights({ state, auth: state.counters.auth, dateMs: 0 }, TOKEN)?.some((each) =>
        subjectsOfCommand(state, command).includes(each),
      ),
    );
  assert.deepEqual(concerns(), [true, false, false]);
  secured.store(token({}));
  assert.deepEqual(concerns(), [true, true, false]);
});
