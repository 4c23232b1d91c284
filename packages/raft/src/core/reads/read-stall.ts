/** Measures for how long a leader that a quorum answers has been unable to confirm reads. */
import type { MemberKey } from "../identity.ts";
import type { RaftState } from "../raft-state.ts";
import { hasCommittedInTerm } from "../replication/replicate.ts";
import type { LeaderRole } from "../roles/role.ts";

export interface ReadStall {
  /** At least an election timeout. */
  readonly durationMs: number;
  /** The follower that may have committed more than the leader. Undefined before the first commit of the term. */
  readonly awaited: MemberKey | undefined;
}

/**
 * R54: undefined while reads are confirmed. It depends on no request, so a flood causes no stall. Shorter waits
 * don't count either, since a busy follower can cause those.
 */
export function readStallOf(raft: RaftState, leader: LeaderRole): ReadStall | undefined {
  const { config, log, nowMs } = raft;
  if (!hasCommittedInTerm(raft, leader)) {
    const durationMs = nowMs - leader.electedMs;
    return durationMs < config.electionTimeoutMs ? undefined : { durationMs, awaited: undefined };
  }
  if (leader.announcedIndex <= log.commitIndex) return undefined;
  for (const { announcedIndex, coveredMs, key } of leader.progress.values()) {
    const durationMs = nowMs - coveredMs;
    if (announcedIndex > log.commitIndex && durationMs >= config.electionTimeoutMs)
      return { durationMs, awaited: key };
  }
  return undefined;
}

/** Call this at each tick of a leader. It adds up the stalls that follow the first commit of a term. */
export function countReadStall(raft: RaftState, leader: LeaderRole): void {
  const stall = readStallOf(raft, leader);
  if (stall?.awaited === undefined) return;
  raft.readStallsMs += Math.min(stall.durationMs, raft.nowMs - leader.stallCountedMs);
  leader.stallCountedMs = raft.nowMs;
}
