import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { type Configuration, EMPTY_CONFIGURATION, type Member } from "@caucus/raft";
import { MemberEvents, surveyMembers } from "./member-reports.ts";

function memberOf(label: number): Member {
  const key = label.toString(16).padStart(32, "0");
  return { key, label, rpcAddress: `h${label}:1`, apiAddress: `h${label}:1` };
}

function among(voters: readonly number[], learners: readonly number[] = []): Configuration {
  return {
    ...EMPTY_CONFIGURATION,
    members: [...voters, ...learners].map(memberOf),
    voters: voters.map((label) => memberOf(label).key),
  };
}

test("each election and change of members is noted once, but not those whom a new node finds", () => {
  const events = new MemberEvents();
  const first = among([1, 2]);
  events.note(0, undefined, EMPTY_CONFIGURATION, 10);
  events.note(1, 1, first, 20);
  events.note(1, 1, first, 30);
  events.note(1, 1, among([1, 2], [3]), 40);
  events.note(2, undefined, among([1, 2], [3]), 50);
  events.note(2, 3, among([1, 3]), 60.5);
  assert.deepEqual(events.all, [
    { atMs: 20, text: "node 1 leads in term 1" },
    { atMs: 40, text: "node 3 has become a learner" },
    { atMs: 60, text: "node 3 leads in term 2" },
    { atMs: 60, text: "node 3 has become a voter" },
    { atMs: 60, text: "node 2 has been removed" },
  ]);
});

test("only the latest 32 events are kept", () => {
  const events = new MemberEvents();
  for (let term = 1; term <= 40; term++) events.note(term, 1, among([1]), term);
  assert.deepEqual([events.all.length, events.all[0]?.atMs], [32, 9]);
});

test("a silent member, and a stranger at its address, have no report", async () => {
  const admin = async (address: string) => {
    if (address === "h2:1") throw new CaucusError("timeout", "no answer");
    return { kind: "failed", error: { code: "not_found", message: "refused" } };
  };
  const surveys = await surveyMembers({
    calls: { admin },
    raft: { configuration: () => among([2, 3]) },
    self: memberOf(1),
  } as unknown as Parameters<typeof surveyMembers>[0]);
  assert.deepEqual(surveys, [
    { label: 2, report: undefined },
    { label: 3, report: undefined },
  ]);
});
