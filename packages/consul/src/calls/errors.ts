/** Errors as Consul sends them: one line of text. */
import { printable, withoutSecrets } from "@caucus/base";
import { CLIENT_FAULT_HEADER } from "@caucus/node";
import { type Problem, problemOfThrown, type RouteReply } from "@caucus/server/http";
import { KnownRefusal, NO_TOKEN_IN_URL } from "./refusals.ts";

export const TEXT_TYPE = "text/plain; charset=utf-8";

export function sendError(thrown: unknown, reply: RouteReply, isOfStore: boolean): RouteReply {
  if (!(thrown instanceof KnownRefusal)) {
    const problem = problemOfThrown(thrown, reply.request.routeOptions.bodyLimit);
    const lacksLeader = problem.code === "no_leader" && reply.request.method === "GET";
    const status = isOfStore || lacksLeader ? statusOfStore(problem) : problem.status;
    return sendLine(reply, problem, status);
  }
  reply.code(thrown.statusCode).header(CLIENT_FAULT_HEADER, "true");
  return reply.type(TEXT_TYPE).send(printable(withoutSecrets(thrown.message)));
}

/**
 * H155: Consul answers 500 while it has no leader. Vault and Patroni try again after that status, and
 * give up their lock after any other. To clients of `txn`, 409 means that an operation has failed.
 */
function statusOfStore({ status }: Problem): number {
  return status === 409 || status === 503 || status === 504 ? 500 : status;
}

/** Consul's clients tell refusals apart by these words. */
export function sendLine(
  reply: RouteReply,
  problem: Problem,
  sent: number = problem.status,
): RouteReply {
  const { code, detail, reason, status } = problem;
  // Clients log in again after "ACL not found", so an address that is throttled (H102) gets that too.
  const isUnknown =
    code === "unauthenticated" ? reason !== "no_credential" : reason === "invalid_token";
  const isDenied = isUnknown || code === "permission_denied" || code === "unauthenticated";
  const ofSize = status === 413 ? "Request body too large: " : "";
  const words = isUnknown ? "ACL not found: " : isDenied ? "Permission denied: " : ofSize;
  const hint = isDenied && Object(reply.request.query).token ? `; ${NO_TOKEN_IN_URL}` : "";
  if (status === 409) reply.header(CLIENT_FAULT_HEADER, "true");
  return reply
    .code(isDenied ? 403 : sent)
    .type(TEXT_TYPE)
    .send(printable(words + detail + hint));
}
