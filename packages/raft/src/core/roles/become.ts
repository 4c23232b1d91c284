/** Switches between roles. No other file changes the role of a member. */
import { assert } from "@caucus/base";
import type { MemberKey, Term } from "../identity.ts";
import type { RaftState } from "../raft-state.ts";
import { LeaderReads } from "../reads/leader-reads.ts";
import { Pacing } from "../replication/pacing.ts";
import { RecentCommits } from "../replication/recent-commits.ts";
import { followerOf } from "./role.ts";

/** Enters `term` (or stays in it) as a follower of `leader`, if one is known. */
export function becomeFollower(raft: RaftState, term: Term, leader: MemberKey | undefined): void {
  assert(term >= raft.term, `R3: term would fall from ${raft.term} to ${term}`);
  if (term > raft.term) raft.setTermAndVote(term, undefined);
  raft.role = followerOf(leader);
  raft.resetElectionTimer();
}

/** Starts a pre-vote. The term stays the same, so that no other node is disturbed (thesis §9.6). */
export function becomePreCandidate(raft: RaftState): void {
  assert(raft.role.kind !== "leader", "a leader does not campaign");
  raft.role = { kind: "pre-candidate", votes: new Map([[raft.self, true]]) };
  raft.resetElectionTimer();
}

/**
 * Starts an election: raises the term and votes for itself (Raft §5.2). The vote
 * counts once it is durable.
 */
export function becomeCandidate(raft: RaftState): void {
  assert(raft.role.kind !== "leader", "a leader does not campaign");
  raft.setTermAndVote(raft.term + 1, raft.self);
  raft.role = { kind: "candidate", votes: new Map() };
  raft.resetElectionTimer();
}

/**
 * Makes a candidate the leader after a quorum has voted for it. The caller
 * must then call `beginTerm`.
 */
export function becomeLeader(raft: RaftState): void {
  assert(raft.role.kind === "candidate", "only a candidate becomes leader");
  const termStart = raft.log.lastIndex + 1;
  const { diskTimeoutMs, heartbeatIntervalMs } = raft.config;
  raft.role = {
    kind: "leader",
    progress: new Map(),
    termStart,
    electedMs: raft.nowMs,
    pacing: new Pacing(raft.lingerMs, termStart),
    reads: new LeaderReads(raft.config.readsMax),
    stallCountedMs: raft.nowMs,
    recentCommits: new RecentCommits(termStart - 1, diskTimeoutMs, heartbeatIntervalMs / 2),
    announcedIndex: 0,
    unsettled: [],
    unsettledBytes: 0,
    nextHeartbeatMs: raft.nowMs + heartbeatIntervalMs,
    transfer: undefined,
  };
}
