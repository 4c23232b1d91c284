/** H104: on a node with a secret, finds the requests without a credential, and counts them apart. */
import { anonymousStanding, rightsOf, type Standing, standingOf } from "@caucus/node/internal";
import { hasRaft } from "@caucus/server";
import type { Connections } from "@caucus/server/internal";
import { bearerOf, hasCertificate, userOf } from "@caucus/server/internal/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../options.ts";
import { isProbe } from "./urgent-requests.ts";

/** Call this before bodies are limited, and before the routes are registered. */
export function countStrangers(
  app: FastifyInstance,
  config: HttpServerConfig,
  connections: Connections,
): void {
  app.decorateRequest("standing", "user");
  if (config.security === undefined) return;
  app.addHook("onRequest", (request, reply, done) => {
    if (request.routeOptions.config.access === "public") count(connections, reply, "stranger");
    done();
  });
  if (hasRaft(config.service)) {
    app.addHook("preParsing", ({ caller }, reply, _payload, done) => {
      if (caller !== undefined) count(connections, reply, standingOf(rightsOf(caller)));
      done();
    });
    return;
  }
  // An agent passes a request on before it is parsed, and after Consul's hook has found its token.
  app.addHook("onRoute", (route) => {
    if (route.access === "public") return;
    const onRequest = (request: FastifyRequest, reply: FastifyReply, done: () => void): void => {
      const goOn = (standing: Standing): void => {
        count(connections, reply, standing);
        done();
      };
      if (!isAnonymous(request, config)) goOn("user");
      // The member knows the rules on keys, and ends the oldest requests of strangers itself.
      else if (route.config?.isOfRegistry !== true || config.registry === undefined) goOn("guest");
      else
        void Promise.resolve(userOf(request, config).acl?.())
          .then(anonymousStanding, () => "stranger" as const)
          .then(goOn);
    };
    route.onRequest = [route.onRequest ?? [], onRequest].flat();
  });
}

function isAnonymous(request: FastifyRequest, { security }: HttpServerConfig): boolean {
  return (
    security?.mode === "required" && bearerOf(request) === undefined && !hasCertificate(request)
  );
}

/** Anybody can keep a request open: by waiting for a change, or by sending or reading slowly. */
function count(connections: Connections, { raw, request }: FastifyReply, standing: Standing): void {
  const { socket } = request.raw;
  if (request.standing !== "user") return;
  request.standing = standing;
  if (isProbe(request)) return;
  connections.serves(socket, standing);
  if (standing !== "stranger" || raw.closed) return;
  const stranger = { destroy: (): unknown => socket.destroy() };
  connections.strangers.enter(stranger);
  raw.once("close", () => connections.strangers.leave(stranger));
}
