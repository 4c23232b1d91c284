/** The statuses of gRPC, and the texts by which the clients of etcd tell errors apart. */
import { CaucusError, type ErrorCode } from "@caucus/base";

export const CODES = {
  canceled: 1,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;
type CodeName = keyof typeof CODES;

const HTTP_STATUSES: Readonly<Record<CodeName, number>> = {
  canceled: 499,
  invalidArgument: 400,
  deadlineExceeded: 504,
  notFound: 404,
  permissionDenied: 403,
  resourceExhausted: 429,
  failedPrecondition: 400,
  outOfRange: 400,
  unimplemented: 501,
  internal: 500,
  unavailable: 503,
  unauthenticated: 401,
};

export function goName(kind: string): string {
  return kind.replace(/^./, (first) => first.toUpperCase());
}

/** How a call has failed. */
export class Status extends Error {
  readonly kind: CodeName;

  /** `cause` is the code of the CaucusError that the status stands for, if any. */
  constructor(kind: CodeName, message: string, cause?: ErrorCode) {
    super(message, { cause });
    this.kind = kind;
  }

  get code(): number {
    return CODES[this.kind];
  }

  get httpStatus(): number {
    return HTTP_STATUSES[this.kind];
  }

  /** As Go prints it. Its client looks for this in the reason of a canceled watch. */
  get goText(): string {
    return `rpc error: code = ${goName(this.kind)} desc = ${this.message}`;
  }
}

/** Clients compare whole texts, so nothing may be added to these. */
const KNOWN = {
  "key is not provided": "invalidArgument",
  "key not found": "invalidArgument",
  "value is provided": "invalidArgument",
  "lease is provided": "invalidArgument",
  "too many operations in txn request": "invalidArgument",
  "duplicate key given in txn request": "invalidArgument",
  "invalid sort option": "invalidArgument",
  "request is too large": "invalidArgument",
  "user name is empty": "invalidArgument",
  "role name is empty": "invalidArgument",
  "permission not given": "invalidArgument",
  "invalid auth management": "invalidArgument",
  "authentication failed, invalid user ID or password": "invalidArgument",
  "mvcc: required revision has been compacted": "outOfRange",
  "mvcc: required revision is a future revision": "outOfRange",
  "too large lease TTL": "outOfRange",
  "mvcc: database space exceeded": "resourceExhausted",
  "too many requests": "resourceExhausted",
  "requested lease not found": "notFound",
  "member not found": "notFound",
  "lease already exists": "failedPrecondition",
  "not leader": "failedPrecondition",
  "bad leader transferee": "failedPrecondition",
  "can only promote a learner member": "failedPrecondition",
  "can only promote a learner member which is in sync with leader": "failedPrecondition",
  "re-configuration failed due to not enough started members": "failedPrecondition",
  "authentication is not enabled": "failedPrecondition",
  "user name already exists": "failedPrecondition",
  "user name not found": "failedPrecondition",
  "role name already exists": "failedPrecondition",
  "role name not found": "failedPrecondition",
  "role is not granted to the user": "failedPrecondition",
  "permission is not granted to the role": "failedPrecondition",
  "permission denied": "permissionDenied",
  "invalid auth token": "unauthenticated",
  "no leader": "unavailable",
  "leader changed": "unavailable",
  "request timed out": "unavailable",
  "server stopped": "unavailable",
} as const;

export function etcdError(text: keyof typeof KNOWN): Status {
  return new Status(KNOWN[text], `etcdserver: ${text}`);
}

const BY_CAUSE: Readonly<Record<string, keyof typeof KNOWN>> = {
  unknown_lease: "requested lease not found",
  unknown_member: "member not found",
  lease_exists: "lease already exists",
  leadership_changed: "leader changed",
  no_credential: "user name is empty",
  permission_revoked: "permission denied",
  unauthenticated: "invalid auth token",
  permission_denied: "permission denied",
  compacted: "mvcc: required revision has been compacted",
  future_revision: "mvcc: required revision is a future revision",
  disk_full: "mvcc: database space exceeded",
  overloaded: "too many requests",
  unsafe_change: "re-configuration failed due to not enough started members",
  not_leader: "not leader",
  no_leader: "no leader",
  timeout: "request timed out",
};

/** For errors that etcd does not have. They keep their own message. */
const BY_CODE: Readonly<Partial<Record<ErrorCode, CodeName>>> = {
  invalid_argument: "invalidArgument",
  not_found: "notFound",
  rate_limited: "resourceExhausted",
  quota_exceeded: "resourceExhausted",
  conflict: "failedPrecondition",
  lock_lost: "failedPrecondition",
  aborted: "canceled",
  unsupported: "unimplemented",
  unavailable: "unavailable",
  poisoned: "unavailable",
};

const BUSY = "etcdserver: too many requests";

/**
 * etcd gives code 8 only to writes. Its clients repeat a read, and resume their watches, only after
 * code 14, and with a text that they do not know as that of code 8.
 */
export function asTransient(status: Status, isStream: boolean): Status {
  if (status.message === BUSY) return new Status("unavailable", "caucus: too many requests");
  return isStream && status.cause === "rate_limited"
    ? new Status("unavailable", status.message)
    : status;
}

/**
 * The end of a stream that was admitted. After code 16, clients give up their watches. After code 14,
 * they sign in again and resume, and only a credential that is still refused then ends them.
 */
export function endOfStream(thrown: unknown): Status {
  const status = statusOf(thrown);
  if (status.kind !== "unauthenticated") return status;
  return new Status(
    "unavailable",
    "caucus: the credential of this stream has ended; open it again",
  );
}

export function statusOf(thrown: unknown): Status {
  if (thrown instanceof Status) return thrown;
  const { code, message, reason = code } = CaucusError.from(thrown);
  // etcd's fixed text for a full disk could not say how many keys would fit.
  if (reason === "deletion_too_large")
    return new Status("resourceExhausted", `caucus: ${message}`, code);
  // Nor could that for too many requests name the limit. After code 14, clients try again.
  if (reason === "memory_limit")
    return new Status(
      code === "overloaded" ? "unavailable" : "resourceExhausted",
      `caucus: ${message}`,
      code,
    );
  const known = BY_CAUSE[reason] ?? BY_CAUSE[code];
  return known === undefined
    ? new Status(BY_CODE[code] ?? "internal", `caucus: ${message}`, code)
    : etcdError(known);
}
