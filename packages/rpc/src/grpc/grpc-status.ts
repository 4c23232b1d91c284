/** Converts errors to the statuses of gRPC, and back. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import { CaucusError, type ErrorCode, isErrorCode, isErrorReason } from "@caucus/base";

export const GRPC_TYPE = "application/grpc";

const status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

type Status = (typeof status)[keyof typeof status];

/** The only mapping from error codes to gRPC's status codes. */
const STATUS_OF_CODE: Readonly<Record<ErrorCode, Status>> = {
  invalid_argument: status.INVALID_ARGUMENT,
  not_found: status.NOT_FOUND,
  unauthenticated: status.UNAUTHENTICATED,
  permission_denied: status.PERMISSION_DENIED,
  rate_limited: status.RESOURCE_EXHAUSTED,
  disk_full: status.RESOURCE_EXHAUSTED,
  quota_exceeded: status.RESOURCE_EXHAUSTED,
  conflict: status.ABORTED,
  unsafe_change: status.FAILED_PRECONDITION,
  not_leader: status.FAILED_PRECONDITION,
  no_leader: status.UNAVAILABLE,
  overloaded: status.RESOURCE_EXHAUSTED,
  unavailable: status.UNAVAILABLE,
  timeout: status.DEADLINE_EXCEEDED,
  session_expired: status.FAILED_PRECONDITION,
  lock_held: status.ABORTED,
  lock_lost: status.FAILED_PRECONDITION,
  lease_lost: status.FAILED_PRECONDITION,
  invalid_value: status.INVALID_ARGUMENT,
  aborted: status.CANCELLED,
  compacted: status.OUT_OF_RANGE,
  future_revision: status.OUT_OF_RANGE,
  wrong_cluster: status.PERMISSION_DENIED,
  poisoned: status.DATA_LOSS,
  unsupported: status.UNIMPLEMENTED,
  internal: status.INTERNAL,
};

/** Several codes share a status, so the code itself is sent in the trailers. */
const CODE_TRAILER = "caucus-code";
const REASON_TRAILER = "caucus-reason";

export function grpcStatusOf(code: ErrorCode): Status {
  return STATUS_OF_CODE[code];
}

/** HTTP/2 limits the size of headers. */
const MESSAGE_LENGTH_MAX = 4_000;

/** The trailers with which a server ends a call. */
export function trailersOf(error: CaucusError | undefined): OutgoingHttpHeaders {
  if (error === undefined) return { "grpc-status": status.OK };
  const wellFormed = Buffer.from(error.message.slice(0, MESSAGE_LENGTH_MAX)).toString();
  return {
    "grpc-status": STATUS_OF_CODE[error.code],
    "grpc-message": encodeURI(wellFormed),
    [CODE_TRAILER]: error.code,
    [REASON_TRAILER]: error.reason,
  };
}

/**
 * The error with which `address` has ended a call; undefined if it succeeded. It has the words of another
 * node, but not those of a gRPC library or a proxy.
 */
export function errorInTrailers(
  trailers: IncomingHttpHeaders,
  address: string,
): CaucusError | undefined {
  const { "grpc-status": given, [CODE_TRAILER]: code, [REASON_TRAILER]: reason } = trailers;
  if (given === String(status.OK)) return undefined;
  const said = decoded(String(trailers["grpc-message"] ?? ""));
  if (isErrorCode(code) && said !== "") {
    const options = { reason: isErrorReason(reason) ? reason : undefined };
    return new CaucusError(code, `${address}: ${said}`, options);
  }
  switch (Number(given)) {
    case status.DEADLINE_EXCEEDED:
      return new CaucusError("timeout", `${address} did not answer in time`);
    case status.UNAVAILABLE:
    case status.CANCELLED:
      return connectionBroke(address);
    case status.UNIMPLEMENTED: {
      const message = `${address} does not support this call, because it runs another version`;
      return new CaucusError("unsupported", message);
    }
    case status.RESOURCE_EXHAUSTED:
      return new CaucusError(
        "overloaded",
        `a message to or from ${address} exceeds the size limit`,
      );
    default:
      return notANode(address);
  }
}

/** Names the system's error code, such as ECONNREFUSED, if `cause` has one. */
export function connectionBroke(address: string, cause?: unknown): CaucusError {
  const code = systemCodeOf(cause);
  const message =
    code === undefined
      ? `the connection to ${address} broke`
      : `${address} can't be reached (${code})`;
  return new CaucusError("unavailable", message, { cause });
}

export function isNobodyListening({ cause }: CaucusError): boolean {
  return systemCodeOf(cause) === "ECONNREFUSED";
}

export function notANode(address: string): CaucusError {
  return new CaucusError("unavailable", `${address} answered, but not like a Caucus node`);
}

function systemCodeOf(cause: unknown): string | undefined {
  const code = (cause as NodeJS.ErrnoException | undefined)?.code;
  return /^E[A-Z]+$/.test(code ?? "") ? code : undefined;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
