import { Call } from "@caucus/server";
import type { FastifyRequest } from "fastify";
import { traceFields } from "../errors/trace-context.ts";
import { isProbe } from "../hooks/rate-limit.ts";
import { BEARER_PROTOCOL } from "../websockets/accept-websockets.ts";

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

/** Empty if the header has another scheme. Browsers can't set it for a WebSocket. */
export function bearerOf({ headers }: FastifyRequest): string | undefined {
  const { authorization, "sec-websocket-protocol": protocols } = headers;
  if (authorization !== undefined) return /^bearer +(\S+)$/i.exec(authorization)?.[1] ?? "";
  const offered = protocols?.split(",").map((protocol) => protocol.trim());
  const encoded = offered?.find((protocol) => protocol.startsWith(BEARER_PROTOCOL));
  return encoded && Buffer.from(encoded.slice(BEARER_PROTOCOL.length), "base64url").toString();
}
