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

type View = Parameters<MemberEvents["note"]>[0];

/** Node 1 gets these one after another, at the times 1, 2 and so on. Each has only what changes. */
function notedOf(...changes: readonly Partial<View>[]): readonly string[] {
  const events = new MemberEvents(memberOf(1).key);
  let view: View = { ...logged(0, EMPTY_CONFIGURATION), ...led(0), commitIndex: 0 };
  for (const [at, change] of changes.entries()) {
    view = { ...view, ...change };
    events.note(view, at + 1.5);
  }
  return events.all.map(({ atMs, text }) => `${atMs}: ${text}`);
}

function logged(index: number, configuration: Configuration) {
  return { configuration: { index, configuration } };
}

function led(term: number, leader?: number, vote = leader) {
  const keyOf = (label?: number) => (label ? memberOf(label).key : undefined);
  return { term, leader: keyOf(leader), vote: keyOf(vote) };
}

test("each election and change of members is noted once, but not those whom a new node finds", () => {
  const noted = notedOf(
    {},
    { ...led(1, 1), ...logged(1, among([1, 2])) },
    {},
    logged(2, among([1, 2], [3])),
    led(2),
    { ...led(2, 3), ...logged(3, among([1, 3])) },
  );
  assert.deepEqual(noted, [
    "2: node 1 leads in term 1",
    "4: node 3 has become a learner",
    "6: node 3 leads in term 2",
    "6: node 3 has become a voter",
    "6: node 2 has been removed",
  ]);
});

test("a node that joins notes nothing of the log that it catches up with", () => {
  const noted = notedOf(
    {},
    { ...led(4, 2, 0), ...logged(1, among([2])), commitIndex: 5 },
    { ...logged(7, among([2, 3])), commitIndex: 8 },
    { ...logged(20, among([2, 3, 4], [1])), commitIndex: 19 },
    logged(21, among([1, 2, 3, 4])),
  );
  assert.deepEqual(noted, ["5: node 1 has become a voter"]);
});

test("a member that returns notes neither the election before its start nor what it has missed", () => {
  const noted = notedOf({ ...led(4, 0, 2), ...logged(1, among([1, 2, 3])) }, led(4, 2), {
    ...led(5, 3, 0),
    ...logged(7, among([1, 2, 3], [4])),
    commitIndex: 8,
  });
  assert.deepEqual(noted, []);
});

test("a change that is dropped from the log is noted as undone", () => {
  const first = { ...logged(1, among([1, 2])), commitIndex: 1 };
  assert.deepEqual(notedOf(first, logged(2, among([1, 2], [3])), first), [
    "2: node 3 has become a learner",
    "3: node 3 has been removed",
  ]);
});

test("only the latest 32 events are kept", () => {
  const terms = Array.from({ length: 40 }, (_, at) => led(at + 1, 1));
  const noted = notedOf(logged(1, among([1])), ...terms);
  assert.deepEqual([noted.length, noted[0]], [32, "10: node 1 leads in term 9"]);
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
