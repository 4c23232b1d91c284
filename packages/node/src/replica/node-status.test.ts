import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { EMPTY_CONFIGURATION, type RaftStatus } from "@caucus/raft";
import { nodeReadiness, nodeStatus, type StatusView } from "./node-status.ts";

const SELF = { key: "1".repeat(32), label: 1, rpcAddress: "h:1", apiAddress: "h:2" };

const RAFT: RaftStatus = {
  role: "follower",
  term: 3,
  vote: undefined,
  leader: SELF.key,
  commitIndex: 10,
  appliedIndex: 10,
  appliedTerm: 3,
  lastIndex: 10,
  compactedIndex: 4,
  compactedTerm: 2,
  configuration: { ...EMPTY_CONFIGURATION, voters: [SELF.key], members: [SELF] },
  configurationIndex: 1,
  isConfigurationCommitted: true,
  hasCommittedInTerm: true,
  isTransferring: false,
  diskWaitMs: 0,
  peers: [],
  lag: { entries: 0, closingPerSecond: 0, isCaughtUp: true, isLeaderHeard: true },
  isReceivingSnapshot: false,
  poisoned: undefined,
};

const READY: StatusView = {
  self: SELF,
  cluster: "c".repeat(32),
  version: "0.0.0",
  storage: "memory",
  state: "running",
  raft: RAFT,
  leader: SELF,
  reader: { get: () => undefined, scan: () => [] },
  waitsFor: "it belongs to no cluster",
  openRequest: undefined,
  isRemoved: false,
  isPaused: false,
  otherCluster: undefined,
  poison: undefined,
  yields: undefined,
  warnings: [],
};

const { configuration } = RAFT;

/** A node far behind the leader. `lag` sets the details. */
function behind(lag: Partial<RaftStatus["lag"]>, isReceivingSnapshot = false): Partial<StatusView> {
  const all = {
    entries: 12_000,
    closingPerSecond: 900,
    isCaughtUp: false,
    isLeaderHeard: true,
    ...lag,
  };
  return { raft: { ...RAFT, lag: all, isReceivingSnapshot } };
}

const HOLDER = { ...SELF, key: "2".repeat(32) };

describe("readiness", () => {
  it("N19: is given when nothing speaks against it", () => {
    assert.deepEqual(nodeReadiness(READY), { isReady: true, reasons: [] });
  });

  it("N19: is given with a warning, which is told", () => {
    const warned = nodeReadiness({ ...READY, warnings: ["a clock is wrong"] });
    assert.deepEqual(warned, { isReady: true, reasons: ["a clock is wrong"] });
  });

  const cases: readonly (readonly [string, Partial<StatusView>, RegExp])[] = [
    ["no cluster", { raft: undefined, state: "waiting" }, /^waiting for a cluster: /],
    ["no leader", { leader: undefined }, /^no leader is known$/],
    ["lag", behind({}), /^this node is 12000 entries behind .*, catching up by 900 per second$/],
    ["a growing lag", behind({ closingPerSecond: -70 }), /falling behind by 70 more per second$/],
    ["a lag that stays", behind({ closingPerSecond: 0 }), /leader, and not catching up$/],
    ["a new lag", behind({ closingPerSecond: undefined }), /is 12000 entries behind the leader$/],
    [
      "a lag of one",
      behind({ closingPerSecond: undefined, entries: 1 }),
      /^this node is 1 entry behind the leader$/,
    ],
    ["a snapshot under way", behind({}, true), /behind the leader, and is receiving a snapshot$/],
    [
      "silence about commits, which leaves the last figures outdated",
      behind({ isLeaderHeard: false }),
      /^this node has not heard from the leader recently/,
    ],
    [
      "a wiped disk that does not vote yet",
      {
        raft: {
          ...RAFT,
          configuration: {
            ...EMPTY_CONFIGURATION,
            voters: [HOLDER.key],
            learners: [SELF.key],
            members: [HOLDER, SELF],
          },
        },
      },
      /^this node does not vote yet: it will replace the voter with its label, 1$/,
    ],
    [
      "a disk that hangs",
      { raft: { ...RAFT, diskWaitMs: 12_345 } },
      /^the disk hangs: .* for 12 s$/,
    ],
    [
      "poison",
      { poison: new Error("disk is gone") },
      /^disk is gone; this node acknowledges nothing/,
    ],
    ["stopping", { state: "stopping" }, /^stopping$/],
    ["a refusal", { openRequest: "label 1 is in use" }, /^label 1 is in use$/],
    ["a cluster that yields", { yields: "run caucus rejoin" }, /^run caucus rejoin$/],
    ["two clusters", { otherCluster: "there are two clusters: …" }, /^there are two clusters/],
    [
      "its removal, and nothing that comes of it",
      { isRemoved: true, leader: undefined, raft: { ...RAFT, configuration: EMPTY_CONFIGURATION } },
      /^this node was permanently removed from the cluster.* "caucus cluster add 1"$/,
    ],
    [
      "no membership",
      { raft: { ...RAFT, configuration: EMPTY_CONFIGURATION } },
      /this node is not a member$/,
    ],
  ];
  for (const [name, change, pattern] of cases) {
    it(`N19, N38, N39, N48: is refused for ${name}, with the reason`, () => {
      const { isReady, reasons } = nodeReadiness({ ...READY, ...change });
      assert.equal(isReady, false);
      assert.equal(reasons.length, 1);
      assert.match(reasons[0] ?? "", pattern);
    });
  }
});

describe("status", () => {
  it("calls a learner a learner, and a compacted log a snapshot", () => {
    const learning = { ...configuration, voters: [], learners: [SELF.key] };
    const status = nodeStatus({ ...READY, raft: { ...RAFT, configuration: learning } });
    assert.equal(status.role, "learner");
    assert.deepEqual(status.snapshot, { index: 4, term: 2 });
    assert.equal(status.peers[0]?.role, "learner");
    assert.equal(status.peers[0]?.isSelf, true);
  });
});
