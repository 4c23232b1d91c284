/**
 * Converts between the types of node-calls.ts and the messages of proto/cluster.proto. Checks the
 * messages that other nodes send.
 */
import { CaucusError, isErrorCode, isErrorReason } from "@caucus/base";
import { MEMBERS_MAX, type Member } from "@caucus/raft";
import { checkCounter, checkIdentity, checkMember } from "../grpc/protocol.ts";
import type {
  AdminReplyMessage,
  BootstrapPromiseMessage,
  FailureMessage,
  IdentityMessage,
  JoinReplyMessage,
  JoinRequestMessage,
  PromiseReplyMessage,
} from "../messages/proto-types.ts";
import { fromReceiptTableMessage, toReceiptTableMessage } from "../receipts/receipt-wire.ts";
import type {
  AdminReply,
  BootstrapPromise,
  Failure,
  Identity,
  JoinReply,
  JoinRequest,
  PromiseReply,
} from "./node-calls.ts";

export function toIdentityMessage(identity: Identity): IdentityMessage {
  const {
    cluster = "",
    leader = null,
    yieldsTo = "",
    placement = null,
    knowsPlacements = false,
    release = "",
    ...same
  } = identity;
  const receipts = toReceiptTableMessage(identity.receipts);
  return { ...same, cluster, leader, yieldsTo, placement, knowsPlacements, release, receipts };
}

/** @throws CaucusError `invalid_argument` for anything that no node sends */
export function fromIdentityMessage(message: IdentityMessage): Identity {
  return {
    member: checkMember(message.member, "member"),
    cluster: message.cluster === "" ? undefined : checkIdentity(message.cluster, "cluster"),
    startCounter: checkCounter(message.startCounter, "startCounter"),
    lastIndex: checkCounter(message.lastIndex, "lastIndex"),
    leader: message.leader ? checkMember(message.leader, "leader") : undefined,
    stateLevel: checkCounter(message.stateLevel, "stateLevel"),
    members: checkMembers(message.members, 0),
    yieldsTo: message.yieldsTo === "" ? undefined : checkIdentity(message.yieldsTo, "yieldsTo"),
    ended: checkClusters(message.ended, "ended"),
    origins: checkClusters(message.origins, "origins"),
    receipts: fromReceiptTableMessage(message.receipts, "receipts"),
    wallMs: checkCounter(message.wallMs, "wallMs"),
    ...(message.placement && { placement: message.placement }),
    ...(message.knowsPlacements && { knowsPlacements: true }),
    ...(message.release && { release: message.release }),
  };
}

function checkClusters(clusters: readonly string[], field: string): readonly string[] {
  if (clusters.length > MEMBERS_MAX) {
    const text = `${field} must have at most ${MEMBERS_MAX} clusters, not ${clusters.length}`;
    throw new CaucusError("invalid_argument", text);
  }
  return clusters.map((cluster, at) => checkIdentity(cluster, `${field}[${at}]`));
}

export function fromPromiseMessage(message: BootstrapPromiseMessage): BootstrapPromise {
  return {
    asker: checkIdentity(message.asker, "asker"),
    cluster: checkIdentity(message.cluster, "cluster"),
    members: checkMembers(message.members, 1),
  };
}

function checkMembers(members: readonly Member[], countMin: number): readonly Member[] {
  if (members.length < countMin || members.length > MEMBERS_MAX) {
    const text = `there must be ${countMin} to ${MEMBERS_MAX} members, not ${members.length}`;
    throw new CaucusError("invalid_argument", text);
  }
  return members.map((member, at) => checkMember(member, `members[${at}]`));
}

export function toPromiseReplyMessage(reply: PromiseReply): PromiseReplyMessage {
  switch (reply.kind) {
    case "granted":
      return { granted: {} };
    case "refused":
      return { refused: reply.message };
    case "member":
      return { cluster: reply.cluster };
  }
}

export function fromPromiseReplyMessage(message: PromiseReplyMessage): PromiseReply {
  if (message.granted) return { kind: "granted" };
  if (message.cluster !== undefined) {
    return { kind: "member", cluster: checkIdentity(message.cluster, "cluster") };
  }
  return { kind: "refused", message: message.refused ?? "the answer is of an unknown kind" };
}

export function fromJoinMessage(message: JoinRequestMessage): JoinRequest {
  return {
    cluster: checkIdentity(message.cluster, "cluster"),
    member: checkMember(message.member, "member"),
    lastIndex: checkCounter(message.lastIndex, "lastIndex"),
    isDiscovered: message.isDiscovered,
    ...(message.release && { release: message.release }),
    ...(message.placement && { placement: message.placement }),
    stateLevel: checkCounter(message.stateLevel, "stateLevel"),
  };
}

export function toJoinReplyMessage(reply: JoinReply): JoinReplyMessage {
  switch (reply.kind) {
    case "member":
      return { accepted: {} };
    case "not-leader":
      return { notLeader: { leader: reply.leader ?? null } };
    case "wait":
      return { wait: reply.message };
    case "removed":
      return { removed: reply.message };
    case "refused":
      return { refused: reply.message };
  }
}

export function fromJoinReplyMessage(message: JoinReplyMessage): JoinReply {
  if (message.accepted) return { kind: "member" };
  if (message.notLeader) {
    const { leader } = message.notLeader;
    return { kind: "not-leader", leader: leader ? checkMember(leader, "leader") : undefined };
  }
  if (message.refused !== undefined) return { kind: "refused", message: message.refused };
  if (message.removed !== undefined) return { kind: "removed", message: message.removed };
  return { kind: "wait", message: message.wait ?? "the answer is of an unknown kind" };
}

export function toAdminReplyMessage(reply: AdminReply): AdminReplyMessage {
  if (reply.kind === "failed") return { failed: toFailureMessage(reply.error) };
  const { appliedIndex, result } = reply;
  return { done: { body: result, appliedIndex } };
}

export function fromAdminReplyMessage({ done, failed }: AdminReplyMessage): AdminReply {
  if (failed) return { kind: "failed", error: fromFailureMessage(failed) };
  if (!done) throw new CaucusError("unsupported", "the answer is of an unknown kind");
  const appliedIndex = checkCounter(done.appliedIndex, "appliedIndex");
  return { kind: "done", result: done.body, appliedIndex };
}

function toFailureMessage(error: Failure): FailureMessage {
  const { code, leader = 0, message, outcome = "", reason = "", retryAfterSeconds = 0 } = error;
  return { code, leader, message, outcome, reason, retryAfterSeconds };
}

/**
 * Replaces a code that only a newer version knows with `internal`, and drops such a reason. The
 * message still explains the error.
 */
function fromFailureMessage(failure: FailureMessage): Failure {
  const { code, leader, message, outcome, reason, retryAfterSeconds } = failure;
  return {
    code: isErrorCode(code) ? code : "internal",
    message,
    reason: isErrorReason(reason) ? reason : undefined,
    outcome: outcome === "not_applied" || outcome === "unknown" ? outcome : undefined,
    leader: leader === 0 ? undefined : leader,
    retryAfterSeconds: retryAfterSeconds === 0 ? undefined : retryAfterSeconds,
  };
}
