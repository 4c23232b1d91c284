/**
 * Where the leader and one follower are a quorum, that follower need not wait for the leader's word that an
 * entry is committed. docs/design/consensus.md has the argument.
 */
import { isJoint } from "../configuration.ts";
import type { LogIndex, MemberKey } from "../identity.ts";
import type { Announce } from "../message.ts";
import type { RaftState } from "../raft-state.ts";
import type { WaitingRead } from "../reads/leader-reads.ts";
import type { FollowerRole, LeaderRole } from "../roles/role.ts";
import type { Progress } from "./progress.ts";

/** A follower that has missed so many heartbeats may be gone, and could then never report its disk. */
const SILENT_HEARTBEATS = 2;

/** R50: whether this member and that one are a quorum of settled voters, and both know announcements. */
export function isQuorumWith(raft: RaftState, key: MemberKey): boolean {
  const { voters } = raft.configuration();
  if (voters.length > 3 || key === raft.self || isChangingMembers(raft)) return false;
  return voters.includes(key) && voters.includes(raft.self) && raft.takesAnnouncements(key);
}

function isChangingMembers({ configurations, log }: RaftState): boolean {
  const { configuration, index } = configurations.latest();
  return index > log.commitIndex || isJoint(configuration);
}

/** R51: tells the followers how much of what they have been sent is on the leader's disk. */
export function announce(raft: RaftState, leader: LeaderRole): void {
  const { commitIndex, durableIndex } = raft.log;
  if (durableIndex <= commitIndex || commitIndex < leader.termStart) return;
  if (!leader.pacing.isWorthAnnouncing(commitIndex)) return;
  for (const progress of leader.progress.values()) {
    const index = Math.min(durableIndex, progress.nextIndex - 1);
    if (index <= Math.max(commitIndex, progress.announcedIndex)) continue;
    if (!isQuorumWith(raft, progress.key) || progress.kind !== "replicate") continue;
    if (!isHeard(raft, progress) || hasLaggingVoter(raft, leader)) continue;
    if (progress.announcedIndex <= commitIndex) progress.coveredMs = raft.nowMs;
    progress.announcedIndex = index;
    leader.announcedIndex = Math.max(leader.announcedIndex, index);
    raft.send({ kind: "announce", from: raft.self, to: progress.key, term: raft.term, index });
  }
}

function isHeard({ config, nowMs }: RaftState, progress: Progress): boolean {
  return nowMs - progress.lastContactMs < SILENT_HEARTBEATS * config.heartbeatIntervalMs;
}

/**
 * R53: whether a follower may still answer, but could not commit a new entry soon. Reads could rely on it alone,
 * unless the other one takes an announcement with it when it fails.
 */
function hasLaggingVoter(raft: RaftState, leader: LeaderRole): boolean {
  const { config, fullDisks, nowMs, self } = raft;
  const overdueIndex = leader.recentCommits.overdueIndex(nowMs);
  return raft.configuration().voters.some((key) => {
    const progress = leader.progress.get(key);
    if (key === self || progress === undefined) return false;
    // Without the other follower, this one would not keep the leader in office.
    if (nowMs - progress.lastContactMs >= config.electionTimeoutMs) return false;
    if (progress.storedIndex() < overdueIndex || progress.kind === "snapshot") return true;
    return fullDisks.members.has(key) || progress.unconfirmedMs(nowMs) >= config.diskTimeoutMs;
  });
}

export function handleAnnounce(raft: RaftState, { from, index }: Announce): void {
  const { role } = raft;
  if (role.kind === "follower" && role.leader === from)
    role.announcedIndex = Math.max(role.announcedIndex, index);
}

/** R51: commits what is on this follower's disk and on its leader's. */
export function commitAnnounced(raft: RaftState, follower: FollowerRole): void {
  const { log } = raft;
  const index = Math.min(follower.announcedIndex, log.durableIndex);
  if (index <= log.commitIndex || isChangingMembers(raft)) return;
  // An entry of this term is the leader's, and so are all before it (Raft §5.3).
  if (log.matches(index, raft.term)) raft.commitTo(index);
}

/**
 * R53: the most that this follower can have committed by itself in this term. Its commit index would
 * not do, because a restart lowers that.
 */
export function durableInTerm({ log, term }: RaftState): LogIndex {
  return log.matches(log.durableIndex, term) ? log.durableIndex : 0;
}

/** R52: no member has committed anything above this index in this term. It may never be committed itself. */
export function commitBoundOf({ log }: RaftState, leader: LeaderRole): LogIndex {
  return Math.max(log.commitIndex, leader.announcedIndex);
}

/** R53: whether the leader's commit index covers all that any member had committed when the read arrived. */
export function coversRead({ log }: RaftState, leader: LeaderRole, read: WaitingRead): boolean {
  if (read.bound <= log.commitIndex) return true;
  for (const { announcedIndex, reportedIndex, reportedRound } of leader.progress.values()) {
    if (announcedIndex <= log.commitIndex) continue;
    if (reportedRound < read.round || reportedIndex > log.commitIndex) return false;
  }
  return true;
}
