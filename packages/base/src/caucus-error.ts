import type { ErrorReason } from "./error-reason.ts";

/**
 * What can go wrong at an edge (HTTP, gRPC, command line), one code per situation. Each edge has
 * exactly one table that maps these codes to its own statuses.
 */
const ERROR_CODES = [
  "invalid_argument", // malformed input; the message names the field, the value and what is allowed
  "not_found",
  "unauthenticated", // the credential is missing, or not valid
  "permission_denied", // the credential is valid, but does not allow this
  "rate_limited", // this client or user asks for more than its limit; try again later
  "quota_exceeded", // a prefix or a user has as much as it may; only deleting helps
  "disk_full", // too many voters have no room for more data; deletes and compaction go on
  "conflict", // valid, but refused in the current state (change in progress, label in use, …)
  "unsafe_change", // too few voters would respond after the change; an operator can force it
  "not_leader", // this node is not the leader and forwarding is off
  "no_leader", // no leader is known
  "overloaded", // a documented limit is reached; try again later
  "unavailable", // the node is starting, stopping or without a cluster, or a peer did not respond
  "timeout", // the deadline passed
  "session_expired",
  "lock_held", // somebody else holds the lock, and the request did not wait (long enough)
  "lock_lost", // the fencing token does not hold the lock
  "lease_lost", // in a client: its lease has ended, or could not be renewed in time
  "invalid_value", // in a client: a value is not JSON, or does not match its schema
  "aborted", // the caller has given up
  "compacted", // the requested revision is no longer kept
  "future_revision", // the requested revision has not been made yet
  "wrong_cluster", // the node does not belong to the expected cluster
  "poisoned", // storage failed; the node no longer acknowledges anything
  "unsupported", // not supported by this platform, version or route
  "internal",
] as const;

export type ErrorCode = (typeof ERROR_CODES)[number];

export function isErrorCode(value: unknown): value is ErrorCode {
  return (ERROR_CODES as readonly unknown[]).includes(value);
}

/** Whether a failed write may have taken effect. Absent on read errors. */
export type WriteFailure = "not_applied" | "unknown";

/**
 * Uses the field names of CaucusError, so that an existing error can be spread into the options.
 */
export interface CaucusErrorOptions {
  readonly cause?: unknown;
  readonly reason?: ErrorReason | undefined;
  readonly outcome?: WriteFailure | undefined;
  /** Label of the leader, if known. */
  readonly leader?: number | undefined;
  /** Hint for `Retry-After`, in seconds. */
  readonly retryAfterSeconds?: number | undefined;
  /** With code `compacted`: the oldest revision that can still be read. */
  readonly oldestRevision?: number | undefined;
}

/** The only error class at the edges. Cores return union values instead of throwing. */
export class CaucusError extends Error {
  override readonly name = "CaucusError";
  readonly code: ErrorCode;
  readonly reason: ErrorReason | undefined;
  readonly outcome: WriteFailure | undefined;
  readonly leader: number | undefined;
  readonly retryAfterSeconds: number | undefined;
  readonly oldestRevision: number | undefined;

  /** `instanceof` also accepts the errors of another copy of this package, such as a bundled one. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === "CaucusError";
  }

  constructor(code: ErrorCode, message: string, options: CaucusErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.reason = options.reason;
    this.outcome = options.outcome;
    this.leader = options.leader;
    this.retryAfterSeconds = options.retryAfterSeconds;
    this.oldestRevision = options.oldestRevision;
  }

  /**
   * The error for a limit that is reached but should have room again in about a second. `limit` is
   * a text that names the limit and its value.
   */
  static overloaded(limit: string, options: CaucusErrorOptions = {}): CaucusError {
    return new CaucusError("overloaded", `overloaded: ${limit}`, {
      retryAfterSeconds: 1,
      ...options,
    });
  }

  /** Converts any thrown value to a CaucusError. */
  static from(thrown: unknown): CaucusError {
    if (thrown instanceof CaucusError) return thrown;
    return new CaucusError("internal", messageOf(thrown), { cause: thrown });
  }
}

/**
 * Never returns empty text: some system errors, such as an AggregateError, have only a code or a
 * name.
 */
function messageOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown) || "an unknown error";
  const { code } = thrown as { readonly code?: unknown };
  return thrown.message || (typeof code === "string" && code) || thrown.name;
}
