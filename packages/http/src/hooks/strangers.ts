/** H104: on a node with a secret, finds the requests without a credential, and counts them apart. */
import { anonymousStanding, rightsOf, type Standing, standingOf } from "@caucus/node/internal";
import type { Connections } from "@caucus/server/internal";
import { bearerOf, hasCertificate, userOf } from "@caucus/server/internal/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../options.ts";

/** For a request that has passed the gate. */
export function standingOfRequest(
  request: FastifyRequest,
  config: HttpServerConfig,
  isMember: boolean,
): Standing | Promise<Standing> {
  if (config.security === undefined) return "user";
  if (isMember) return standingOf(rightsOf(request.caller));
  if (!isAnonymous(request, config)) return "user";
  // The member knows the rules on keys, and ends the oldest requests of strangers itself.
  if (request.routeOptions.config.isOfRegistry !== true || config.registry === undefined)
    return "guest";
  return Promise.resolve(userOf(request, config).acl?.()).then(anonymousStanding, () => "stranger");
}

function isAnonymous(request: FastifyRequest, { security }: HttpServerConfig): boolean {
  return (
    security?.mode === "required" && bearerOf(request) === undefined && !hasCertificate(request)
  );
}

/** Anybody can keep a request open: by waiting for a change, or by sending or reading slowly. */
export function countStranger(connections: Connections, { raw, request }: FastifyReply): void {
  const { connection: socket, standing } = request.ticket;
  connections.serves(socket, standing);
  if (standing !== "stranger" || raw.closed) return;
  const stranger = { destroy: (): unknown => socket.destroy() };
  connections.strangers.enter(stranger);
  raw.once("close", () => connections.strangers.leave(stranger));
}
