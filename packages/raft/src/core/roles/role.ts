import type { LogIndex, MemberKey, Term } from "../identity.ts";
import type { LeaderReads } from "../reads/leader-reads.ts";
import type { Watermark } from "../replication/catch-up.ts";
import type { Pacing } from "../replication/pacing.ts";
import type { Progress } from "../replication/progress.ts";
import type { RecentCommits } from "../replication/recent-commits.ts";

/**
 * Each role has its own state, which is dropped when the node leaves the role. Only
 * become.ts changes roles.
 */
export type Role = FollowerRole | PreCandidateRole | CandidateRole | LeaderRole;

export type RoleKind = Role["kind"];

export interface FollowerRole {
  readonly kind: "follower";
  /** The leader of this term, known from its appends, heartbeats or snapshots. */
  readonly leader: MemberKey | undefined;
  /** Taken from the leader's latest heartbeat; undefined before the first one. */
  watermark: Watermark | undefined;
  /** Undefined unless the leader's log contradicts an entry that is committed on this node. */
  divergence: Divergence | undefined;
  /** The highest index that this node has confirmed to this leader. */
  confirmedIndex: LogIndex;
  /** How far this leader has said that its own disk has got. */
  announcedIndex: LogIndex;
}

/** R24: an entry that is committed on this node but has a different term in the leader's log. */
export interface Divergence {
  readonly index: LogIndex;
  readonly ownTerm: Term;
  readonly leaderTerm: Term;
  readonly sinceMs: number;
  /**
   * Whether the leader has repeated the conflict for an election timeout.
   * One message is not enough.
   */
  readonly isCertain: boolean;
}

export function followerOf(leader: MemberKey | undefined): FollowerRole {
  return {
    kind: "follower",
    leader,
    watermark: undefined,
    divergence: undefined,
    confirmedIndex: 0,
    announcedIndex: 0,
  };
}

/**
 * Raft thesis §9.6: a node that asks whether it could win an election before it raises its term.
 */
export interface PreCandidateRole {
  readonly kind: "pre-candidate";
  readonly votes: Map<MemberKey, boolean>;
}

export interface CandidateRole {
  readonly kind: "candidate";
  readonly votes: Map<MemberKey, boolean>;
}

export interface LeaderRole {
  readonly kind: "leader";
  /** One per member of the configuration in force, including this node. */
  readonly progress: Map<MemberKey, Progress>;
  /**
   * Index of the empty entry that began the term. Entries before it are never committed by
   * counting replicas (Raft §5.4.2).
   */
  readonly termStart: LogIndex;
  readonly electedMs: number;
  readonly reads: LeaderReads;
  /** Up to this time, stalls of reads are part of `readStallsMs`. */
  stallCountedMs: number;
  readonly recentCommits: RecentCommits;
  readonly pacing: Pacing;
  /** The highest index that any follower has been announced. */
  announcedIndex: LogIndex;
  /** Entries of this term that are uncommitted or not yet on the local disk, oldest first. */
  readonly unsettled: { readonly index: LogIndex; readonly bytes: number }[];
  unsettledBytes: number;
  nextHeartbeatMs: number;
  transfer: Transfer | undefined;
}

/** A leadership transfer in progress (Raft thesis §3.10). Until it ends, proposals are refused. */
export interface Transfer {
  readonly target: MemberKey;
  readonly deadlineMs: number;
  /** What the leader does if no other node has taken over by the deadline. */
  readonly otherwise: "lead-on" | "step-down";
}
