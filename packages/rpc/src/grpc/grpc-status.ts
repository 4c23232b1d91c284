/** Converts errors to the statuses of gRPC, and back. */
import { CaucusError, type ErrorCode, isErrorCode, isErrorReason } from "@caucus/base";
import { type Headers, STATUS_CODES as status, statusIn, trailersOf } from "@caucus/grpc";

type Status = (typeof status)[keyof typeof status];

/** The only mapping from error codes to gRPC's status codes. */
const STATUS_OF_CODE: Readonly<Record<ErrorCode, Status>> = {
  invalid_argument: status.invalidArgument,
  not_found: status.notFound,
  unauthenticated: status.unauthenticated,
  permission_denied: status.permissionDenied,
  rate_limited: status.resourceExhausted,
  disk_full: status.resourceExhausted,
  quota_exceeded: status.resourceExhausted,
  conflict: status.aborted,
  unsafe_change: status.failedPrecondition,
  not_leader: status.failedPrecondition,
  no_leader: status.unavailable,
  overloaded: status.resourceExhausted,
  unavailable: status.unavailable,
  timeout: status.deadlineExceeded,
  session_expired: status.failedPrecondition,
  lock_held: status.aborted,
  lock_lost: status.failedPrecondition,
  lease_lost: status.failedPrecondition,
  invalid_value: status.invalidArgument,
  aborted: status.canceled,
  compacted: status.outOfRange,
  future_revision: status.outOfRange,
  wrong_cluster: status.permissionDenied,
  poisoned: status.dataLoss,
  unsupported: status.unimplemented,
  internal: status.internal,
};

/** Several codes share a status, so the code itself is sent in the trailers. */
const CODE_TRAILER = "caucus-code";
const REASON_TRAILER = "caucus-reason";

export function grpcStatusOf(code: ErrorCode): Status {
  return STATUS_OF_CODE[code];
}

/** The trailers with which a server ends a call that has failed. */
export function trailersOfError({ code, message, reason }: CaucusError): Uint8Array {
  const metadata = { [CODE_TRAILER]: code, [REASON_TRAILER]: reason };
  return trailersOf({ code: STATUS_OF_CODE[code], message }, metadata);
}

/**
 * The error with which `address` has ended a call; undefined if it succeeded. It has the words of another
 * node, but not those of a gRPC library or a proxy.
 */
export function errorInTrailers(trailers: Headers, address: string): CaucusError | undefined {
  const { code: given, message: said = "" } = statusIn(trailers) ?? {};
  if (given === status.ok) return undefined;
  const [code, reason] = [trailers.get(CODE_TRAILER), trailers.get(REASON_TRAILER)];
  if (isErrorCode(code) && said !== "") {
    const options = { reason: isErrorReason(reason) ? reason : undefined };
    return new CaucusError(code, `${address}: ${said}`, options);
  }
  switch (given) {
    case status.deadlineExceeded:
      return new CaucusError("timeout", `${address} did not answer in time`);
    case status.unavailable:
    case status.canceled:
      return connectionBroke(address);
    case status.unimplemented: {
      const message = `${address} does not support this call, because it runs another version`;
      return new CaucusError("unsupported", message);
    }
    case status.resourceExhausted:
      return new CaucusError(
        "overloaded",
        `a message to or from ${address} exceeds the size limit`,
      );
    default:
      return notANode(address);
  }
}

/** Names the system's error code, such as ECONNREFUSED, if `cause` has one, or else a cause that is text. */
export function connectionBroke(address: string, cause?: unknown): CaucusError {
  const code = systemCodeOf(cause);
  const why = typeof cause === "string" ? `: ${cause}` : "";
  const message =
    code === undefined
      ? `the connection to ${address} broke${why}`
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
