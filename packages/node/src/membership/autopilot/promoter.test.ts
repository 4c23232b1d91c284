import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import type { Member } from "@caucus/raft";
import {
  changed,
  FIVE_MEMBERS,
  memberWith,
  silenced,
  stateOf,
} from "../../../test/autopilot-states.ts";
import type { AutopilotLimits } from "./autopilot-options.ts";
import type { AutopilotState } from "./autopilot-state.ts";
import type { DecidedChange } from "./membership-changes.ts";
import { decideDeadLearner, decideVoters, explainKept, explainLearner } from "./promoter.ts";

const LIMITS: AutopilotLimits = {
  replaceAfterMs: 10_000,
  reachableMs: 1_000,
  settleMs: 10_000,
  deadVoterAfterMs: 300_000,
};
const DEAD_MS = 300_000;

const [ONE, TWO, THREE, FOUR, FIVE] = FIVE_MEMBERS;
const SIX = memberWith("6", 6);
const SEVEN = memberWith("7", 7);
/** A new key for label 2. */
const NEW_TWO = memberWith("a", 2);

function decide(state: AutopilotState): DecidedChange | undefined {
  return decideVoters(state, LIMITS);
}

function automatic(state: AutopilotState, paused: readonly number[] = []): AutopilotState {
  return { ...state, policy: { automatic: true, paused } };
}

function assertVoters(state: AutopilotState, voters: readonly Member[]): void {
  const found = decide(state);
  assert.ok(found !== undefined, "nothing is decided");
  assert.deepEqual(
    found.change.voters,
    voters.map(({ key }) => key),
  );
  assert.equal(found.change.expectedConfigurationIndex, state.configurationIndex);
}

function assertNothing(state: AutopilotState, why: string): void {
  assert.equal(decide(state), undefined, why);
}

describe("when nothing is changed at all", () => {
  const ripe = stateOf([ONE], [TWO, THREE]);

  it("N32: before the leader has begun, during another change, and while the voters are new", () => {
    assert.ok(decide(ripe) !== undefined);
    assertNothing(
      { ...ripe, isSettled: false },
      "not committed in its term, or a change is under way",
    );
    const joint = { ...ripe.configuration, outgoing: [ONE.key] };
    assertNothing({ ...ripe, configuration: joint }, "joint");
    assertNothing({ ...ripe, votersSinceMs: 9_999 }, "the voters are new");
    assert.ok(decide({ ...ripe, votersSinceMs: 10_000 }) !== undefined);
  });
});

describe("growth", () => {
  it("N11: the number of voters stays odd: 1, 3, 5 and no more", () => {
    assertNothing(stateOf([ONE], [TWO]), "a second one stays a learner");
    assertVoters(stateOf([ONE], [TWO, THREE]), [ONE, TWO, THREE]);
    assertVoters(stateOf([ONE], [FOUR, THREE, TWO]), [ONE, TWO, THREE]);
    assertNothing(stateOf([ONE, TWO, THREE], [FOUR]), "one spare");
    assertVoters(stateOf([ONE, TWO, THREE], [FOUR, FIVE]), [ONE, TWO, THREE, FOUR, FIVE]);
    assertNothing(stateOf([ONE, TWO, THREE, FOUR, FIVE], [SIX, SEVEN]), "five are enough");
    assertVoters(stateOf([ONE, TWO], [THREE]), [ONE, TWO, THREE]);
  });

  it("N11: only of learners that may vote and have caught up", () => {
    const state = stateOf([ONE], [TWO, THREE]);
    assertNothing(
      { ...state, candidates: new Set([TWO.key]) },
      "an operator's learner is no company",
    );
    assertNothing(changed(state, THREE, { lagMs: 1_000 }), "it lags");
    assertNothing(
      changed(state, THREE, { isReplicating: false }),
      "it is probed or gets a snapshot",
    );
    assertNothing(silenced(state, THREE, 1_000), "it does not answer");
  });

  it("N34: only while a quorum of the old voters answers", () => {
    const state = stateOf([ONE, TWO, THREE], [FOUR, FIVE]);
    assertVoters(silenced(state, THREE, DEAD_MS), [ONE, TWO, THREE, FOUR, FIVE]);
    assertNothing(
      silenced(silenced(state, THREE, 9_000), TWO, 9_000),
      "the new ones would be three",
    );
  });
});

describe("a replacement", () => {
  const replacement = silenced(stateOf([ONE, TWO, THREE], [NEW_TWO]), TWO, 20_000);

  it("N10: is swapped for the silent voter of its label in one change", () => {
    assertVoters(replacement, [ONE, THREE, NEW_TWO]);
  });

  it("N10: waits while it lags, while the old voter answers, or without both quorums", () => {
    assertNothing(changed(replacement, NEW_TWO, { lagMs: 1_000 }), "it lags");
    assertNothing(silenced(replacement, TWO, 10), "the old voter answers");
    // Of the old voters, only the leader answers. Of the new ones, the leader and the learner do.
    assertNothing(silenced(replacement, THREE, 5_000), "no quorum of the old ones");
  });
});

