/**
 * The exact cause of an error, where one {@link ErrorCode} covers several causes that programs treat
 * differently. Part of the HTTP API: reasons may be added, but their meaning never changes.
 */
export const ERROR_REASONS = {
  already_in_cluster: "the node already belongs to a cluster, or has promised to join one",
  already_voter: "the node is already a voter",
  change_in_progress: "another membership change is in progress; try again later",
  configuration_changed: "the members have changed since the request was made",
  credential_expired: "the token, JWT or certificate has expired; get a new one",
  deletion_too_large:
    "the history of the deletion would not fit on the disks; delete fewer keys at once",
  invalid_token: "the credential is malformed or unknown, or has been revoked",
  label_in_use: "another node uses this id",
  last_voter: "the only voter can't be removed",
  lease_exists: "a lease with this id exists already",
  leadership_changed: "the leader changed before the request took effect; try again",
  memory_limit: "the node has too little memory for the request; ask for less, or give it more",
  no_claim: "the lease neither holds the lock nor waits for it; it may have released it already",
  no_credential: "the request has no token, JWT or client certificate",
  no_majority: "too few voters would be left to commit anything; the change can be forced",
  no_member: "the node is an agent, and reaches no member of a cluster",
  not_caught_up:
    "a learner has not caught up or does not answer, so it can't become a voter yet; the change can be forced",
  other_node: "a different node answers at this address",
  permission_revoked: "the right to a stream has ended while the stream was open",
  refused_by_node:
    "the node to add has promised to join another cluster, or is not the expected node",
  second_cluster: "a cluster may already exist; creating another one can be forced",
  state_level: "a member runs a version that is too old for the request",
  unknown_lease: "no lease has this id: it was never granted, was revoked, or has expired",
  unknown_member: "no member has this id",
  unreachable: "the node to add does not answer",
  wrong_token: "the token is not the one with which this lease holds the lock or waits for it",
} as const;

/** Why a node stops or does not start, or a client does not connect. Never sent to another process. */
type EndReason =
  /** TLS has failed in a way that trying again does not change. */
  | "tls"
  /** Another process uses the data directory. */
  | "directory_in_use"
  /** Acknowledged writes of the node differ from those of its leader. */
  | "log_diverged"
  /** The cluster rejects the node because of the data on the node's disk. */
  | "refused_by_cluster";

export type ErrorReason = keyof typeof ERROR_REASONS | EndReason;

/** Whether `value` is a reason that another process may send. */
export function isErrorReason(value: unknown): value is keyof typeof ERROR_REASONS {
  return typeof value === "string" && Object.hasOwn(ERROR_REASONS, value);
}
