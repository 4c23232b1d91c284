import { FOR_CONSUL_HEADER } from "@caucus/node";
import { Call } from "@caucus/server";
import { bearerOf, type RouteRequest, traceFields } from "@caucus/server/http";

/** The request as the server knows it. Without a secret, nothing asks for this. */
export function callOf(request: RouteRequest): Call {
  const { context } = request;
  if (context.call !== undefined) return context.call;
  const { access, api, kind } = context.route;
  context.call = new Call({
    takesAnonymous: api === "consul" || (api === "both" && FOR_CONSUL_HEADER in request.headers),
    // Consul shows a token the nodes that it may read, and does not require that it reads all.
    isOpenToAcl: api === "consul" && access === "gossip:read",
    socket: context.connection,
    bearer: bearerOf(request),
    access: access === "public" ? "credential" : access,
    url: request.url,
    isProbe: kind === "probe",
    describe: () => ({
      action: `${request.method} ${request.routeOptions.url}`,
      request_id: request.id,
      ...traceFields(request),
    }),
  });
  return context.call;
}
