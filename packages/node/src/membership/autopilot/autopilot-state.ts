import type { MembershipPolicy } from "@caucus/kv";
import type { ClusterId, Configuration, LogIndex, MemberKey } from "@caucus/raft";

/** What the leader knows about another member. */
export interface PeerState {
  readonly key: MemberKey;
  readonly matchIndex: LogIndex;
  /**
   * How far the log on the member's disk is behind, in ms: it contains everything that the leader's
   * log contained this long ago.
   */
  readonly lagMs: number;
  /**
   * Milliseconds since the member was last reachable, as far as this node knows. This can include
   * time before this node became the leader.
   */
  readonly silentMs: number;
  /** Milliseconds since gossip last showed the member alive. */
  readonly gossipSilentMs: number;
  readonly isReplicating: boolean;
  /** Whether the member has answered since this node became the leader. */
  readonly hasAnswered: boolean;
}

/** What the leader knows when it decides about the membership. */
export interface AutopilotState {
  readonly cluster: ClusterId;
  readonly self: MemberKey;
  readonly configuration: Configuration;
  readonly configurationIndex: LogIndex;
  /**
   * The configuration is committed, the leader has applied an entry of its own term, and no
   * leadership transfer is in progress.
   */
  readonly isSettled: boolean;
  /** Milliseconds since the voters last changed, as far as this member has seen. */
  readonly votersSinceMs: number;
  readonly peers: readonly PeerState[];
  /** Learners that policy and operators allow to become voters. */
  readonly candidates: ReadonlySet<MemberKey>;
  readonly policy: MembershipPolicy;
  /** The state level that every new member must know. */
  readonly stateLevel: number;
}
