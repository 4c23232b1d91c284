import type { RaftState } from "./raft-state.ts";
import { lastQuorumMs } from "./roles/leader.ts";

/**
 * R46: how long the core needs no tick unless something happens; undefined while it has work under
 * way. A rest lasts one heartbeat interval at most, so that R33 can tell it from a pause.
 */
export function restMsOf(raft: RaftState): number | undefined {
  const { config, durability, log, nowMs, role } = raft;
  if (!durability.isAllDurable() || log.appliedIndex < log.applicableIndex()) return undefined;
  if (role.kind !== "leader") {
    return Math.min(raft.electionDeadlineMs - nowMs, config.heartbeatIntervalMs);
  }
  if (log.commitIndex < log.lastIndex || role.transfer !== undefined) return undefined;
  const stepDownMs = lastQuorumMs(raft, role) + config.electionTimeoutMs;
  return Math.min(role.nextHeartbeatMs, stepDownMs) - nowMs;
}
