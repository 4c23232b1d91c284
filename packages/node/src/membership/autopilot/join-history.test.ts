import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { JoinRequest } from "@caucus/rpc";
import { CLUSTER, memberWith } from "../../../test/autopilot-states.ts";
import { JoinHistory } from "./join-history.ts";

function requestOf(digits: string, more: Partial<JoinRequest> = {}): JoinRequest {
  const member = { ...memberWith("1", 1), key: digits.padStart(32, "0") };
  return {
    cluster: CLUSTER,
    member,
    lastIndex: 0,
    isDiscovered: true,
    stateLevel: 2,
    ...more,
  };
}

function open(): { history: JoinHistory; clock: { nowMs: number } } {
  const clock = { nowMs: 100_000 };
  const history = new JoinHistory({ monotonicMs: () => clock.nowMs, wallMs: () => 0 });
  return { history, clock };
}

describe("those who ask", () => {
  it("are remembered for five seconds, with how they found the cluster", () => {
    const { history, clock } = open();
    const { key } = requestOf("a").member;
    history.recordRequest(requestOf("a"));
    assert.deepEqual([...history.recentRequests()], [[key, true]]);
    history.recordRequest(requestOf("a", { isDiscovered: false }));
    clock.nowMs += 5_000;
    assert.deepEqual([...history.recentRequests()], [[key, false]]);
    clock.nowMs += 1;
    assert.equal(history.recentRequests().size, 0);
  });

  it("N23: are known by what they had acknowledged", () => {
    const { history } = open();
    const { key } = requestOf("a").member;
    assert.equal(history.suspectIndex(key), 0);
    const older = requestOf("a", { lastIndex: 9 });
    history.recordRequest(older);
    history.recordLog(requestOf("a", { lastIndex: 9 }), 9);
    history.recordLog(older, 10);
    assert.equal(history.suspectIndex(key), 10);
    history.recordAnswer(key, "the leader is comparing its log");
    assert.equal(history.lastAnswer(key), "the leader is comparing its log");
    history.recordRequest(older);
    assert.equal(
      history.lastAnswer(key),
      "the leader is comparing its log",
      "until it is told more",
    );
  });

  it("are at most 1,024: who asked longest ago is forgotten first", () => {
    const { history } = open();
    for (let number = 1; number <= 1_025; number++) {
      history.recordRequest(requestOf(number.toString(16)));
      if (number === 1_000) history.recordRequest(requestOf("1"));
    }
    assert.equal(history.recentRequests().size, 1_024);
    assert.ok(history.recentRequests().has(requestOf("1").member.key));
    assert.ok(!history.recentRequests().has(requestOf("2").member.key));
  });
});
