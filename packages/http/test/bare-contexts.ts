import { type MemoryBudget, RequestContext } from "@caucus/server";
import { PLAIN, SMALL_RESPONSE_BYTES } from "@caucus/server/http";
import type { FastifyInstance } from "fastify";

/** Gives the requests of a bare Fastify their contexts, with one budget for every use. */
export function addContexts(app: FastifyInstance, budget: MemoryBudget): void {
  const server = { budgets: { user: { requests: budget, responses: budget } } } as never;
  const entrance = { server, rateLimit: undefined, uncountedBytes: SMALL_RESPONSE_BYTES };
  app.decorateRequest("context");
  app.addHook("onRoute", (route) => {
    route.config = { declared: { ...PLAIN, ...(route.effect && { effect: route.effect }) } };
  });
  app.addHook("onRequest", async (request, reply) => {
    const { socket } = request.raw;
    const transport = {
      socket,
      request: { isOpen: true },
      timeoutMs: Number(Object(request.query).timeout_ms) || undefined,
      asksToWait: false,
      carriesMessages: false,
    };
    request.context = new RequestContext(
      entrance,
      request.routeOptions.config.declared ?? PLAIN,
      transport,
    );
    reply.raw.once("close", () => request.context.close());
  });
}
