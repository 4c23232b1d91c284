import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Member } from "@caucus/raft";
import type { JoinRequest } from "@caucus/rpc";
import {
  CLUSTER,
  FIVE_MEMBERS,
  memberWith,
  silenced,
  stateOf,
} from "../../../test/autopilot-states.ts";
import type { JoinLimits } from "./autopilot-options.ts";
import type { AutopilotState } from "./autopilot-state.ts";
import { decideJoin, type JoinDecision } from "./join-rules.ts";

const LIMITS: JoinLimits = { replaceAfterMs: 10_000, reachableMs: 1_000 };

const [ONE, TWO, THREE, FOUR] = FIVE_MEMBERS;
/** A new key for label 2. */
const NEW_TWO = memberWith("a", 2);

function requestOf(member: Member, more: Partial<JoinRequest> = {}): JoinRequest {
  return {
    cluster: CLUSTER,
    member,
    lastIndex: 100,
    isDiscovered: false,
    stateLevel: 2,
    ...more,
  };
}

function decide(state: AutopilotState, request: JoinRequest, suspectIndex = 0): JoinDecision {
  return decideJoin(state, request, suspectIndex, LIMITS);
}

function refusalOf(decision: JoinDecision): string {
  assert.ok(decision.kind === "reply" && decision.reply.kind === "refused", decision.kind);
  return decision.reply.message;
}

function isMember(decision: JoinDecision): boolean {
  return decision.kind === "reply" && decision.reply.kind === "member";
}

