/** Turns errors into problems (RFC 9457), and sends them. */
import { PROBLEM_TYPE, type ProblemBody } from "@caucus/api";
import { CaucusError, isErrorReason, type Logger, withoutSecrets } from "@caucus/base";
import { ASKS_OTHERS_HEADER, NOT_APPLIED_HERE, TRY_ANOTHER_HEADER } from "@caucus/node";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import {
  ERROR_TO_STATUS,
  fastifyErrorCode,
  type HttpErrorCode,
  retryAfterOf,
  statusOf,
  UNSUPPORTED_ENCODING,
} from "./error-to-status.ts";
import type { RouteReply } from "./exchange.ts";
import { traceFields } from "./trace-context.ts";

export interface Problem extends ProblemBody {
  readonly code: HttpErrorCode;
}

export function problemOf(code: HttpErrorCode, detail: string): Problem {
  const { status, title } = ERROR_TO_STATUS[code];
  return {
    type: `urn:caucus:problem:${code}`,
    title,
    status,
    detail: withoutSecrets(detail),
    code,
  };
}

function problemOfError(error: CaucusError): Problem {
  const { code, leader, message, oldestRevision, outcome } = error;
  const reason = isErrorReason(error.reason) ? error.reason : undefined;
  return {
    ...problemOf(code, message),
    status: statusOf(error),
    reason,
    outcome,
    leader,
    oldest_revision: oldestRevision,
  };
}

/** Converts any error thrown by a route, or by Fastify itself, to a problem. */
export function problemOfThrown(thrown: unknown, bodyLimitBytes: number): Problem {
  const code = fastifyErrorCode(thrown);
  if (code === undefined) return problemOfError(CaucusError.from(thrown));
  if (isOfEncoding(thrown)) return problemOf(code, (thrown as Error).message);
  switch (code) {
    case "payload_too_large":
      return problemOf(code, `the body must have at most ${bodyLimitBytes} bytes`);
    case "unsupported_media_type":
      return problemOf(code, "send the body as Content-Type: application/json");
    default: {
      // Fastify's message repeats the whole path, which contains the key.
      const isBadUrl = (thrown as { code?: unknown }).code === "FST_ERR_BAD_URL";
      const detail = isBadUrl
        ? "the path must be percent-encoded UTF-8"
        : (thrown as Error).message;
      return problemOf(code, detail);
    }
  }
}

function isOfEncoding(thrown: unknown): boolean {
  return (thrown as { code?: unknown }).code === UNSUPPORTED_ENCODING;
}

export function sendProblem(reply: FastifyReply, problem: Problem): FastifyReply {
  return reply.code(problem.status).type(PROBLEM_TYPE).send(JSON.stringify(problem));
}

export function sendThrown(
  request: FastifyRequest,
  reply: FastifyReply,
  thrown: unknown,
): FastifyReply {
  return sendProblem(reply, problemOfThrown(thrown, request.routeOptions.bodyLimit));
}

/**
 * Does what all APIs need when a request fails: logs unexpected errors, and sets `Retry-After`
 * where waiting helps. The error handler of each API runs afterwards and only formats the answer.
 * Call this before the routes are registered.
 */
export function addErrorHook(app: FastifyInstance, logger: Logger): void {
  app.addHook("onError", (_request, reply, thrown, done) => {
    noteFailure(reply, thrown, logger);
    done();
  });
}

/** The work of {@link addErrorHook} for one request. */
export function noteFailure(
  reply: RouteReply,
  thrown: Error & { readonly statusCode?: number },
  logger: Logger,
): void {
  const { request } = reply;
  const error = CaucusError.from(thrown);
  // Fastify's own errors have a status. They are ordinary answers.
  if (error.code === "internal" && !thrown.statusCode) {
    // Do not log the request itself: keys and values do not belong in logs.
    const route = `${request.method} ${request.routeOptions.url ?? "?"}`;
    logger.error("a request failed", { route, reason: error.message, ...traceFields(request) });
  }
  if (error.code === "unauthenticated") {
    const cause = error.reason === "no_credential" ? "" : ', error="invalid_token"';
    reply.header("www-authenticate", `Bearer realm="caucus"${cause}`);
  }
  if (isOfEncoding(thrown)) reply.header("accept-encoding", "identity");
  if (error.code === "unavailable" && error.outcome === "not_applied")
    reply.header(TRY_ANOTHER_HEADER, NOT_APPLIED_HERE);
  else if (error.code === "unavailable" && ASKS_OTHERS_HEADER in request.headers)
    reply.header(TRY_ANOTHER_HEADER, "true");
  const retryAfter = retryAfterOf(error);
  if (retryAfter !== undefined) reply.header("retry-after", String(retryAfter));
}
