/** Tests which nodes may vote and lead when nodes know different configurations or leaders. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CoreCluster, keyOf, memberWith } from "../testing/core-cluster.ts";

const members = (...labels: readonly number[]) => ({
  learners: [],
  voters: labels.map(keyOf),
  members: labels.map(memberWith),
});

test("R26: a voter that does not know of its promotion yet votes: the others may need it", () => {
  const cluster = new CoreCluster({ voters: 2 });
  const leader = cluster.elect();
  cluster.add(3);
  const learner = { ...members(1, 2), learners: [keyOf(3)], members: [1, 2, 3].map(memberWith) };
  cluster.raft(leader).changeMembership(learner);
  cluster.run(500);
  cluster.isLost = ({ kind, to }) => kind === "append" && to === keyOf(3);
  cluster.raft(leader).changeMembership(members(1, 2, 3));
  cluster.run(500);
  assert.deepEqual(cluster.raft(3).view().configuration.configuration.learners, [keyOf(3)]);
  const next = leader === 1 ? 2 : 1;
  assert.equal(cluster.raft(next).view().configuration.configuration.voters.length, 3);
  cluster.isolate([leader]);
  cluster.run(cluster.config.electionTimeoutMs * 5);
  assert.equal(cluster.leaderLabel(), next);
});

test("R26: a quorum that has lost its leader replaces it, even while that leads for itself", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const { term } = cluster.raft(leader).view();
  const [first, second] = [1, 2, 3].filter((label) => label !== leader) as [number, number];
  // Only the followers' clocks advance. For the leader, no time has passed since their last reply.
  for (const label of [first, second]) {
    const raft = cluster.raft(label);
    const endMs = cluster.nowMs + 2 * cluster.config.electionTimeoutMs;
    for (let nowMs = cluster.nowMs; nowMs < endMs && raft.view().role === "follower"; ) {
      nowMs += cluster.config.heartbeatIntervalMs;
      raft.setNow(nowMs);
      raft.tick();
    }
    assert.equal(raft.view().role, "pre-candidate");
  }
  // Let only one of them ask for votes. Otherwise they might split the vote.
  cluster.isLost = ({ from, kind }) => kind === "pre-vote" && from === keyOf(second);
  cluster.settle();
  assert.equal(cluster.leaderLabel(), first);
  const old = cluster.raft(leader).view();
  assert.deepEqual([old.role, old.leader, old.term], ["follower", keyOf(first), term + 1]);
});

test("a voter that hangs can be removed, and disturbs nobody when it wakes up", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const hung = leader === 3 ? 2 : 3;
  const rest = [1, 2, 3].filter((label) => label !== hung);
  cluster.isolate([hung]);
  cluster.run(2000);
  assert.equal(cluster.raft(leader).changeMembership(members(...rest)).kind, "appended");
  cluster.run(500);
  const { commitIndex, configuration, term } = cluster.raft(leader).view();
  assert.deepEqual(configuration.configuration.voters, rest.map(keyOf));
  assert.ok(configuration.index <= commitIndex);
  cluster.heal();
  cluster.run(5000);
  assert.equal(cluster.leaderLabel(), leader);
  assert.equal(cluster.raft(leader).view().term, term);
});

/** Returns whether the leader is replaced in less than the shortest election timeout. */
function isReplacedEarly({ isDown, reports }: { isDown: boolean; reports: number }): boolean {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const { electionTimeoutMs, heartbeatIntervalMs } = cluster.config;
  const reporting = [1, 2, 3].filter((label) => label !== leader).slice(0, reports);
  if (isDown) cluster.isolate([leader]);
  for (let passedMs = 20; passedMs < electionTimeoutMs - heartbeatIntervalMs; passedMs += 10) {
    for (const label of reporting) cluster.raft(label).reportDown(keyOf(leader));
    cluster.run(10);
  }
  return cluster.leaderLabel() !== leader;
}

test("R36: a leader is replaced early if a quorum is told that it is down, and it is silent", () => {
  assert.equal(isReplacedEarly({ isDown: true, reports: 2 }), true);
  assert.equal(isReplacedEarly({ isDown: true, reports: 1 }), false);
  assert.equal(isReplacedEarly({ isDown: false, reports: 2 }), false);
});
