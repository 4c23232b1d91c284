import type { Socket } from "node:net";
import { FOR_CONSUL_HEADER } from "@caucus/node/internal";
import { type Access, Call } from "@caucus/server";
import { bearerOf, type RouteRequest, traceFields } from "@caucus/server/internal/http";
import type { FastifyRequest } from "fastify";
import { isProbe } from "../hooks/urgent-requests.ts";

/** The request as the server knows it. Without a secret, nothing asks for this. */
export function callOf(request: FastifyRequest): Call {
  if (request.call !== undefined) return request.call;
  const { access = "public" } = request.routeOptions.config;
  request.call = newCall(request, request.raw.socket, access === "public" ? "credential" : access);
  return request.call;
}

export function newCall(request: RouteRequest, socket: Socket, access: Access): Call {
  const { isForClients, isOfConsul, isOpenToAcl } = request.routeOptions.config;
  request.ticket.call = new Call({
    takesAnonymous: isOfConsul || (isForClients && FOR_CONSUL_HEADER in request.headers),
    isOpenToAcl,
    socket,
    bearer: bearerOf(request),
    access,
    url: request.url,
    isProbe: isProbe(request),
    describe: () => ({
      action: `${request.method} ${request.routeOptions.url}`,
      request_id: request.id,
      ...traceFields(request),
    }),
  });
  return request.ticket.call;
}
