import type { Server } from "@caucus/server";
import { problemOfThrown } from "@caucus/server/http";
import type { FastifyInstance, FastifyRequest } from "fastify";

/** H251: tells the operator of each registration that would fail again if its client repeated it. */
export function noteRefusedRegistrations(app: FastifyInstance, { config, mistakes }: Server): void {
  app.addHook("onError", (request, _reply, thrown, done) => {
    if (request.context.route.kind !== "registration") return done();
    const { code, detail: why, status } = problemOfThrown(thrown, request.routeOptions.bodyLimit);
    if (status >= 500 || code === "rate_limited") return done();
    // A refusal for a credential or a right is in the list already.
    const isListed = request.context.call?.isRefused === true;
    const listed = isListed ? "nothing" : config.security ? "unquoted" : "all";
    mistakes.note(request.raw.socket, {
      of: "registration",
      why,
      service: nameIn(request),
      listed,
    });
    done();
  });
}

function nameIn({ body, params }: FastifyRequest): string | undefined {
  const { Name, name, Service } = Object(body);
  const given = [Object(params).name, Name, name, Object(Service).Service];
  return given.find((each) => typeof each === "string");
}
