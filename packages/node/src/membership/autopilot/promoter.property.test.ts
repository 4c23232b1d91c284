/** Property tests: whatever a leader sees, its decisions follow the rules. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Configuration,
  type Member,
  type MemberKey,
  memberOf,
  planChange,
} from "@caucus/raft";
import * as fc from "fast-check";
import { memberWith, stateOf } from "../../../test/autopilot-states.ts";
import type { AutopilotLimits } from "./autopilot-options.ts";
import type { AutopilotState, PeerState } from "./autopilot-state.ts";
import { decideVoters } from "./promoter.ts";

const LIMITS: AutopilotLimits = {
  replaceAfterMs: 10_000,
  reachableMs: 1_000,
  settleMs: 10_000,
  deadVoterAfterMs: 60_000,
};

/** Nine members. The last two reuse the labels of the first two. */
const POOL: readonly Member[] = [
  ...["1", "2", "3", "4", "5", "6", "7"].map((digit) => memberWith(digit, Number(digit))),
  memberWith("8", 1),
  memberWith("9", 2),
];

/** Usually generates the first value. */
function mostly<T>(usual: T, ...others: readonly T[]): fc.Arbitrary<T> {
  return fc.oneof(
    { weight: 4, arbitrary: fc.constant(usual) },
    { weight: 1, arbitrary: fc.constantFrom(...others) },
  );
}

/** Healthy, in a random state, or dead for a long time. */
const peers: fc.Arbitrary<Omit<PeerState, "key">> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      matchIndex: mostly(100, 0),
      lagMs: mostly(10, 999, 1_000, Number.POSITIVE_INFINITY),
      silentMs: mostly(10, 0, 999, 1_000, 30_000),
      gossipSilentMs: mostly(10, 59_999, 60_000),
      isReplicating: mostly(true, false),
      hasAnswered: mostly(true, false),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      matchIndex: fc.constant(100),
      lagMs: fc.constant(10),
      silentMs: mostly(90_000, 60_000, 59_999),
      gossipSilentMs: mostly(90_000, 60_000, 59_999),
      isReplicating: fc.boolean(),
      hasAnswered: fc.boolean(),
    }),
  },
);

/** The first voter leads. The others are in random states. */
const states: fc.Arbitrary<AutopilotState> = fc
  .record({
    order: fc.shuffledSubarray([...POOL], { minLength: 1 }),
    voters: fc.integer({ min: 1, max: 6 }),
    states: fc.array(peers, { minLength: POOL.length, maxLength: POOL.length }),
    isSettled: mostly(true, false),
    votersSinceMs: mostly(10_000, 0, 9_999, Number.POSITIVE_INFINITY),
    asking: fc.subarray([...POOL], { minLength: 6 }),
    automatic: mostly(true, false),
    paused: fc.subarray([1, 2, 3]),
  })
  .map((drawn) => {
    const voters = withoutTwins(drawn.order.slice(0, drawn.voters));
    const learners = drawn.order.slice(drawn.voters);
    const state = stateOf(voters, learners);
    return {
      ...state,
      isSettled: drawn.isSettled,
      votersSinceMs: drawn.votersSinceMs,
      candidates: new Set(drawn.asking.map(({ key }) => key)),
      policy: { automatic: drawn.automatic, paused: drawn.paused },
      peers: state.peers.map((peer, place) =>
        peer.key === state.self ? peer : { ...peer, ...drawn.states[place], key: peer.key },
      ),
    };
  })
  .filter(({ configuration }) => isPossible(configuration));

/** Keeps only the first member with each label, because no two voters share one. */
function withoutTwins(members: readonly Member[]): readonly Member[] {
  return members.filter(
    (member, place) => members.findIndex(({ label }) => label === member.label) === place,
  );
}

/** Whether each label has at most one learner. */
function isPossible({ learners, members }: Configuration): boolean {
  const labels = learners.map((key) => members.find((member) => member.key === key)?.label);
  return new Set(labels).size === labels.length;
}

function isQuorum({ peers: known, self }: AutopilotState, voters: readonly MemberKey[]): boolean {
  const answering = voters.filter(
    (key) =>
      key === self ||
      known.some((peer) => peer.key === key && peer.hasAnswered && peer.silentMs < 1_000),
  );
  return answering.length * 2 > voters.length;
}

test("N11, N32, N33, N34: every decision is one that the rules allow, and that the core accepts", async () => {
  const decided = { growth: 0, replacement: 0, dead: 0 };
  await fc.assert(
    fc.property(states, (state) => {
      const found = decideVoters(state, LIMITS);
      if (found === undefined) return;
      const { configuration, policy } = state;
      const { change } = found;
      const labelOf = (key: MemberKey): number => memberOf(configuration, key)?.label ?? 0;
      const added = change.voters.filter((key) => !configuration.voters.includes(key));
      const dropped = configuration.voters.filter((key) => !change.voters.includes(key));

      assert.ok(state.isSettled && state.votersSinceMs >= LIMITS.settleMs, "N32");
      assert.equal(change.expectedConfigurationIndex, state.configurationIndex, "N32");
      assert.equal(planChange(configuration, change).kind, "planned", "the core refuses it");
      assert.ok(isQuorum(state, configuration.voters) && isQuorum(state, change.voters), "N34");
      assert.ok(!dropped.includes(state.self), "the leader never drops itself");
      for (const key of added) {
        const peer = state.peers.find((other) => other.key === key);
        assert.ok(state.candidates.has(key) && peer?.isReplicating === true);
        assert.ok(peer.silentMs < 1_000 && peer.lagMs < 1_000, "it answers and has caught up");
      }
      if (dropped.length === 0) {
        decided.growth++;
        assert.ok(change.voters.length % 2 === 1 && change.voters.length <= 5, "N11");
        return;
      }
      const [out = "", into = ""] = [dropped[0], added[0]];
      assert.deepEqual([dropped.length, added.length], [1, 1], "a swap is of one for one");
      const silent = state.peers.find((peer) => peer.key === out);
      assert.ok(silent !== undefined && silent.silentMs >= 1_000, "nobody who answers is dropped");
      if (labelOf(out) === labelOf(into)) {
        decided.replacement++;
        return;
      }
      decided.dead++;
      assert.ok(policy.automatic && !policy.paused.includes(labelOf(out)), "N33");
      assert.ok(Math.min(silent.silentMs, silent.gossipSilentMs) >= 60_000, "N33");
    }),
    { numRuns: 20_000 },
  );
  for (const [kind, count] of Object.entries(decided)) {
    assert.ok(count >= 50, `${kind}: only ${count} were looked at`);
  }
});
