import { type MemberKey, memberOf } from "@caucus/raft";
import type { AutopilotState } from "./autopilot-state.ts";

/**
 * Whether the member has answered this leader and was last heard from less than `reachableMs` ago.
 */
export function answersNow(state: AutopilotState, key: MemberKey, reachableMs: number): boolean {
  if (key === state.self) return true;
  const peer = state.peers.find((other) => other.key === key);
  return peer?.hasAnswered === true && peer.silentMs < reachableMs;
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
