/** Serves the OpenAPI document and Swagger UI. Few nodes are ever asked, so both load at first use. */

import { ofNode } from "@caucus/server/http";
import type { FastifyInstance, RouteOptions } from "fastify";
import { SWAGGER_UI_PREFIX } from "../hooks/browser-guard.ts";
import type { Dialect } from "../route-context.ts";

const SPEC_SCHEMA = {
  tags: ["cluster"],
  summary: "Get the OpenAPI document.",
  response: {
    200: { description: "OpenAPI 3.1", type: "object", additionalProperties: true },
  },
} as const;

/** Describes all routes that are registered later. */
export function registerOpenApi(
  app: FastifyInstance,
  version: string,
  dialects: readonly Dialect[],
): void {
  let loading: Promise<FastifyInstance> | undefined;
  const routes: RouteOptions[] = [];
  const site = (): Promise<FastifyInstance> => {
    loading ??= import("./openapi-site.ts").then(({ createSite }) =>
      createSite(routes, version, dialects),
    );
    return loading;
  };
  for (const path of [SWAGGER_UI_PREFIX, `${SWAGGER_UI_PREFIX}/*`])
    app.get(path, ofNode("public", { hide: true }), async (request, reply) => {
      const { routing } = await site();
      for (const [name, value] of Object.entries(reply.getHeaders()))
        if (value !== undefined) reply.raw.setHeader(name, value);
      routing(request.raw, reply.hijack().raw);
    });
  app.addHook("onRoute", (route) => {
    if (route.method !== "HEAD") routes.push(route);
  });
  let text: string | undefined;
  app.get("/spec", ofNode("public", SPEC_SCHEMA), async (_request, reply) => {
    const described = await site();
    text ??= JSON.stringify(described.swagger());
    return reply.type("application/json; charset=utf-8").send(text);
  });
}
