import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import type { RaftStatus } from "@caucus/raft";
import { FIVE_MEMBERS, stateOf } from "../../../test/autopilot-states.ts";
import { type ExplanationView, explain } from "./explanation.ts";

const [ONE, TWO, THREE, FOUR] = FIVE_MEMBERS;

/** The explanation that node 1 gives for three voters. The nodes in `silent` do not respond. */
function tell(
  changes: Partial<ExplanationView> = {},
  silent: readonly string[] = [],
  configuration: RaftStatus["configuration"] = stateOf([ONE, TWO, THREE]).configuration,
  role: RaftStatus["role"] = "leader",
): ReturnType<typeof explain> {
  return explain({
    raft: {
      role,
      term: 7,
      configuration,
      diskWaitMs: 0,
      peers: [] as const,
    } as Partial<RaftStatus> as RaftStatus,
    leader: ONE,
    isLeaderSilent: false,
    about: TWO.key,
    answers: (key) => !silent.includes(key),
    silentMs: () => 42_900,
    nonVoters: [],
    policy: { automatic: true, paused: [] },
    deadVoterAfterMs: 300_000,
    otherClusters: [],
    ...changes,
  });
}

describe("what is said of the leader", () => {
  it("N37: who it is, or that it does not answer, or why there is none", () => {
    assert.deepEqual(tell().leader, ["node 1 at h1:1 leads in term 7"]);
    const silent = tell({ isLeaderSilent: true }, [], undefined, "follower").leader.join("; ");
    assert.match(
      silent,
      /^node 1 at h1:1 led in term 7, but does not answer: .* 2 of the 3 voters/,
    );
    assert.match(silent, /silent: 1; .* an election should follow soon$/);
    const none = tell({ leader: undefined }, [TWO.key, THREE.key], undefined, "follower").leader;
    assert.match(none.join("; "), /^no leader is known in term 7: .* 2 of the 3 voters 1, 2, 3/);
    assert.match(
      none.join("; "),
      /silent: 2, 3; this node reaches too few .* others may still work/,
    );
    const cutOff = tell({ leader: undefined }, [ONE.key, THREE.key], undefined, "follower");
    assert.match(cutOff.departure.join(), /^this node reaches too few voters to tell/);
    const other = tell({ otherClusters: ["d".repeat(32)] }).leader;
    assert.match(other[1] ?? "", /gossip shows another Raft cluster, d+/);
  });
});

test("N37: a voter that does not answer is named, with since when and what comes of it", () => {
  const [, dead] = tell({}, [THREE.key]).leader;
  assert.equal(
    dead,
    "voter 3 does not answer for 42 s: no node could replace it, because there is no spare learner",
  );
  const spare = stateOf([ONE, TWO, THREE], [FOUR]).configuration;
  assert.match(
    tell({}, [THREE.key], spare).leader.join(),
    /voter 3 does not answer for 42 s: after 300000 ms of silence, a learner would replace it: 4/,
  );
  assert.match(tell({}, [THREE.key, FOUR.key], spare).leader.join(), /no spare learner answers/);
});

test("N38: the leader tells of every disk that hangs, the others of their own", () => {
  const { configuration } = stateOf([ONE, TWO, THREE]);
  const peer = (key: string, unconfirmedMs: number, lastContactMs: number): object => {
    return { key, unconfirmedMs, lastContactMs };
  };
  const peers = [peer(ONE.key, 0, 0), peer(TWO.key, 7_900, 20), peer(THREE.key, 9_000, 9_000)];
  const leading = { role: "leader", term: 7, configuration, peers } as Partial<RaftStatus>;
  const told = (about: string): readonly string[] =>
    tell({ raft: leading as RaftStatus, about }).leader.slice(1);
  assert.deepEqual(told(ONE.key), ["the disk of node 2 hangs: a write has been pending for 7 s"]);
  // Node 2 asked for the explanation, so it reports on its own disk.
  assert.deepEqual(told(TWO.key), []);
  const following = { ...leading, role: "follower", diskWaitMs: 4_000, peers: [] };
  assert.deepEqual(tell({ raft: following as Partial<RaftStatus> as RaftStatus }).leader.slice(1), [
    "the disk of this node hangs: a write has been pending for 4 s",
  ]);
});

describe("what is said of a departure", () => {
  const departure = (...given: Parameters<typeof tell>): string =>
    tell(...given).departure.join("; ");

  it("N37: whether the others go on without it, and how many more they could miss", () => {
    const spared = departure();
    assert.match(
      spared,
      /without node 2, 2 of the 3 voters \(1, 3\) would still answer, and 2 are enough/,
    );
    assert.match(spared, /^without node 2, 2 of the 3 voters \(1, .* is no spare learner$/);
    assert.match(departure({ about: ONE.key }), /the others would first elect a new leader/);
    assert.match(
      departure({}, [THREE.key]),
      /only 1 of the 3 voters \(1\) would .* writes would stop/,
    );
    const alone = stateOf([TWO]).configuration;
    assert.match(departure({}, [], alone), /node 2 is the only voter, so there would be no leader/);
    const learner = stateOf([ONE], [TWO]).configuration;
    assert.match(departure({}, [], learner), /node 2 is a learner, so the others would continue/);
    assert.match(departure({ about: FOUR.key }), /is not a member/);
  });

  it("N39: that writes would wait for a voter which is behind", () => {
    const { configuration } = stateOf([ONE, TWO, THREE]);
    const peers = [{ key: THREE.key, lagMs: 12_000 }];
    const raft = { role: "leader", term: 7, configuration, peers } as object as RaftStatus;
    assert.match(
      departure({ raft }),
      /\(1, 3\) would answer, and 3 would first have to catch up: until/,
    );
    assert.match(departure({ about: THREE.key, raft }), /and 2 are enough to continue/);
  });

  it("N37: who would take its place", () => {
    const spare = stateOf([ONE, TWO, THREE], [FOUR]).configuration;
    assert.match(
      departure({}, [], spare),
      /after 300000 ms of silence, a learner would replace it: 4$/,
    );
    const demoted = { policy: { automatic: true, paused: [4] } };
    assert.match(departure(demoted, [], spare), /there is no spare learner$/);
    const paused = { policy: { automatic: true, paused: [2] } };
    assert.match(
      departure(paused, [], spare),
      /^without node 2, 2 of the 3 voters \(1, .* --readmit changes that$/,
    );
    const off = { policy: { automatic: false, paused: [] } };
    assert.match(departure(off, [], spare), /automatic membership is off$/);
  });
});

test("N37: without the leader nobody knows more of a learner than that it is one", () => {
  const learner = stateOf([ONE], [TWO]).configuration;
  const told = tell({ leader: undefined, nonVoters: ["unused"] }, [], learner, "follower");
  assert.deepEqual(told.voters, [
    "node 2 is a learner: without a leader, no learner can become a voter",
  ]);
});
