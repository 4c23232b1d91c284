import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import { readHoldings } from "../src/core/auth/quota-records.ts";
import {
  checkRecord,
  getRecord,
  isSwept,
  NO_BACKUPS,
  readAuthRecord,
  readBackupStatus,
  readOrigins,
  restoreState,
  revisionProblem,
} from "../src/index.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

const RESTORATION = { origin: "old", nowMs: Date.UTC(2027, 0), revokesTokens: false };
const GRANT = { kind: "grant-lease", lease: 0n, ttlMs: 10_000 } as const;

test("K110: a restored state has the same keys, no history, and gives out no number twice", () => {
  const secured = new SecuredState();
  const { state } = secured;
  for (const value of ["1", "x".repeat(2_000), "3"]) secured.apply(ROOT, put("k", value));
  const before = getRecord(state, encodeUtf8("k"));
  restoreState(state, { ...RESTORATION, nowMs: 0 });
  const { lastSession, leases, revision } = state.counters;
  assert.deepEqual([revision, lastSession, leases.lastGrant], [1e9 + 4, 1e9, 1e9]);
  assert.deepEqual(revisionProblem(state, 5), { kind: "compacted", oldest: revision });
  while (!isSwept(state.counters.history)) secured.apply(ROOT, { kind: "sweep-history" });
  assert.deepEqual([state.counters.history.bytes, state.counters.history.revisions], [0, 0]);
  assert.deepEqual(getRecord(state, encodeUtf8("k")), before);
});

test("K110: a later restore of an older backup begins above an earlier restore", () => {
  const [newer, older] = [new SecuredState(), new SecuredState()];
  newer.apply(ROOT, put("k"));
  restoreState(newer.state, RESTORATION);
  restoreState(older.state, { ...RESTORATION, nowMs: RESTORATION.nowMs + 1_000 });
  assert.equal(older.state.counters.revision - newer.state.counters.revision, 100_000);
});

test("K110: sessions and invitations end; leases stay, and tokens unless they are to be revoked", () => {
  const secured = new SecuredState();
  const { state } = secured;
  const user = secured.user("app", grant("k", "read", "write", "lock"));
  secured.token("invited", [], { isInvitation: true });
  secured.apply(user, { kind: "open-session" });
  const granted = secured.apply(user, GRANT);
  assert.ok(granted.kind === "lease");
  const claim = { lock: encodeUtf8("k"), lease: granted.lease, value: Uint8Array.of(1) };
  secured.apply(ROOT, { kind: "acquire-lock", ...claim, mayWait: false });
  secured.apply(ROOT, { kind: "set-node", label: 1, address: "old:1" });
  for (const value of ["x".repeat(2_000), "2"]) secured.apply(user, put("k", value));
  const all = state.scan({ from: new Uint8Array(), to: undefined, limit: 1_000 });
  assert.equal(new Set(all.map(checkRecord)).size, 14, "a backup can decode every kind of record");

  assert.equal(restoreState(state, RESTORATION), 1);
  const session = { session: 1, sequence: 1, lowestUnanswered: 1 };
  assert.match(secured.outcome(user, put("k"), { session }), /^session-expired/);
  assert.deepEqual(readHoldings(state, "token:app"), { leases: 1, sessions: 0 });
  assert.equal(secured.outcome(user, put("k")), "ok");
  assert.equal(restoreState(state, { ...RESTORATION, origin: "next", revokesTokens: true }), 0);
  assert.match(secured.outcome(user, put("k")), /^invalid-credential/);
  assert.deepEqual(readOrigins(state), ["next", "old"]);
});

test("K110: revoking the tokens ends sign-ins too", () => {
  const secured = new SecuredState(10);
  const password = { id: "1", hash: "hash" };
  secured.store({ kind: "user", name: "user:app", roles: ["writer"], isDisabled: false, password });
  const signedIn = { kind: "password", name: "app", passwordId: "1" } as const;
  restoreState(secured.state, RESTORATION);
  assert.equal(secured.outcome(signedIn, put("k")), "ok");
  restoreState(secured.state, { ...RESTORATION, origin: "next", revokesTokens: true });
  assert.match(secured.outcome(signedIn, put("k")), /^invalid-credential/);
  assert.equal(readAuthRecord(secured.state, "user", "user:app")?.password?.hash, "hash");
});

test("of two changes of the same status of backups, the first counts; only members make any", () => {
  const change = (label: number, error = "") =>
    ({ kind: "set-backup-status", status: { ...NO_BACKUPS, version: 1, label, error } }) as const;
  assert.match(new SecuredState(5).outcome(ROOT, change(1)), /^state-level/);
  const secured = new SecuredState(6);
  assert.match(secured.outcome(secured.token("cron", ["backup"]), change(1)), /^permission-denied/);
  assert.match(secured.outcome(ROOT, change(1, "x".repeat(1_025))), /error must have at most 1024/);
  for (const label of [2, 3]) secured.apply(ROOT, change(label));
  assert.equal(readBackupStatus(secured.state).label, 2);
});
