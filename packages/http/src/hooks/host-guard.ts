import type { Server } from "@caucus/server";
import { problemOf, sendProblem } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";

/** H26: refuses requests whose `Host` is not a name of this node. */
export function refuseForeignHost(
  { hostNames, mistakes }: Server,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  if (countHosts(request) > 1) {
    const detail = "the request must have only one Host header";
    return sendProblem(reply, problemOf("invalid_argument", detail));
  }
  const { socket } = request.raw;
  const why = hostNames.refusalOf(request.headers.host, socket);
  if (why === undefined) return undefined;
  mistakes.note(socket, { of: "host", why });
  return sendProblem(reply, problemOf("misdirected", why));
}

/** Counts the raw headers, because Node keeps only the first `Host` in `headers`. */
function countHosts({ raw: { rawHeaders } }: FastifyRequest): number {
  let count = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at];
    if (name?.length === 4 && name.toLowerCase() === "host") count += 1;
  }
  return count;
}
