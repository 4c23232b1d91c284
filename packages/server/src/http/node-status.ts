import { CaucusError } from "@caucus/base";
import { AGENT_NOTICE, type NodeInspection, type NodeStatus } from "@caucus/node";

/**
 * The status, for answers that need Raft. Throws `unavailable` on a node that takes no part in
 * Raft.
 */
export function raftStatus(node: NodeInspection): NodeStatus {
  const status = node.status();
  if (status.state === "gossip-only") throw new CaucusError("unavailable", AGENT_NOTICE);
  return status;
}

/** The label of the leader, if this node knows one. */
export function leaderLabel(node: NodeInspection): number | undefined {
  const status = node.status();
  return status.state === "gossip-only" ? undefined : status.leader?.label;
}
