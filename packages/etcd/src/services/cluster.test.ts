import assert from "node:assert/strict";
import { test } from "node:test";
import { shortId } from "../calls/member-view.ts";
import { find } from "./cluster.ts";

test("the id of a replacement never stands for the member that it is to replace", () => {
  const memberOf = (digit: string, label: number) => ({
    key: digit.repeat(32),
    label,
    rpcAddress: "",
    apiAddress: "",
  });
  const [learner, voter, other] = [memberOf("a", 4), memberOf("b", 4), memberOf("c", 5)];
  const configuration = {
    voters: [voter.key],
    outgoing: [],
    learners: [learner.key, other.key],
    members: [learner, voter, other],
  } as unknown as Parameters<typeof find>[0];
  for (const member of [voter, other])
    assert.equal(find(configuration, shortId(member.key)), member);
  assert.throws(() => find(configuration, shortId(learner.key)), /stands by to replace member b+;/);
});
