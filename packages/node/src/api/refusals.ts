/**
 * Turns failures reported by Raft and refusals of the replicated state into errors. This happens
 * only here, so that each cause always has the same code, reason and message, whatever the request
 * was.
 */
import { assertNever, CaucusError } from "@caucus/base";
import {
  isSpaceRefusal,
  type RefusedResult,
  type RevisionProblem,
  withHigherLimit,
} from "@caucus/kv";
import type { ChangeOutcome, Doubt, ReadOutcome, TransferOutcome } from "@caucus/raft";
import type { WriteDoubt, WriteRefusal, WriteReply } from "@caucus/rpc";
import { PUTS_REFUSED } from "./disk-words.ts";

/** A leader's reply to a write, unless the write was applied. */
export type FailedReply = Exclude<WriteReply<never>, { readonly kind: "applied" }>;

const NOT_APPLIED = { outcome: "not_applied" } as const;
const LEADER_CHANGED = { ...NOT_APPLIED, reason: "leadership_changed" } as const;

/** `leader` is the label of the node that replied; undefined for this node. */
export function replyError(reply: FailedReply, leader?: number): CaucusError {
  const who = leader === undefined ? "this node" : `node ${leader}`;
  switch (reply.kind) {
    case "not-leader":
      return new CaucusError("no_leader", `${who} is not the leader`, NOT_APPLIED);
    case "overloaded": {
      // `limit` is empty if the peer did not name the limit.
      const limit = reply.limit === "" ? "too many writes are waiting" : reply.limit;
      return CaucusError.overloaded(leader === undefined ? limit : `${who}: ${limit}`, NOT_APPLIED);
    }
    case "refused":
      return refusalError(reply.reason, who);
    case "unknown":
      return new CaucusError("timeout", doubtText(reply.reason, who), { outcome: "unknown" });
    default:
      return assertNever(reply);
  }
}

function refusalError(reason: WriteRefusal, who: string): CaucusError {
  switch (reason) {
    case "late":
      return new CaucusError(
        "timeout",
        `the write timed out before ${who} could execute it`,
        NOT_APPLIED,
      );
    case "handing-over":
      return new CaucusError("conflict", `${who} is handing over leadership`, LEADER_CHANGED);
    case "superseded":
      return new CaucusError(
        "conflict",
        "the leader changed, and the new one replaced the entry",
        LEADER_CHANGED,
      );
    case "stopping":
      return new CaucusError("unavailable", `${who} is stopping`, NOT_APPLIED);
    case "not-understood":
      return new CaucusError(
        "unsupported",
        `the version of the leader, ${who}, does not support this command`,
        { ...NOT_APPLIED, reason: "state_level" },
      );
    case "disk-full":
      return new CaucusError("disk_full", PUTS_REFUSED, NOT_APPLIED);
    case "unreachable":
      return new CaucusError("unavailable", `the leader, ${who}, can't be reached`, NOT_APPLIED);
    case "other": {
      const message = `${who} refused the write for a reason that this version does not know`;
      return new CaucusError("unavailable", message, NOT_APPLIED);
    }
    default:
      return assertNever(reason);
  }
}

function doubtText(reason: WriteDoubt, who: string): string {
  switch (reason) {
    case "not-committed":
      return `no quorum confirmed the write to the leader, ${who}, in time`;
    case "not-applied":
      return `the write may be committed, but ${who} did not apply it in time`;
    case "skipped":
      return `${who} received a snapshot that includes the write, but not its result`;
    case "stopped":
      return `${who} stopped before the write was confirmed`;
    case "no-answer":
      return `the leader, ${who}, did not answer in time`;
    case "connection-lost":
      return `the connection to the leader, ${who}, broke before it answered`;
    case "other":
      return `${who} answered, but this version can't decode the result of the write`;
    default:
      return assertNever(reason);
  }
}

/**
 * The error for a command that was refused when it was applied to the state. The
 * command has had no effect.
 */
