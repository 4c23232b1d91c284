import { Call } from "@caucus/server";
import { bearerOf, traceFields } from "@caucus/server/internal/http";
import type { FastifyRequest } from "fastify";
import { isProbe } from "../hooks/urgent-requests.ts";

/** The request as the server knows it. Without a secret, nothing asks for this. */
export function callOf(request: FastifyRequest): Call {
  if (request.call !== undefined) return request.call;
  const { access = "public" } = request.routeOptions.config;
  request.call = new Call({
    socket: request.raw.socket,
    bearer: bearerOf(request),
    access: access === "public" ? "credential" : access,
    url: request.url,
    isProbe: isProbe(request),
    describe: () => ({
      action: `${request.method} ${request.routeOptions.url}`,
      request_id: request.id,
      ...traceFields(request),
    }),
  });
  return request.call;
}