describe("a node that the leader knows", () => {
  const state = stateOf([ONE, TWO, THREE]);

  it("N7: is a member, and its new address is recorded against the configuration in force", () => {
    assert.ok(isMember(decide(state, requestOf(TWO))));
    const ofApi = decide(state, requestOf({ ...TWO, apiAddress: "elsewhere:2" }));
    assert.match(
      ofApi.kind === "change" ? ofApi.reason : "",
      /its API has moved .* to elsewhere:2/,
    );
    const moved = { ...TWO, rpcAddress: "elsewhere:1" };
    const decision = decide(state, requestOf(moved));
    assert.ok(decision.kind === "change");
    assert.deepEqual(decision.change.members, [ONE, THREE, moved]);
    assert.deepEqual(decision.change.voters, state.configuration.voters);
    assert.equal(decision.change.expectedConfigurationIndex, 7);
  });

  it("N23: is refused when its log has gone back", () => {
    const short = requestOf(TWO, { lastIndex: 99 });
    const first = decide(state, short);
    assert.ok(first.kind === "reply" && first.reply.kind === "wait", "it may be a newer answer");
    const second = decide(state, short, 100);
    assert.match(refusalOf(second), /acknowledged entry 100, but its log ends at 99/);
    assert.ok(isMember(decide(state, requestOf(TWO), 100)));
  });

  it("N56: is refused while its build does not know the state level, and so is a newcomer", () => {
    for (const member of [TWO, FOUR]) {
      const old = decide(state, requestOf(member, { stateLevel: 1 }));
      assert.match(
        refusalOf(old),
        /knows only state levels up to 1, but the cluster has state level 2/,
      );
    }
  });

  it("is refused under another label, and sent on when it means another cluster", () => {
    assert.match(refusalOf(decide(state, requestOf({ ...TWO, label: 9 }))), /belongs to label 2/);
    const elsewhere = decide(state, requestOf(TWO, { cluster: "d".repeat(32) }));
    assert.deepEqual(elsewhere, {
      kind: "reply",
      reply: { kind: "not-leader", leader: undefined },
    });
  });

  it("N8: is refused for ever once it was removed", () => {
    const { configuration } = state;
    const removed = { ...state, configuration: { ...configuration, removed: [FOUR.key] } };
    const decision = decide(removed, requestOf(FOUR));
    assert.ok(decision.kind === "reply" && decision.reply.kind === "removed");
    assert.match(decision.reply.message, /was removed .* can't return/);
    const early = decide({ ...removed, isSettled: false }, requestOf(FOUR));
    assert.ok(early.kind === "reply" && early.reply.kind === "wait", "it may be undone");
  });
});

describe("a node with a new key", () => {
  it("becomes a learner under a free label, but not during another change", () => {
    const decision = decide(stateOf([ONE, TWO, THREE]), requestOf(FOUR, { lastIndex: 0 }));
    assert.ok(decision.kind === "change");
    assert.deepEqual(decision.change.learners, [FOUR.key]);
    const busy = decide(stateOf([ONE], [], { isSettled: false }), requestOf(FOUR));
    assert.ok(busy.kind === "reply" && busy.reply.kind === "wait");
  });

  it("N9: takes a label over only after the holder's silence, and never from the leader", () => {
    const state = stateOf([ONE, TWO, THREE]);
    const after = (silentMs: number): JoinDecision =>
      decide(silenced(state, TWO, silentMs), requestOf(NEW_TWO, { lastIndex: 0 }));
    const timeout = [999, 1_000, 9_999, 10_000].map((silentMs) => {
      const decision = after(silentMs);
      return decision.kind === "ask-holders" ? decision.timeout : decision.kind;
    });
    assert.deepEqual(timeout, ["needed", "if-displaced", "if-displaced", "over"]);
    const late = after(10_000);
    assert.ok(late.kind === "ask-holders");
    assert.match(
      late.wait,
      /label 2 belongs to node 2 at h2:1 .* takes over after 10000 ms of silence$/,
    );
    assert.deepEqual(late.holders, [TWO]);
    assert.deepEqual(late.takeOver.learners, [NEW_TWO.key]);
    assert.deepEqual(late.takeOver.voters, state.configuration.voters);
    const leaders = { ...NEW_TWO, label: 1 };
    assert.match(
      refusalOf(decide(state, requestOf(leaders))),
      /^label 1 is in use by node 1 at h1:1 .* which is alive$/,
    );
  });

  it("N9: takes the place of an earlier replacement that was wiped in turn", () => {
    const again = memberWith("b", 2);
    const state = silenced(
      silenced(stateOf([ONE, TWO, THREE], [NEW_TWO]), TWO, 99_000),
      NEW_TWO,
      99_000,
    );
    const decision = decide(state, requestOf(again, { lastIndex: 0 }));
    assert.ok(decision.kind === "ask-holders");
    assert.deepEqual(decision.takeOver.learners, [again.key]);
  });
});

describe("a newcomer and the policy", () => {
  const open = stateOf([ONE, TWO, THREE]);
  const automatic = { ...open, policy: { automatic: true, paused: [] } };
  const waitOf = (decision: JoinDecision): string => {
    assert.ok(decision.kind === "reply" && decision.reply.kind === "wait", decision.kind);
    return decision.reply.message;
  };

  it("N36: a node that found the cluster by gossip is taken in only where membership is automatic, one told to join always", () => {
    const discovered = requestOf(FOUR, { isDiscovered: true, lastIndex: 0 });
    assert.match(
      waitOf(decide(open, discovered)),
      /is off in this cluster; add the node with .* add 4$/,
    );
    assert.equal(decide(automatic, discovered).kind, "change");
    assert.equal(decide(open, requestOf(FOUR, { lastIndex: 0 })).kind, "change");
    const replacement = requestOf(NEW_TWO, { isDiscovered: true, lastIndex: 0 });
    assert.match(waitOf(decide(open, replacement)), /is off in this cluster/);
  });

  it("N36: a label that an operator has removed stays out, however it comes back", () => {
    const paused = { ...open, policy: { automatic: true, paused: [4, 2] } };
    for (const isDiscovered of [true, false]) {
      const decision = decide(paused, requestOf(FOUR, { isDiscovered, lastIndex: 0 }));
      assert.match(
        waitOf(decision),
        /an operator has removed label 4; add the node with caucus cluster add 4/,
      );
      // The label still belongs to a member, so its node may return with a new disk.
      assert.equal(
        decide(paused, requestOf(NEW_TWO, { isDiscovered, lastIndex: 0 })).kind,
        "ask-holders",
      );
    }
  });
});
