/** H104: on a node with a secret, finds the requests without a credential, and counts them apart. */
import { anonymousStanding, type Standing } from "@caucus/node";
import type { Connections, RequestContext } from "@caucus/server";
import { bearerOf, hasCertificate, userOf } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../options.ts";

/** For a request that has passed the gate. */
export function standingOnAgent(
  request: FastifyRequest,
  config: HttpServerConfig,
): Standing | Promise<Standing> {
  if (!isAnonymous(request, config)) return "user";
  // The member knows the rules on keys, and ends the oldest requests of strangers itself.
  if (request.context.route.servedBy !== "registry" || config.registry === undefined)
    return "guest";
  return Promise.resolve(userOf(request, config).acl?.()).then(anonymousStanding, () => "stranger");
}

function isAnonymous(request: FastifyRequest, { security }: HttpServerConfig): boolean {
  return (
    security?.mode === "required" && bearerOf(request) === undefined && !hasCertificate(request)
  );
}

/** Anybody can keep a request open: by waiting for a change, or by sending or reading slowly. */
export function countStranger(connections: Connections, context: RequestContext): void {
  const { connection: socket, standing } = context;
  connections.serves(socket, standing);
  if (standing !== "stranger") return;
  const stranger = { destroy: (): unknown => socket.destroy() };
  connections.strangers.enter(stranger);
  context.onClose(() => connections.strangers.leave(stranger));
}
