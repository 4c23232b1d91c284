/**
 * How a leader replies to a write, and how the node that received the write from the client
 * interprets the reply. Both may be the same node. N5 and N6 are decided here: which writes may be
 * sent again, and which are certainly in no log.
 */

import { assertNever, type CaucusError } from "@caucus/base";
import {
  type CommandResult,
  type Deferral,
  decodeResult,
  type ExecutedResult,
  encodeResult,
} from "@caucus/kv";
import type { LogIndex, ProposalOutcome, Term } from "@caucus/raft";
import type { ForwardedReply, WriteReply } from "@caucus/rpc";
import { commandError, type FailedReply, replyError } from "../api/refusals.ts";
import type { AppliedResult } from "../replica/applied-results.ts";

export type WriteOutcome =
  | {
      readonly kind: "applied";
      readonly index: LogIndex;
      readonly term: Term;
      readonly result: ExecutedResult;
    }
  | { readonly kind: "failed"; readonly error: CaucusError }
  /** The state has deferred its answer at this entry. `deferred-writes.ts` goes on from there. */
  | {
      readonly kind: "deferred";
      readonly index: LogIndex;
      readonly term: Term;
      readonly deferral: Deferral;
    };

/** The result of one attempt: final, or nothing was appended and the write may be tried again. */
export type Attempt =
  | WriteOutcome
  /** Certainly in no log: may be tried again until the deadline. */
  | { readonly kind: "not-appended"; readonly error: CaucusError };

export type LeaderReply = WriteReply<CommandResult>;

export function replyOfProposal<Result>(outcome: ProposalOutcome<Result>): WriteReply<Result> {
  switch (outcome.kind) {
    case "applied":
    case "overloaded":
      return outcome;
    case "not-leader":
      return { kind: "not-leader" };
    case "transferring":
      return { kind: "refused", reason: "handing-over" };
    case "superseded":
      return { kind: "refused", reason: "superseded" };
    case "stopped":
      return { kind: "refused", reason: "stopping" };
    case "unknown":
      return { kind: "unknown", reason: outcome.why };
    default:
      return assertNever(outcome);
  }
}

/** N330: what the leader would reply about its entry, now that this member has applied one at that index. */
export function replyOfOwnApply(
  index: LogIndex,
  term: Term,
  applied: AppliedResult<CommandResult>,
): LeaderReply {
  if (applied.term !== term) return { kind: "refused", reason: "superseded" };
  const { result } = applied;
  return result ? { kind: "applied", index, term, result } : { kind: "unknown", reason: "other" };
}

export function encodeReply(reply: LeaderReply): ForwardedReply {
  if (reply.kind !== "applied") return reply;
  const { index, kind, result, term } = reply;
  return { kind, index, term, result: encodeResult(result) };
}

export function decodeReply(reply: ForwardedReply): LeaderReply {
  if (reply.kind !== "applied") return reply;
  try {
    const { index, kind, result, term } = reply;
    return { kind, index, term, result: decodeResult(result) };
  } catch {
    return { kind: "unknown", reason: "other" };
  }
}

/** `leader`: label of the node that replied; undefined for this node. */
export function attemptOf(reply: LeaderReply, leader: number | undefined): Attempt {
  if (reply.kind === "applied") {
    const { index, result, term } = reply;
    if (result.kind === "refused") return { kind: "failed", error: commandError(result) };
    if (result.kind !== "deferred") return { kind: "applied", index, term, result };
    return { kind: "deferred", index, term, deferral: result.deferral };
  }
  const kind = mayBeSentAgain(reply, leader) ? "not-appended" : "failed";
  return { kind, error: replyError(reply, leader) };
}

function mayBeSentAgain(reply: FailedReply, leader: number | undefined): boolean {
  if (reply.kind !== "refused") return reply.kind === "not-leader";
  // Another node could still accept the write, but this node is stopping. Only the client can send
  // the write there.
  if (reply.reason === "stopping") return leader !== undefined;
  return (
    reply.reason !== "late" && reply.reason !== "not-understood" && reply.reason !== "disk-full"
  );
}
