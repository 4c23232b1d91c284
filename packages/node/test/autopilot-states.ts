/** States of a leader, for tests of the functions that make decisions based on them. */
import { EMPTY_CONFIGURATION, type Member, type MemberKey } from "@caucus/raft";
import type { AutopilotState, PeerState } from "../src/membership/autopilot/autopilot-state.ts";

export const CLUSTER: string = "c".repeat(32);

export function memberWith(digit: string, label: number): Member {
  return { key: digit.repeat(32), label, rpcAddress: `h${label}:1`, apiAddress: `h${label}:2` };
}

type Five = readonly [Member, Member, Member, Member, Member];

export const FIVE_MEMBERS: Five = [
  memberWith("1", 1),
  memberWith("2", 2),
  memberWith("3", 3),
  memberWith("4", 4),
  memberWith("5", 5),
];

/**
 * The first voter leads. By default, all members answer and have caught up, and learners may vote.
 */
export function stateOf(
  voters: readonly Member[],
  learners: readonly Member[] = [],
  more: Partial<AutopilotState> = {},
): AutopilotState {
  const members = [...voters, ...learners];
  const self = voters[0]?.key ?? "";
  return {
    cluster: CLUSTER,
    self,
    configuration: {
      ...EMPTY_CONFIGURATION,
      voters: voters.map(({ key }) => key),
      learners: learners.map(({ key }) => key),
      members,
    },
    configurationIndex: 7,
    isSettled: true,
    votersSinceMs: 3_600_000,
    peers: members.map(({ key }) => peerOf(key, key === self ? 0 : 10)),
    candidates: new Set(learners.map(({ key }) => key)),
    policy: { automatic: false, paused: [] },
    placements: new Map(),
    stateLevel: 2,
    ...more,
  };
}

/**
 * The state after the member `silent` has been silent for `silentMs` in Raft and for
 * `gossipSilentMs` in gossip.
 */
export function silenced(
  state: AutopilotState,
  silent: Member,
  silentMs: number,
  gossipSilentMs: number = silentMs,
): AutopilotState {
  return changed(state, silent, { silentMs, gossipSilentMs });
}

/** Changes what the leader knows about one member. */
export function changed(
  state: AutopilotState,
  member: Member,
  peer: Partial<PeerState>,
): AutopilotState {
  const peers = state.peers.map((other) =>
    other.key === member.key ? { ...other, ...peer } : other,
  );
  return { ...state, peers };
}

function peerOf(key: MemberKey, silentMs: number): PeerState {
  return {
    key,
    matchIndex: 100,
    lagMs: 10,
    silentMs,
    gossipSilentMs: silentMs,
    isReplicating: true,
    hasAnswered: true,
  };
}
