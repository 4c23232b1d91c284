import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { type AgentLink, type GrantsAnswer, KnownUsers } from "../src/driver/known-users.ts";

function agent(expiresInMs?: number) {
  const member = { asked: 0, nowMs: 0, refusal: undefined as CaucusError | undefined };
  const rights = { cluster: "c" as string | undefined, version: 1 };
  const grantsOf = async (): Promise<GrantsAnswer> => {
    member.asked++;
    if (member.refusal !== undefined) throw member.refusal;
    const grants = { register: [], discover: [["web", "wec"]] } as const;
    return { grants, user: "token:u", expiresInMs, rightsVersion: rights.version, cluster: "c" };
  };
  const timers = { nowMs: () => member.nowMs, after: () => () => {}, random: () => 0 };
  const users = new KnownUsers({ rights, grantsOf } as unknown as AgentLink, timers, () => false);
  return { member, rights, users, user: users.userOf("t") };
}

test("V14: an agent asks again once rights have changed, and forgets a revoked token", async () => {
  const { member, rights, user } = agent();
  await user.require("discover", "Web-1");
  for (const name of ["db", ""])
    await assert.rejects(user.require("discover", name), { code: "permission_denied" });
  await assert.rejects(
    user.require("register", "web"),
    /token:u may not register the service "web"/,
  );
  assert.equal(member.asked, 1);
  rights.version++;
  member.refusal = new CaucusError("unauthenticated", "revoked");
  await assert.rejects(user.rights(), /revoked/);
  member.refusal = new CaucusError("unavailable", "no member");
  await assert.rejects(user.rights(), /no member/);
});

test("V14: without a member, a known token lasts until it expires, and no other is believed", async () => {
  const { member, user, users } = agent(60_000);
  await user.rights();
  member.refusal = new CaucusError("unavailable", "no member");
  member.nowMs = 59_000;
  await user.require("discover", "web");
  await assert.rejects(users.userOf("other").rights(), /no member/);
  member.nowMs = 60_000;
  await assert.rejects(user.rights(), /has expired/);
});

test("V14: a token that was checked before the first load counts in an outage, but in no other cluster", async () => {
  const { member, rights, user } = agent();
  rights.cluster = undefined;
  await user.rights();
  rights.cluster = "c";
  member.refusal = new CaucusError("unavailable", "no member");
  await user.require("discover", "web");
  rights.cluster = "d";
  await assert.rejects(user.rights(), /no member/);
});

test("V14: a known token waits six seconds for busy members, and their late refusal counts", async () => {
  const rights = { cluster: "c", version: 1 };
  const grants = { register: [], discover: [["web", "wec"]] };
  let answer = Promise.withResolvers<object>();
  answer.resolve({ grants, user: "token:u", rightsVersion: 1, cluster: "c" });
  const due = new Map<number, () => void>();
  const after = (ms: number, run: () => void) => {
    due.set(ms, run);
    return () => due.delete(ms);
  };
  const link = { rights, grantsOf: () => answer.promise } as unknown as AgentLink;
  const users = new KnownUsers(link, { nowMs: () => 0, after, random: () => 0 }, () => false);
  const user = users.userOf("t");
  await user.rights();
  rights.version++;
  answer = Promise.withResolvers();
  const waiting = user.require("discover", "web");
  (due.get(6_000) ?? assert.fail())();
  await waiting;
  await user.require("discover", "web");
  answer.reject(new CaucusError("unauthenticated", "revoked"));
  await setImmediate();
  await assert.rejects(user.rights(), /revoked/);
});

test("V14: a revoked token does not outlast a flood of questions", async () => {
  const { member, rights, user, users } = agent();
  await user.rights();
  member.refusal = CaucusError.overloaded("too many credentials wait");
  await assert.rejects(users.userOf("other").rights(), { code: "overloaded" });
  rights.version++;
  member.refusal = new CaucusError("unauthenticated", "revoked");
  await assert.rejects(user.rights(), /revoked/);
});
