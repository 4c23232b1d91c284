import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_CONFIGURATION, type Member } from "@caucus/raft";
import { decideLevel, explainLevel, type LevelView } from "./level-rules.ts";

const MEMBERS: readonly Member[] = ["a", "b", "c"].map((key, place) => ({
  key,
  label: place + 1,
  rpcAddress: "h:1",
  apiAddress: "h:2",
}));

function viewOf(
  reports: Readonly<Record<string, number>>,
  change: Partial<LevelView> = {},
): LevelView {
  return {
    self: "a",
    isLeader: true,
    known: 3,
    level: 2,
    reports: new Map(Object.entries(reports)),
    configuration: {
      ...EMPTY_CONFIGURATION,
      voters: ["a", "b"],
      learners: ["c"],
      members: MEMBERS,
    },
    ...change,
  };
}

test("N54: a member reports what it knows when the state says otherwise of it", () => {
  const own = { kind: "report-state-level", level: 3, members: ["a"] };
  assert.deepEqual(decideLevel(viewOf({ b: 3, c: 3 }, { isLeader: false })), own);
  assert.deepEqual(decideLevel(viewOf({ a: 2 })), own, "upgraded");
  assert.deepEqual(decideLevel(viewOf({ a: 4, b: 4, c: 4 })), own, "rolled back");
  assert.equal(decideLevel(viewOf({}, { self: "x" })), undefined, "no member");
});

test("N54: the leader raises the level as far as every member has reported", () => {
  const all = { a: 3, b: 3, c: 3 };
  const raise = { kind: "raise-state-level", level: 3, members: ["a", "b", "c"] };
  assert.deepEqual(decideLevel(viewOf(all)), raise);
  assert.deepEqual(decideLevel(viewOf({ ...all, b: 5 })), raise);
  assert.equal(decideLevel(viewOf(all, { isLeader: false })), undefined);
  assert.equal(decideLevel(viewOf({ ...all, c: 2 })), undefined, "a learner counts as well");
  assert.equal(decideLevel(viewOf({ a: 3, b: 3 })), undefined, "nothing was heard of node 3");
  assert.equal(decideLevel(viewOf(all, { level: 3 })), undefined);
});

test("N54: it is said who holds the level back", () => {
  const [first, second, third] = explainLevel(viewOf({ a: 3, b: 2 }));
  assert.match(first ?? "", /^the state level is 2; it rises to 3 automatically/);
  assert.match(second ?? "", /^node 2 knows only level 2: start it with a newer build/);
  assert.match(third ?? "", /^node 3 has not yet reported/);
  const settled = explainLevel(viewOf({ a: 2, b: 2, c: 2 }, { known: 2 }));
  assert.deepEqual(settled, ["the state level is 2, which every member supports"]);
});
