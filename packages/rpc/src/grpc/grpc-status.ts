/** Converts errors to the statuses of gRPC, and back. */
import { CaucusError, type ErrorCode, isErrorCode, isErrorReason } from "@caucus/base";
import { Metadata, type ServiceError, type StatusObject, status } from "@grpc/grpc-js";

/** The only mapping from error codes to gRPC's status codes. */
const STATUS_OF_CODE: Readonly<Record<ErrorCode, status>> = {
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

export function grpcStatusOf(code: ErrorCode): status {
  return STATUS_OF_CODE[code];
}

/** The gRPC status with which a server method reports an error. */
export function toStatus(thrown: unknown): Pick<StatusObject, "code" | "details" | "metadata"> {
  const error = CaucusError.from(thrown);
  const metadata = new Metadata();
  metadata.set(CODE_TRAILER, error.code);
  if (error.reason !== undefined) metadata.set(REASON_TRAILER, error.reason);
  return { code: STATUS_OF_CODE[error.code], details: error.message, metadata };
}

/** The error for a failed call to `address`. */
export function fromServiceError(error: ServiceError, address: string): CaucusError {
  const [reason] = error.metadata.get(REASON_TRAILER);
  return new CaucusError(codeOf(error), describeFailure(error, address), {
    cause: error,
    reason: isErrorReason(reason) ? reason : undefined,
  });
}

/** Finds the system's error code, such as ECONNREFUSED, in the gRPC library's own text. */
const SYSTEM_ERROR: RegExp = /\bE[A-Z]{3,}[A-Z_]*\b/;

/** gRPC keeps only the text of an error in connecting, so the reason is marked within it. */
export function refusedCallee(why: string): Error {
  return new Error(`<refused>${why}</refused>`);
}

/** The same for a name whose lookup has failed with `code`. */
export function unresolvedName(code: string): string {
  return `<unresolved>${code}</unresolved>`;
}

/**
 * Describes a failure in a sentence. Includes the error message of another node, but
 * not that of the gRPC library.
 */
export function describeFailure(error: Error, address: string): string {
  const { code, details = "", metadata } = error as Partial<ServiceError>;
  if (metadata?.get(CODE_TRAILER).length && details !== "") return `${address}: ${details}`;
  const why = /<refused>(.{1,500})<\/refused>/.exec(details)?.[1];
  if (why !== undefined) return `${address} is refused: ${why}`;
  const lookup = /<unresolved>(.{1,50})<\/unresolved>/.exec(details)?.[1];
  if (lookup !== undefined) return `${address} can't be reached (${lookup}): DNS gives no address`;
  const reason = SYSTEM_ERROR.exec(details || error.message)?.[0];
  switch (code) {
    case status.DEADLINE_EXCEEDED:
      return `${address} did not answer in time`;
    case status.UNAVAILABLE:
      return reason === undefined
        ? `the connection to ${address} broke`
        : `${address} can't be reached (${reason})`;
    case status.CANCELLED:
      return `the call to ${address} was cancelled, because one of the two nodes is stopping`;
    case status.UNIMPLEMENTED:
      return `${address} does not support this call, because it runs another version`;
    case status.RESOURCE_EXHAUSTED:
      return `a message to or from ${address} exceeds the size limit`;
    default:
      return `${address} answered, but not like a Caucus node`;
  }
}

function codeOf(error: ServiceError): ErrorCode {
  const named = error.metadata.get(CODE_TRAILER)[0];
  if (isErrorCode(named)) return named;
  switch (error.code) {
    case status.INVALID_ARGUMENT:
      return "invalid_argument";
    case status.NOT_FOUND:
      return "not_found";
    case status.DEADLINE_EXCEEDED:
      return "timeout";
    case status.RESOURCE_EXHAUSTED:
      return "overloaded";
    case status.UNIMPLEMENTED:
      return "unsupported";
    default:
      // The node was not reached, the call was cancelled, or the server is not Caucus.
      return "unavailable";
  }
}