export function commandError(refusal: RefusedResult): CaucusError {
  const { reason } = refusal;
  const message = withHigherLimit(refusal.message);
  if (isSpaceRefusal(refusal))
    return new CaucusError("disk_full", message, { ...NOT_APPLIED, reason: "deletion_too_large" });
  switch (reason) {
    // This request may be a repetition, and nothing tells any more what became of the first one.
    case "session-expired": {
      const doubt =
        "this request was refused, but an earlier one with its sequence may have been executed";
      return new CaucusError(
        "session_expired",
        message.replace("nothing was executed", doubt),
        NOT_APPLIED,
      );
    }
    case "sequence-gone":
      return new CaucusError("session_expired", message, { outcome: "unknown" });
    case "state-level":
      return new CaucusError("conflict", message, { ...NOT_APPLIED, reason: "state_level" });
    case "lease-not-found":
      return new CaucusError("not_found", message, { ...NOT_APPLIED, reason: "unknown_lease" });
    case "lease-exists":
      return new CaucusError("conflict", message, { ...NOT_APPLIED, reason: "lease_exists" });
    case "lock-held":
      return new CaucusError("lock_held", message, NOT_APPLIED);
    case "lock-lost":
      return new CaucusError("lock_lost", message, NOT_APPLIED);
    case "no-claim":
      return new CaucusError("not_found", message, { ...NOT_APPLIED, reason: "no_claim" });
    case "wrong-token":
      return new CaucusError("conflict", message, { ...NOT_APPLIED, reason: "wrong_token" });
    case "lease-limit":
    case "session-limit":
      return new CaucusError("overloaded", message, { ...NOT_APPLIED, retryAfterSeconds: 60 });
    case "sequence-reused":
    case "missing-key":
      return new CaucusError("conflict", message, NOT_APPLIED);
    case "compacted":
      return new CaucusError("compacted", message, NOT_APPLIED);
    case "future-revision":
      return new CaucusError("future_revision", message, NOT_APPLIED);
    case "no-credential":
      return new CaucusError("unauthenticated", message, {
        ...NOT_APPLIED,
        reason: "no_credential",
      });
    case "invalid-credential":
      return new CaucusError("unauthenticated", message, {
        ...NOT_APPLIED,
        reason: "invalid_token",
      });
    case "expired-credential":
      return new CaucusError("unauthenticated", message, {
        ...NOT_APPLIED,
        reason: "credential_expired",
      });
    case "permission-denied":
      return new CaucusError("permission_denied", message, NOT_APPLIED);
    case "quota":
      return new CaucusError("quota_exceeded", message, NOT_APPLIED);
    case "too-many-keys":
    case "invalid":
      return new CaucusError("invalid_argument", message, NOT_APPLIED);
    default:
      return assertNever(reason);
  }
}

/** The error for a membership change that failed, or whose outcome is unknown. */
export function changeError(
  outcome: Exclude<ChangeOutcome, { readonly kind: "changed" }>,
): CaucusError {
  switch (outcome.kind) {
    case "change-in-progress": {
      const message = `a membership change is in progress (entry ${outcome.index})`;
      return new CaucusError("conflict", message, { ...NOT_APPLIED, reason: "change_in_progress" });
    }
    case "configuration-moved": {
      const message = `the current configuration is from entry ${outcome.index}, not from the expected one`;
      const reason = "configuration_changed";
      return new CaucusError("conflict", message, { ...NOT_APPLIED, reason });
    }
    case "invalid":
      return new CaucusError("invalid_argument", outcome.message, NOT_APPLIED);
    case "unknown":
      return new CaucusError("timeout", changeDoubtText(outcome.why), { outcome: "unknown" });
    case "not-leader":
    case "overloaded":
      return replyError(outcome);
    case "transferring":
      return refusalError("handing-over", "this node");
    case "superseded":
      return refusalError("superseded", "this node");
    case "stopped":
      return refusalError("stopping", "this node");
    default:
      return assertNever(outcome);
  }
}

function changeDoubtText(why: Doubt): string {
  switch (why) {
    case "not-committed":
      return "no quorum confirmed the change in time";
    case "not-applied":
      return "the change was started, but not completed in time";
    case "skipped":
    case "stopped":
      return "the node stopped before the change was completed";
    default:
      return assertNever(why);
  }
}

export function transferError(
  outcome: Exclude<TransferOutcome, { readonly kind: "transferred" }>,
): CaucusError {
  switch (outcome.kind) {
    case "not-leader":
      return replyError(outcome);
    case "invalid":
      return new CaucusError("invalid_argument", outcome.message);
    case "aborted":
      return new CaucusError("timeout", "the target did not take over in time");
    default:
      return assertNever(outcome);
  }
}

/** The error for reading the state at a revision that this node does not have. */
export function revisionError(problem: RevisionProblem, revision: number): CaucusError {
  if (problem.kind === "future") {
    const message = `revision must be at most the latest one, ${problem.current}, not ${revision}`;
    return new CaucusError("future_revision", message);
  }
  const { oldest } = problem;
  const message = `revision ${revision} is compacted; the oldest one that can be read is ${oldest}`;
  return new CaucusError("compacted", message, { oldestRevision: oldest });
}

export function readError(outcome: Exclude<ReadOutcome, { readonly kind: "ready" }>): CaucusError {
  switch (outcome.kind) {
    case "no-leader":
      return new CaucusError(
        "no_leader",
        "no leader is known; local reads of any age are still possible",
      );
    case "timeout":
      return new CaucusError(
        "timeout",
        outcome.isConfirmed
          ? "this node did not apply all earlier writes in time"
          : "no quorum confirmed the read in time",
      );
    case "overloaded":
      return CaucusError.overloaded(outcome.limit);
    case "stopped":
      return new CaucusError("unavailable", "this node is stopping");
    default:
      return assertNever(outcome);
  }
}
