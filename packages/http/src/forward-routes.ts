import type { IncomingMessage } from "node:http";
import type { ForwardedRequest, Forwarder, ReadRequest } from "@caucus/agent";
import { drainOf } from "@caucus/server";
import {
  ArrivingBody,
  hasBody,
  isRead,
  type RelayedRoute,
  SMALL_BODY_BYTES,
} from "@caucus/server/http";
import type { FastifyInstance, FastifyRequest, onRequestHookHandler, RouteOptions } from "fastify";
import { forwardWithinBudget } from "./forwarded-memory.ts";

/**
 * Why a WebSocket could not be passed on. A browser does not show its page the answer to a failed
 * handshake, so the route must complete the handshake, tell the client and close.
 */
export function whyUnserved(request: FastifyRequest): Error | undefined {
  return unserved.get(request);
}

const unserved = new WeakMap<FastifyRequest, Error>();

/**
 * Passes on the requests for the routes that members serve, and that are registered later. That happens
 * before anything is parsed. The member checks the credential.
 */
export function forwardRoutes(app: FastifyInstance, forwarder: Forwarder | undefined): void {
  if (forwarder === undefined) return;
  app.addHook("onRoute", (route) => {
    if ((route.servedBy ?? "member") !== "member") return;
    route.onRequest = [route.onRequest ?? [], forwardHook(forwarder, route)].flat();
  });
}

function forwardHook(
  forwarder: Forwarder,
  { config, effect, method, url }: RouteOptions,
): onRequestHookHandler {
  // An agent makes the `json` calls itself. Those of its clients go over HTTP.
  const ofRoute = config?.relayed === "json" ? undefined : config?.relayed;
  const route = `${method} ${url}`;
  return (request, reply, done) => {
    const forward = (relayed?: ReadRequest, body?: Buffer): void => {
      const forwarded: ForwardedRequest = {
        raw: request.raw,
        response: reply.raw,
        query: request.query as ForwardedRequest["query"],
        isRead:
          effect === "idempotent" ||
          (relayed && body ? ofRoute?.onlyReads?.(body) === true : isRead(request)),
        isWaiting: request.context.isWaiting,
        hasBody: body === undefined && hasBody(request),
        body,
        isWebSocket: request.ws,
        vary: reply.getHeader("vary")?.toString(),
        onDrained: (end) => drainOf(request.context.connection)?.on("end", end),
        relayed,
      };
      forwardWithinBudget(request.context, forwarder, forwarded)
        .then((answer) => {
          if (answer === undefined) return void reply.hijack();
          const { body, headers, status } = answer;
          // Fastify would give an empty buffer a type.
          reply
            .code(status)
            .headers(headers)
            .send(Buffer.isBuffer(body) && body.length === 0 ? undefined : body);
        })
        .catch((thrown: Error) => {
          if (request.ws) unserved.set(request, thrown);
          done(request.ws ? undefined : thrown);
        });
    };
    const params = request.params as ReadRequest["params"];
    const isRelayed = ofRoute !== undefined && isOrdinary(request, ofRoute);
    const relayed = isRelayed ? { route, params, headers: ofRoute.headers } : undefined;
    // H81: a small body is kept, so that another member can get it if the first has not executed it.
    if (hasBody(request) && Number(request.headers["content-length"]) <= SMALL_BODY_BYTES)
      readSmallBody(request.raw, (body) => forward(relayed, body));
    else forward(relayed);
  };
}

/** Headers that a member's HTTP server judges, which a relayed request does not pass. */
const JUDGED_BY_HTTP = /^(if\b|content-(encoding|range)$|transfer-encoding$)/;

/** H84: a large body goes over HTTP too, which passes it on as it arrives. */
function isOrdinary(
  { headers, method, query }: FastifyRequest,
  { readBody }: RelayedRoute,
): boolean {
  const bytesMax = readBody === undefined ? 0 : SMALL_BODY_BYTES;
  if (method === "HEAD" || Number(headers["content-length"] ?? 0) > bytesMax) return false;
  for (const name in headers) if (JUDGED_BY_HTTP.test(name)) return false;
  return !("token" in (query as object) || "timeout_ms" in (query as object));
}

/** Never calls `done` if the client goes before its body is complete. */
function readSmallBody(raw: IncomingMessage, done: (body: Buffer) => void): void {
  const length = Number(raw.headers["content-length"]);
  const body = new ArrivingBody({ length, bytesMax: length, isJson: false });
  raw.on("data", (piece: Buffer) => body.add(piece));
  raw.on("end", () => done(body.bytes()));
}
