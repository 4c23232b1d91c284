import type { ProblemBody } from "@caucus/api";
import {
  CaucusError,
  type ErrorCode,
  isErrorCode,
  isErrorReason,
  type WriteFailure,
} from "@caucus/base";
import { fieldOf } from "./json.ts";
import { StrangerError } from "./stranger.ts";

/** Nodes send this before they process a request, so the request was not applied. */
const TOO_MANY_REQUESTS = 429;

/** Converts a node's problem+json response to an error. */
export function errorOfProblem(status: number, body: unknown, retryAfter?: string): CaucusError {
  const field = (name: keyof ProblemBody): unknown => fieldOf(body, name);
  const detail = field("detail");
  const reason = field("reason");
  const leader = field("leader");
  const seconds = Number(retryAfter);
  const oldest = field("oldest_revision");
  const code = field("code");
  const isOfNode = isErrorCode(code) || (typeof code === "string" && typeof detail === "string");
  // etcd's JSON gateway answers with a status of gRPC.
  const advice =
    typeof code === "number" && typeof fieldOf(body, "message") === "string"
      ? "it looks like the port of etcd's API (--etcd-addr), so use that of --listen"
      : "check that it is a Caucus node";
  return new CaucusError(
    codeOf(status, code),
    typeof detail === "string"
      ? detail
      : `the server answered with HTTP status ${status} and no reason; ${advice}`,
    {
      cause: isOfNode ? undefined : new StrangerError(status),
      reason: isErrorReason(reason) ? reason : undefined,
      outcome: outcomeOf(status, field("outcome")),
      leader: typeof leader === "number" ? leader : undefined,
      oldestRevision: typeof oldest === "number" ? oldest : undefined,
      retryAfterSeconds: Number.isFinite(seconds) && seconds >= 0 ? seconds : undefined,
    },
  );
}

function outcomeOf(status: number, told: unknown): WriteFailure | undefined {
  if (status === TOO_MANY_REQUESTS) return "not_applied";
  if (typeof told !== "string") return undefined;
  // An outcome that this version does not know proves nothing.
  return told === "not_applied" ? told : "unknown";
}

/** The status decides if the code is missing, or newer than this client. */
function codeOf(status: number, code: unknown): ErrorCode {
  if (isErrorCode(code)) return code;
  if (status === TOO_MANY_REQUESTS) return "rate_limited";
  if (status === 401) return "unauthenticated";
  if (status === 403) return "permission_denied";
  if (status === 405) return "unsupported";
  if (status === 408 || status === 504) return "timeout";
  if (status < 400 || status === 502 || status === 503) return "unavailable";
  return status < 500 ? "invalid_argument" : "internal";
}