describe("the long dead", () => {
  const state = automatic(stateOf([ONE, TWO, THREE], [FOUR]));
  const dead = silenced(state, THREE, DEAD_MS);

  it("N33: are swapped for a spare learner, the longest dead first", () => {
    assertVoters(dead, [ONE, TWO, FOUR]);
    const five = automatic(stateOf([ONE, TWO, THREE, FOUR, FIVE], [SEVEN, SIX]));
    const two = silenced(silenced(five, TWO, DEAD_MS), FOUR, DEAD_MS + 1);
    assertVoters(two, [ONE, TWO, THREE, FIVE, SIX]);
  });

  it("N33: not while gossip or Raft has heard of them, nor without a spare", () => {
    assertNothing(silenced(state, THREE, DEAD_MS - 1), "not long enough");
    assertNothing(silenced(state, THREE, DEAD_MS, 10), "gossip sees it");
    assertNothing(silenced(state, THREE, 10, DEAD_MS), "Raft hears it");
    assertNothing(automatic(silenced(stateOf([ONE, TWO, THREE]), THREE, DEAD_MS)), "no spare");
    assertNothing({ ...dead, candidates: new Set() }, "nobody may");
    assertNothing(silenced(dead, FOUR, 5_000), "the spare is silent");
  });

  it("N278: are not removed while members return from an outage", () => {
    assertNothing({ ...dead, returnSinceMs: DEAD_MS - 1 }, "the voter may be next");
    assertVoters({ ...dead, returnSinceMs: DEAD_MS }, [ONE, TWO, FOUR]);
  });

  it("N33: only where membership is automatic, and never of a label that is paused", () => {
    assertNothing({ ...dead, policy: { automatic: false, paused: [] } }, "off");
    assertNothing(automatic(dead, [3]), "paused");
  });

  it("N34: never where a quorum of the old or of the new voters does not answer now", () => {
    assertNothing(silenced(dead, TWO, 5_000), "one of three old voters");
    const four = automatic(stateOf([ONE, TWO, THREE, FOUR], [FIVE]));
    assertNothing(
      silenced(silenced(four, THREE, DEAD_MS), FOUR, DEAD_MS),
      "two of four old voters, though three of four new ones",
    );
  });
});

test("N37: each learner is told why it is no voter", () => {
  const why = (state: AutopilotState, member: Member): string =>
    explainLearner(state, LIMITS, member);
  assert.match(
    why(stateOf([ONE], [TWO]), TWO),
    /2 voters tolerate no more failures than 1; .* the next learner/,
  );
  assert.match(
    why(stateOf([ONE], [TWO], { candidates: new Set() }), TWO),
    /is off, .* cluster promote 2$/,
  );
  const paused = stateOf([ONE], [TWO], {
    candidates: new Set(),
    policy: { automatic: true, paused: [2] },
  });
  assert.match(why(paused, TWO), /an operator made it one/);
  assert.match(
    why(changed(stateOf([ONE], [TWO]), TWO, { lagMs: 60_000 }), TWO),
    /not yet caught up/,
  );
  assert.match(why(silenced(stateOf([ONE], [TWO]), TWO, 2_000), TWO), /does not answer/);
  const replacement = silenced(stateOf([ONE, TWO, THREE], [NEW_TWO]), TWO, 20_000);
  assert.match(
    why(replacement, NEW_TWO),
    /^node 2 is a learner: it will replace .* silent for 20000 ms$/,
  );
  const full = stateOf([ONE, TWO, THREE, FOUR, FIVE], [SIX]);
  assert.match(why(full, SIX), /there are 5 voters/);
  assert.match(why({ ...full, votersSinceMs: 5 }, SIX), /changed less than 10000 ms ago/);
});

test("N240: near the limit of members, the learner that has been dead longest is removed", () => {
  const removed = (count: number, deadMs: number, adapt = automatic): number[] => {
    const live = Array.from({ length: count - 5 }, (_, at) => memberWith(`x${at}-`, 10 + at));
    const all = silenced(stateOf([ONE, TWO, THREE], [FOUR, FIVE, ...live]), THREE, 9 * deadMs);
    const state = adapt(silenced(silenced(all, FOUR, deadMs), FIVE, deadMs + 1));
    const { members } = decideDeadLearner(state, LIMITS)?.change ?? state.configuration;
    return state.configuration.members
      .filter((each) => !members.includes(each))
      .map(({ label }) => label);
  };
  assert.deepEqual([removed(48, 1e9), removed(49, 3e6), removed(49, 4e6)], [[], [], [5]]);
  assert.deepEqual([removed(64, DEAD_MS / 2), removed(64, DEAD_MS)], [[], [5]]);
  assert.deepEqual(
    removed(64, 1e9, (state) => state),
    [],
  );
  assert.deepEqual(
    removed(64, 1e9, (state) => automatic(state, [5])),
    [4],
  );
  assert.deepEqual(
    removed(64, 1e9, (state) => automatic(silenced(state, FIVE, 2e9, 0))),
    [4],
  );
});

