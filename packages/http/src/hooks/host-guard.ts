import type { Server } from "@caucus/server";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { problemOf, sendProblem } from "../errors/problem.ts";

/** H26: refuses requests whose `Host` is not a name of this node. */
export function refuseForeignHosts(app: FastifyInstance, names: Server["hostNames"]): void {
  app.addHook("onRequest", (request, reply, done) => {
    if (countHosts(request) > 1) {
      const detail = "the request must have only one Host header";
      sendProblem(reply, problemOf("invalid_argument", detail));
      return;
    }
    const refusal = names.refusalOf(request.headers.host);
    if (refusal === undefined) done();
    else sendProblem(reply, problemOf("misdirected", refusal));
  });
}

/** Counts the raw headers, because Node keeps only the first `Host` in `headers`. */
function countHosts({ raw: { rawHeaders } }: FastifyRequest): number {
  let count = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    if (rawHeaders[at]?.toLowerCase() === "host") count += 1;
  }
  return count;
}
