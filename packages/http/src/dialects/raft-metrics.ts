import type { MetricsBody, RaftClusterMetrics, RaftKeyValueMetrics } from "@caucus/api";
import type { NodeStatus } from "@caucus/node";
import { type Configuration, memberOf } from "@caucus/node";
import { stateName } from "../routes/operations/health.ts";

export function membershipSets(configuration: Configuration): RaftClusterMetrics["membership"] {
  const labelsOf = (keys: readonly string[]): number[] =>
    keys.map((key) => memberOf(configuration, key)?.label ?? 0).sort((a, b) => a - b);
  const { voters, outgoing, learners } = configuration;
  return {
    learners: labelsOf(learners),
    configs: [voters, outgoing].filter((set) => set.length > 0).map(labelsOf),
    all_members: labelsOf([...new Set([...voters, ...outgoing])]),
  };
}

export function raftKeyValueMetrics(status: NodeStatus): RaftKeyValueMetrics {
  return {
    running_state: status.state === "poisoned" ? { Err: "storage failed" } : { Ok: null },
    id: status.label,
    state: stateName(status),
    current_term: status.term,
    last_log_index: status.lastLogIndex,
    last_applied: lastApplied(status),
    current_leader: status.leader?.label ?? null,
    membership_config: {
      log_id: status.configurationIndex === 0 ? null : { index: status.configurationIndex },
      membership: membershipSets(status.configuration),
    },
    snapshot: status.snapshot ?? null,
    leader_metrics: status.role === "leader" ? { replication: replicationOf(status) } : null,
  };
}

function replicationOf(status: NodeStatus): Record<string, { matched: { index: number } | null }> {
  const others = status.peers.filter((peer) => !peer.isSelf);
  return Object.fromEntries(
    others.map(({ member, matchIndex }) => [
      String(member.label),
      { matched: matchIndex === undefined ? null : { index: matchIndex } },
    ]),
  );
}

/** The answer of `raft-cluster` to `GET /metrics`. */
export function raftClusterMetrics(status: NodeStatus): RaftClusterMetrics {
  return {
    node_id: status.label,
    current_leader: status.leader?.label ?? null,
    current_term: status.term,
    last_applied: lastApplied(status),
    last_log_index: status.lastLogIndex,
    state: stateName(status),
    membership: membershipSets(status.configuration),
  };
}

function lastApplied({
  appliedIndex,
  appliedTerm,
}: NodeStatus): { readonly term: number; readonly index: number } | null {
  return appliedIndex === 0 ? null : { term: appliedTerm, index: appliedIndex };
}

/**
 * The answer to `GET /metrics` at the root: the fields of `raft-cluster` and `raft-key-value`
 * together. Those of `raft-key-value` appear again under `Ok`, where its own clients expect them.
 */
export function metricsOfDialects(status: NodeStatus): MetricsBody {
  const metrics = raftKeyValueMetrics(status);
  return { ...raftClusterMetrics(status), ...metrics, Ok: metrics };
}
