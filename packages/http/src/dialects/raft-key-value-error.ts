/**
 * `raft-key-value` defines a handful of errors and sends them with HTTP 200, like all its answers.
 * Errors that it does not define (bad input, overload, an unknown outcome) keep the status of our
 * shared table, so that no client mistakes a lost write for a successful one. Their body is still
 * an `Err`.
 */
import type { CaucusError } from "@caucus/base";
import { type AgentStatus, memberWithLabel, type NodeStatus } from "@caucus/node";
import { statusOf } from "@caucus/server/http";

export interface ErrorAnswer {
  readonly status: number;
  readonly body: { readonly Err: object };
}

/** `labels` are the ids of the nodes in the request. */
export function errorAnswer(
  error: CaucusError,
  labels: readonly number[],
  status: NodeStatus | AgentStatus,
): ErrorAnswer {
  const known = status.state === "gossip-only" ? undefined : knownError(error, labels, status);
  if (known !== undefined) return { status: 200, body: { Err: known } };
  const httpStatus = statusOf(error);
  const { code, reason } = error;
  const details = { code, ...(reason === undefined ? {} : { reason }), ...describe(error) };
  const name = httpStatus < 500 ? "InvalidRequest" : "Unavailable";
  return { status: httpStatus, body: { Err: { [name]: details } } };
}

function knownError(
  error: CaucusError,
  labels: readonly number[],
  status: NodeStatus,
): object | undefined {
  if (error.code === "not_leader" || error.code === "no_leader") {
    if (error.outcome === "unknown") return undefined;
    return { ForwardToLeader: forwardToLeader(error, status) };
  }
  switch (error.reason) {
    case "already_in_cluster":
    case "second_cluster":
      return { NotAllowed: { ...describe(error), last_log_index: status.lastLogIndex } };
    case "label_in_use":
      return { Exists: labels[0] };
    case "unknown_member": {
      const { configuration } = status;
      const missing = labels.find((label) => memberWithLabel(configuration, label) === undefined);
      const notFound = { node_id: missing ?? null, ...describe(error) };
      return { ChangeMembershipError: { LearnerNotFound: notFound } };
    }
    case "change_in_progress":
    case "configuration_changed": {
      const membershipLogId = { index: status.configurationIndex };
      const inProgress = { membership_log_id: membershipLogId, ...describe(error) };
      return { ChangeMembershipError: { InProgress: inProgress } };
    }
    default:
      return undefined;
  }
}

function forwardToLeader(error: CaucusError, status: NodeStatus): object {
  const label = error.leader ?? status.leader?.label ?? null;
  const leader = label === null ? undefined : memberWithLabel(status.configuration, label);
  return {
    leader_id: label,
    leader_node: leader === undefined ? null : { addr: leader.apiAddress },
    ...describe(error),
  };
}

function describe(error: CaucusError): object {
  return {
    message: error.message,
    ...(error.outcome === undefined ? {} : { outcome: error.outcome }),
  };
}
