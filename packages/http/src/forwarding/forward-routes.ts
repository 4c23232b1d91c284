import type { Forwarder } from "@caucus/agent/internal";
import { hasBody, isRead } from "@caucus/server/internal/http";
import type { FastifyInstance, FastifyRequest, onRequestHookHandler } from "fastify";

/**
 * Why a WebSocket could not be passed on. A browser does not show its page the answer to a failed
 * handshake, so the route must complete the handshake, tell the client and close.
 */
export function whyUnserved(request: FastifyRequest): Error | undefined {
  return unserved.get(request);
}

const unserved = new WeakMap<FastifyRequest, Error>();

/**
 * Passes on the requests for all routes that are registered in `app` later, if `concerns` holds for
 * their URL. That happens before anything is parsed. The member checks the credential.
 */
export function forwardRoutes(
  app: FastifyInstance,
  forwarder: Forwarder | undefined,
  concerns: (url: string) => boolean = () => true,
): void {
  if (forwarder === undefined) return;
  const forward: onRequestHookHandler = (request, reply, done) => {
    forwarder
      .forward({
        raw: request.raw,
        response: reply.raw,
        isRead: isRead(request) || request.routeOptions.config.isRepeatable === true,
        hasBody: hasBody(request),
        isWebSocket: request.ws,
        vary: reply.getHeader("vary")?.toString(),
      })
      .then((answer) => {
        if (answer === undefined) reply.hijack();
        else reply.code(answer.status).headers(answer.headers).send(answer.body);
      })
      .catch((thrown: Error) => {
        if (request.ws) unserved.set(request, thrown);
        done(request.ws ? undefined : thrown);
      });
  };
  app.addHook("onRoute", (route) => {
    if (route.config?.isAboutNode === true || !concerns(route.url)) return;
    route.config = { ...route.config, isPassedOn: true };
    route.onRequest = [route.onRequest ?? [], forward].flat();
  });
}
