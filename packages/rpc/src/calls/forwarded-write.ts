/**
 * A write that a member forwards to the leader, the leader's reply, and the codec for both. A reply
 * contains no error message for the client: the node that received the client's request writes it.
 */
import type { LogIndex, Term } from "@caucus/raft";
import type {
  ForwardedReplyDoubt,
  ForwardedReplyMessage,
  ForwardedReplyRefusal,
  ForwardedWriteMessage,
} from "../messages/proto-types.ts";

export interface ForwardedWrite {
  /** Command and session tag in kv's wire format. */
  readonly data: Uint8Array;
  /** Who has asked for the write, in kv's wire format. */
  readonly principal?: Uint8Array | undefined;
  /** How long the sender will wait, in ms. After that, the write must not be executed. */
  readonly timeoutMs: number;
  /**
   * The leader calls this once it has appended the write. The sender may never hear of it. A sender
   * that then learns the outcome by itself calls `release`: the write no longer counts to any limit, and gets
   * no reply (T41).
   */
  readonly appended?: ((index: LogIndex, term: Term, release?: () => void) => void) | undefined;
  /** See `AdminRequest.isStreamed`. No handler is given such a write. */
  readonly isRenewal?: boolean | undefined;
}

/** Why a write was refused. A refused write is certainly in no log. */
export type WriteRefusal =
  /** It expired before it could be executed. */
  | "late"
  /** Leadership is being handed over. */
  | "handing-over"
  /** Another leader's entry was committed at its log index. */
  | "superseded"
  | "stopping"
  /** The leader can't read or apply the command. */
  | "not-understood"
  /** The command adds data, and too many voters have no room for it. */
  | "disk-full"
  /** Reported by the sending node itself: the write never left it. */
  | "unreachable"
  /** A reason that only a newer version knows. */
  | "other";

/** Why it is unknown whether a write was applied. */
export type WriteDoubt =
  /** As far as the leader knows, no quorum confirmed it in time. */
  | "not-committed"
  /** The write was committed, but the leader did not apply it in time. */
  | "not-applied"
  /** The former leader received a snapshot that covers the entry. */
  | "skipped"
  /** The leader stopped before the write was confirmed. */
  | "stopped"
  /**
   * Reported by the sending node itself: the write was sent, but the leader did not reply in time.
   */
  | "no-answer"
  /** Reported by the sending node itself: the connection broke before the reply arrived. */
  | "connection-lost"
  /** A reason that only a newer version knows, or a reply that can't be decoded. */
  | "other";

/** Outcome of a write at the leader. Between nodes, `Result` is sent as bytes. */
export type WriteReply<Result> =
  | {
      readonly kind: "applied";
      readonly index: LogIndex;
      readonly term: Term;
      readonly result: Result;
    }
  /** Not appended. The sender may try the current leader. */
  | { readonly kind: "not-leader" }
  /**
   * Not appended. The sender must not retry on the same node immediately. `limit`
   * describes the limit that was reached.
   */
  | { readonly kind: "overloaded"; readonly limit: string }
  /** Not appended. */
  | { readonly kind: "refused"; readonly reason: WriteRefusal }
  /** The write may have been applied, or may still be applied. */
  | { readonly kind: "unknown"; readonly reason: WriteDoubt };

export type ForwardedReply = WriteReply<Uint8Array>;

const REFUSALS = {
  OTHER_REFUSAL: "other",
  LATE: "late",
  HANDING_OVER: "handing-over",
  SUPERSEDED: "superseded",
  STOPPING: "stopping",
  NOT_UNDERSTOOD: "not-understood",
  DISK_FULL: "disk-full",
} as const satisfies Record<ForwardedReplyRefusal, WriteRefusal>;

const DOUBTS = {
  OTHER_DOUBT: "other",
  NOT_COMMITTED: "not-committed",
  NOT_APPLIED: "not-applied",
  SKIPPED: "skipped",
  STOPPED: "stopped",
} as const satisfies Record<ForwardedReplyDoubt, WriteDoubt>;

/** Longer descriptions of a limit are truncated, because they are only for display. */
const LIMIT_LENGTH_MAX = 200;

const NOBODY = new Uint8Array(0);

export function toForwardedWriteMessage(
  number: number,
  write: ForwardedWrite,
): ForwardedWriteMessage {
  const { appended, data, isRenewal = false, principal = NOBODY, timeoutMs } = write;
  const wantsPosition = appended !== undefined;
  return { number, data, principal, timeoutMs: Math.ceil(timeoutMs), wantsPosition, isRenewal };
}

export function fromForwardedWriteMessage(
  message: ForwardedWriteMessage,
  appended?: (index: LogIndex, term: Term) => void,
): ForwardedWrite {
  const { data, principal, timeoutMs } = message;
  if (appended !== undefined)
    return { data, principal: principal.length === 0 ? undefined : principal, timeoutMs, appended };
  return principal.length === 0 ? { data, timeoutMs } : { data, principal, timeoutMs };
}

export function toForwardedReplyMessage(
  number: number,
  reply: ForwardedReply,
): ForwardedReplyMessage {
  switch (reply.kind) {
    case "applied": {
      const { index, result, term } = reply;
      return { number, applied: { index, term, result } };
    }
    case "not-leader":
      return { number, notLeader: {} };
    case "overloaded":
      return { number, overloaded: reply.limit };
    case "refused":
      return { number, refused: nameOf(REFUSALS, reply.reason) ?? "OTHER_REFUSAL" };
    case "unknown":
      return { number, unknown: nameOf(DOUBTS, reply.reason) ?? "OTHER_DOUBT" };
  }
}

/**
 * If this version can't understand the reply, returns `unknown`, because the
 * write may have been applied.
 */
export function fromForwardedReplyMessage(message: ForwardedReplyMessage): ForwardedReply {
  const { applied, notLeader, overloaded, refused, unknown } = message;
  if (applied) {
    const { index, result, term } = applied;
    return { kind: "applied", index, term, result };
  }
  if (notLeader) return { kind: "not-leader" };
  if (overloaded !== undefined) {
    return { kind: "overloaded", limit: overloaded.slice(0, LIMIT_LENGTH_MAX) };
  }
  if (refused !== undefined) return { kind: "refused", reason: reasonOf(REFUSALS, refused) };
  return { kind: "unknown", reason: reasonOf(DOUBTS, unknown) };
}

function nameOf<Name extends string>(
  reasons: Readonly<Record<Name, string>>,
  reason: string,
): Name | undefined {
  return (Object.keys(reasons) as Name[]).find((name) => reasons[name] === reason);
}

/** Names that only a newer version knows arrive as numbers. */
function reasonOf<Reason extends string>(
  names: Readonly<Record<string, Reason>>,
  name: string | number | undefined,
): Reason | "other" {
  return typeof name === "string" && Object.hasOwn(names, name) ? (names[name] as Reason) : "other";
}
