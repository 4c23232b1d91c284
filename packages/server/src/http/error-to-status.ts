/** Which status, title and `Retry-After` each error has. */
import { CaucusError, type ErrorCode } from "@caucus/base";

/** The codes of all errors, including those that only the HTTP layer raises. */
export type HttpErrorCode =
  | ErrorCode
  | "forbidden"
  | "method_not_allowed"
  | "request_timeout"
  | "precondition_failed"
  | "payload_too_large"
  | "unsupported_media_type"
  | "misdirected"
  | "upgrade_required"
  | "headers_too_large";

interface StatusEntry {
  readonly status: number;
  readonly title: string;
}

/** The single table that maps error codes to HTTP statuses. */
export const ERROR_TO_STATUS: Readonly<Record<HttpErrorCode, StatusEntry>> = {
  invalid_argument: { status: 400, title: "Invalid request" },
  invalid_value: { status: 400, title: "Invalid value" },
  aborted: { status: 400, title: "Request given up" },
  future_revision: { status: 400, title: "Revision not made yet" },
  unauthenticated: { status: 401, title: "Credential needed" },
  permission_denied: { status: 403, title: "Permission denied" },
  forbidden: { status: 403, title: "Forbidden" },
  not_found: { status: 404, title: "Not found" },
  method_not_allowed: { status: 405, title: "Method not allowed" },
  request_timeout: { status: 408, title: "Request not received in time" },
  conflict: { status: 409, title: "Conflict with the current state" },
  unsafe_change: { status: 409, title: "Too few voters would answer" },
  session_expired: { status: 409, title: "Session expired" },
  lock_held: { status: 409, title: "Lock held by somebody else" },
  lock_lost: { status: 409, title: "Lock not held" },
  lease_lost: { status: 409, title: "Lease lost" },
  wrong_cluster: { status: 409, title: "Wrong cluster" },
  compacted: { status: 410, title: "Revision compacted" },
  precondition_failed: { status: 412, title: "Condition does not hold" },
  payload_too_large: { status: 413, title: "Body too large" },
  unsupported_media_type: { status: 415, title: "Unsupported content type" },
  misdirected: { status: 421, title: "Unknown host name" },
  upgrade_required: { status: 426, title: "Upgrade required" },
  rate_limited: { status: 429, title: "Too many requests" },
  headers_too_large: { status: 431, title: "Request head too large" },
  internal: { status: 500, title: "Internal error" },
  unsupported: { status: 501, title: "Not supported here" },
  not_leader: { status: 503, title: "Not the leader" },
  no_leader: { status: 503, title: "No leader" },
  overloaded: { status: 503, title: "Overloaded" },
  unavailable: { status: 503, title: "Unavailable" },
  poisoned: { status: 503, title: "Storage failed" },
  timeout: { status: 504, title: "Timed out" },
  disk_full: { status: 507, title: "Disks full" },
  quota_exceeded: { status: 507, title: "Quota exceeded" },
};

/**
 * For a failed write, the outcome decides between 503 and 504, so that the status alone tells
 * clients whether the write may have been applied.
 */
export function statusOf(error: CaucusError): number {
  const { status } = ERROR_TO_STATUS[error.code];
  if (status < 500 || status > 504 || error.outcome === undefined) return status;
  return error.outcome === "unknown" ? 504 : 503;
}

/** Seconds for the `Retry-After` header: the error's own value, or 1 when overloaded. */
export function retryAfterOf(error: CaucusError): number | undefined {
  if (error.retryAfterSeconds !== undefined) return error.retryAfterSeconds;
  return error.code === "overloaded" ? 1 : undefined;
}

export const UNSUPPORTED_ENCODING = "CAUCUS_ERR_ENCODING";

/** Takes the way of Fastify's own errors, so that each dialect gives it its format. */
export function unsupportedEncoding(message: string): Error {
  return Object.assign(new Error(message), { code: UNSUPPORTED_ENCODING, statusCode: 415 });
}

const FASTIFY_CODES: Readonly<Record<string, HttpErrorCode>> = {
  [UNSUPPORTED_ENCODING]: "unsupported_media_type",
  FST_ERR_CTP_BODY_TOO_LARGE: "payload_too_large",
  FST_ERR_CTP_INVALID_MEDIA_TYPE: "unsupported_media_type",
  FST_ERR_CTP_EMPTY_TYPE: "unsupported_media_type",
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: "invalid_argument",
  FST_ERR_VALIDATION: "invalid_argument",
  FST_ERR_BAD_URL: "invalid_argument",
  FST_ERR_MAX_PARAM_LENGTH: "invalid_argument",
};

/** Returns our code for an error thrown by Fastify itself, and undefined for any other error. */
export function fastifyErrorCode(thrown: unknown): HttpErrorCode | undefined {
  if (thrown instanceof CaucusError || !(thrown instanceof Error)) return undefined;
  const { code, statusCode } = thrown as { code?: unknown; statusCode?: unknown };
  const known = typeof code === "string" ? FASTIFY_CODES[code] : undefined;
  if (known !== undefined) return known;
  if (typeof statusCode !== "number" || statusCode < 400) return undefined;
  if (statusCode === 503) return "unavailable";
  return statusCode < 500 ? "invalid_argument" : undefined;
}
