import type { MembershipPolicy, Placement } from "@caucus/kv";
import {
  type ClusterId,
  type Configuration,
  type LogIndex,
  type MemberKey,
  memberOf,
} from "@caucus/raft";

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
  /** The same without the time that each new leader gives it to answer. Default: `silentMs`. */
  readonly awayMs?: number;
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
  /** N278: milliseconds since a member last returned from a long absence. Default: none has. */
  readonly returnSinceMs?: number;
  readonly peers: readonly PeerState[];
  /** Learners that policy and operators allow to become voters. */
  readonly candidates: ReadonlySet<MemberKey>;
  /** N277: dead learners that have lost their vote and were kept for their zone, as far as this member knows. */
  readonly demoted?: ReadonlySet<MemberKey>;
  readonly policy: MembershipPolicy;
  readonly placements: ReadonlyMap<MemberKey, Placement>;
  /** The state level that every new member must know. */
  readonly stateLevel: number;
}

/**
 * Whether the member has answered this leader and was last heard from less than `reachableMs` ago.
 */
export function answersNow(state: AutopilotState, key: MemberKey, reachableMs: number): boolean {
  if (key === state.self) return true;
  const peer = state.peers.find((other) => other.key === key);
  return peer?.hasAnswered === true && peer.silentMs < reachableMs;
}

/** N47: for how long a member has been silent whose label a new node claims, whoever has led meanwhile. */
export function awayMs(state: AutopilotState, key: MemberKey): number | undefined {
  const peer = state.peers.find((other) => other.key === key);
  return peer?.awayMs ?? peer?.silentMs;
}

/**
 * N34: why a change to the voters in `after` could leave the cluster unable to commit anything;
 * undefined if majorities of both the current and the new voters are responding now. The change
 * needs both, because it goes through a joint configuration.
 */
export function objectionToVoters(
  state: AutopilotState,
  after: readonly MemberKey[],
  reachableMs: number,
): string | undefined {
  for (const [when, voters] of [
    ["now", state.configuration.voters],
    ["after the change", after],
  ] as const) {
    const silent = voters.filter((key) => !answersNow(state, key, reachableMs));
    const needed = Math.floor(voters.length / 2) + 1;
    if (voters.length - silent.length >= needed) continue;
    return (
      `${needed} of the ${voters.length} voters ${when} must answer, ` +
      `but only ${voters.length - silent.length} can: ` +
      silent.map((key) => describeSilence(state, key)).join(", ")
    );
  }
  return undefined;
}

function describeSilence(state: AutopilotState, key: MemberKey): string {
  const label = memberOf(state.configuration, key)?.label ?? "unknown";
  const silentMs = state.peers.find((peer) => peer.key === key)?.silentMs;
  return silentMs === undefined
    ? `node ${label} is silent`
    : `node ${label} has been silent for ${(silentMs / 1_000).toFixed(1)} s`;
}
