import type { LogIndex, MemberKey, Term } from "./identity.ts";
import type { LoggedConfiguration } from "./membership/configuration-log.ts";
import type { RaftState } from "./raft-state.ts";
import type { Watermark } from "./replication/catch-up.ts";
import type { ProgressKind } from "./replication/progress.ts";
import { hasCommittedInTerm, readIndexOf } from "./replication/replicate.ts";
import type { Divergence, RoleKind } from "./roles/role.ts";

export interface PeerProgress {
  readonly key: MemberKey;
  readonly progress: ProgressKind;
  readonly matchIndex: LogIndex;
  /**
   * The age of the copy on the member's disk: it has everything that was in the leader's log this
   * long ago. Infinity until known.
   */
  readonly lagMs: number;
  /**
   * Time since the member's latest reply or, before the first one, since the leader began to track
   * the member. Does not include pauses of the leader. 0 for the leader itself.
   */
  readonly lastContactMs: number;
  /**
   * Whether the member has replied since this leader took over, and since the leader's last pause
   * (R34). True for the leader itself.
   */
  readonly hasAnswered: boolean;
  /**
   * How long the leader has been waiting for the member to confirm an entry. 0 if the member has
   * confirmed all, and while it is probed or receives a snapshot. For the leader itself:
   * `diskWaitMs`.
   */
  readonly unconfirmedMs: number;
  /** Number of unanswered appends with entries; 0 while probing. */
  readonly inflight: number;
}

/** A read-only view of the core for drivers, status pages and checkers. */
export interface RaftView {
  /** The core's clock, in ms. Does not include time during which this process was paused (R33). */
  readonly nowMs: number;
  readonly role: RoleKind;
  readonly term: Term;
  readonly vote: MemberKey | undefined;
  readonly leader: MemberKey | undefined;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly durableIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: Term;
  readonly configuration: LoggedConfiguration;
  /** Whether this node leads and has committed an entry of its own term. */
  readonly hasCommittedInTerm: boolean;
  readonly transferTarget: MemberKey | undefined;
  /** An upper bound for the cluster's commit index. Undefined until the leader has reported one. */
  readonly watermark: Watermark | undefined;
  /** R24: a conflict with the leader about a committed entry. Undefined until it is certain. */
  readonly divergence: Divergence | undefined;
  /** How long the local disk has been busy with its oldest write; 0 if it is idle. */
  readonly diskWaitMs: number;
  readonly isDiskHanging: boolean;
}

export function viewOf(raft: RaftState): RaftView {
  const { role, log } = raft;
  return {
    nowMs: raft.nowMs,
    role: role.kind,
    term: raft.term,
    vote: raft.vote,
    leader: raft.leader(),
    commitIndex: log.commitIndex,
    appliedIndex: log.appliedIndex,
    durableIndex: log.durableIndex,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
    compactedIndex: log.compactedIndex,
    compactedTerm: log.compactedTerm,
    configuration: raft.configurations.latest(),
    hasCommittedInTerm: role.kind === "leader" && hasCommittedInTerm(raft, role),
    transferTarget: role.kind === "leader" ? role.transfer?.target : undefined,
    watermark: watermarkOf(raft),
    divergence:
      role.kind === "follower" && role.divergence?.isCertain ? role.divergence : undefined,
    diskWaitMs: raft.diskWaitMs(),
    isDiskHanging: raft.isDiskHanging(),
  };
}

function watermarkOf(raft: RaftState): Watermark | undefined {
  const { monotonicMs, role } = raft;
  if (role.kind === "leader") return { index: readIndexOf(raft, role), atMs: monotonicMs };
  return role.kind === "follower" ? role.watermark : undefined;
}

/** Replication progress of every member; empty unless this node leads. */
export function peersOf(raft: RaftState): readonly PeerProgress[] {
  const { role, self, nowMs } = raft;
  if (role.kind !== "leader") return [];
  return [...role.progress.values()].map((progress) => ({
    key: progress.key,
    progress: progress.kind,
    matchIndex: progress.matchIndex,
    lagMs: progress.key === self ? 0 : progress.catchUp.ageMs(nowMs),
    lastContactMs: progress.key === self ? 0 : nowMs - progress.lastContactMs,
    hasAnswered: progress.key === self || progress.hasAnswered,
    unconfirmedMs: progress.key === self ? raft.diskWaitMs() : progress.unconfirmedMs(nowMs),
    inflight: progress.window.length,
  }));
}