describe("a dead voter in a cluster with zones", () => {
  const memberOf = (label: number): Member => memberWith(`x${label}-`, label);
  /** Each letter is the zone of one member, whose labels count from 1. A capital one is dead. */
  function zoned(voters: string, learners: string, demoted: number[] = []): AutopilotState {
    const all = [...voters, ...learners].map((zone, at) => ({ zone, ...memberOf(at + 1) }));
    const state = stateOf(all.slice(0, voters.length), all.slice(voters.length), {
      placements: new Map(
        all.map(({ key, zone }) => [key, { zone: zone.toLowerCase(), isStandby: false }]),
      ),
      demoted: new Set(demoted.map((label) => memberOf(label).key)),
    });
    return all
      .filter(({ zone }) => zone < "a")
      .reduce((before, dead) => silenced(before, dead, 1e9 - dead.label), automatic(state));
  }
  const removedBy = (decider: typeof decideVoters, state: AutopilotState): number[] => {
    const { members } = decider(state, LIMITS)?.change ?? state.configuration;
    return state.configuration.members
      .filter((each) => !members.includes(each))
      .map(({ label }) => label);
  };

  it("N276: stays a learner only if the spread needs it", () => {
    for (const [voters, learners, removed] of [
      ["abC", "a", []],
      ["abC", "aC", []],
      ["abcdE", "a", []],
      // The first of two replacements has already cost the zone that the second can't cost again.
      ["bbbcA", "bA", []],
      ["abC", "ac", [3]],
      ["abC", "d", [3]],
      ["aaB", "a", [3]],
      ["aaA", "a", [3]],
      ["abbcA", "c", [5]],
    ] as const) {
      const state = zoned(voters, learners);
      assert.equal(decide(state)?.change.voters.includes(memberOf(voters.length).key), false);
      assert.deepEqual(removedBy(decideVoters, state), removed, `${voters} ${learners}`);
    }
  });

  it("N270: keeps the voters from growing beyond what its return could mend", () => {
    assertNothing(zoned("aba", "Caa"), "three of five would be in zone a");
    assertNothing(zoned("aba", "CCaa"), "only one of them may return");
    assert.equal(decide(zoned("aba", "aa"))?.change.voters.length, 5);
  });

  it("N276: is named while it is kept, and outlasts the limit of members", () => {
    const state = zoned("aba", "C", [4]);
    const why = /^node 4 is a learner: it does not answer, .* the voters need zone c\./;
    assert.match(explainLearner(state, LIMITS, memberOf(4)), why);
    assert.match(explainKept(state, LIMITS).join(), why);
    assert.deepEqual(explainKept(zoned("abc", "C"), LIMITS), []);
    assert.deepEqual(removedBy(decideDeadLearner, zoned("aba", `C${"a".repeat(60)}`)), []);
    assert.deepEqual(removedBy(decideDeadLearner, zoned("aba", "C".repeat(61), [4])), [5]);
  });

  it("N277: is removed once other members have restored the spread for long enough", () => {
    const restored = zoned("abc", "CC", [5]);
    const removed = (state: AutopilotState): number[] => removedBy(decideDeadLearner, state);
    assert.deepEqual(removed(restored), [5]);
    assert.deepEqual(removed(zoned("abd", "C", [4])), [4]);
    for (const [why, state] of Object.entries({
      "a spare": zoned("abc", "C"),
      "not restored": zoned("aba", "C", [4]),
      "it can't restore the spread alone": zoned("aaa", "C", [4]),
      "its successor is silent": silenced(restored, memberOf(3), 5_000),
      "it may be starting": { ...restored, votersSinceMs: DEAD_MS - 1 },
      "it is back": silenced(restored, memberOf(5), 1e9, 0),
      "an operator manages it": automatic(restored, [5]),
    }))
      assert.deepEqual(removed(state), [], why);
  });
});

test("N272: a voter that has become a standby gives up its vote, unless the cluster needs it", () => {
  const placements = new Map([[ONE.key, { zone: "", isStandby: true }]]);
  const three = stateOf([ONE, TWO, THREE], [], { placements });
  assertVoters(three, [TWO, THREE]);
  assertVoters(stateOf([ONE, TWO, THREE], [FOUR], { placements }), [TWO, THREE, FOUR]);
  assert.equal(decide(silenced(three, TWO, 5_000)), undefined);
  assert.equal(decide(stateOf([ONE], [], { placements })), undefined);
});
