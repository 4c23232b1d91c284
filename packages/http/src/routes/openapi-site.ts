/** The OpenAPI document and Swagger UI, as an application of their own that never listens. */

import { problemResponses } from "@caucus/api";
import { ERROR_REASONS } from "@caucus/base";
import { type HttpRoute, problemOf, sendProblem } from "@caucus/server/http";
import swagger from "@fastify/swagger";
import type { FastifySwaggerUiOptions } from "@fastify/swagger-ui";
import swaggerUi from "@fastify/swagger-ui";
import { type FastifyInstance, type FastifySchema, fastify, type RouteOptions } from "fastify";
import { SWAGGER_UI_PREFIX } from "../hooks/browser-guard.ts";
import { CLUSTER_HEADER, describeClusterHeader } from "../hooks/cluster-header.ts";
import type { Dialect } from "../route-context.ts";
import { dialectPrefix, dialectTag } from "../schemas/dialect-names.ts";
import { compileSchemasOnDemand, NO_COMPILERS } from "../schemas/schema-compilers.ts";

/**
 * Allows only assets from this server. All of them are in the package, so the page works without a
 * network. The library's own policy would allow an external validator, and would make browsers use
 * HTTPS, which this server does not speak.
 */
const CONTENT_POLICY =
  "default-src 'self'; base-uri 'self'; form-action 'self'; frame-ancestors 'none'; object-src 'none'; " +
  "img-src 'self' data:; style-src 'self' 'unsafe-inline'";

interface Described {
  readonly schema: FastifySchema;
  readonly url: string;
}

export async function createSite(
  routes: readonly RouteOptions[],
  version: string,
  dialects: readonly Dialect[],
): Promise<FastifyInstance> {
  const app = fastify({ schemaController: NO_COMPILERS });
  compileSchemasOnDemand(app);
  await describeRoutes(app, version, dialects);
  // Only requests for Swagger UI come here, so these routes are described but never called.
  for (const { access, kind, method, schema = {}, url } of routes)
    app.route({ access, kind, method, schema, url, exposeHeadRoute: false, handler() {} });
  await app.register(swaggerUi, {
    routePrefix: SWAGGER_UI_PREFIX,
    ...SWAGGER_LOOK,
    staticCSP: CONTENT_POLICY,
    // With this many routes, only those in view are in the page, so a browser's search misses the rest.
    uiConfig: { url: "/spec", tryItOutEnabled: true, filter: true },
  });
  app.setNotFoundHandler((_request, reply) =>
    sendProblem(reply, problemOf("not_found", "there is no such file; GET /spec lists the API")),
  );
  await app.ready();
  return app;
}

async function describeRoutes(
  app: FastifyInstance,
  version: string,
  dialects: readonly Dialect[],
): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: "3.1.0",
      info: {
        title: "Caucus",
        version,
        description:
          "A distributed key-value store. [The dashboard](/ui/) shows this cluster.\n\nErrors are application/problem+json; for a failed write, " +
          "`outcome` says whether it may have taken effect. Every response names the cluster of its node " +
          `in the header ${CLUSTER_HEADER}. If a request names a cluster there, all others refuse it.`,
      },
      components: {
        securitySchemes: SECURITY_SCHEMES,
        schemas: {
          ErrorReason: {
            type: "string",
            enum: Object.keys(ERROR_REASONS),
            description: describeReasons(),
          },
        },
      },
      tags: [
        { name: "keys", description: "Reading and writing keys" },
        { name: "leases", description: "Keys that are deleted when their owner is gone" },
        { name: "locks", description: "One holder at a time, with a queue and fencing tokens" },
        { name: "elections", description: "One leader at a time, which others can observe" },
        { name: "services", description: "Registering instances, and finding healthy ones" },
        { name: "access", description: "Tokens, roles, users and quotas" },
        { name: "cluster", description: "Members and their state" },
        { name: "admin", description: "Changing the cluster" },
        { name: "between nodes", description: "Not for clients: any release may change these" },
        { name: "health", description: "For supervisors and load balancers" },
        { name: "metrics", description: "For monitoring" },
        ...dialects
          .filter(({ summary }) => summary !== undefined)
          .map((dialect) => ({
            name: dialectTag(dialect),
            description: `${dialect.summary}. Served at the root and under ${dialectPrefix(dialect.name)}.`,
          })),
      ],
    },
    transformObject: (described) =>
      "openapiObject" in described
        ? describeClusterHeader(described.openapiObject)
        : described.swaggerObject,
    transform: ({ route, schema, url }) =>
      describeWildcard({ schema: describeAccess(describeRefusals(schema), route.access), url }),
  });
}

const SECURITY_SCHEMES = {
  bearer: {
    type: "http",
    scheme: "bearer",
    description:
      "A token or a JWT. A client certificate does as well. A cluster without a secret needs none.",
  },
} as const;

/** H47: any route can refuse an option, and run out of time. */
function describeRefusals(schema: FastifySchema = {}): FastifySchema {
  return { ...schema, response: { ...problemResponses, ...(schema.response ?? {}) } };
}

function describeAccess(schema: FastifySchema, access: HttpRoute["access"]): FastifySchema {
  if (access === "public") return schema;
  return { ...schema, security: [{ bearer: access === "credential" ? [] : [access] }] };
}

function describeReasons(): string {
  return Object.entries(ERROR_REASONS)
    .map(([reason, meaning]) => `- \`${reason}\`: ${meaning}`)
    .join("\n");
}

/** OpenAPI has no wildcards: the rest of the path is the parameter `key`. */
function describeWildcard({ schema, url }: Described): Described {
  const params = schema.params as { readonly properties: { readonly "*": object } } | undefined;
  if (!url.endsWith("/*") || params === undefined) return { schema, url };
  return {
    schema: { ...schema, params: { type: "object", properties: { key: params.properties["*"] } } },
    url: `${url.slice(0, -1)}:key`,
  };
}

/** Three connected nodes, one of them elected. The colours suit the dark bar of Swagger UI. */
const EMBLEM = `<g fill="none" stroke="#8ab4d8" stroke-width="2"><path d="M16 8 7 23h18z"/></g>
<g fill="#8ab4d8"><circle cx="7" cy="23" r="4"/><circle cx="25" cy="23" r="4"/></g>
<circle cx="16" cy="8" r="5" fill="#f2b84b"/>`;

const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">${EMBLEM}</svg>`;

const LOGO = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 132 32">${EMBLEM}
<text x="40" y="23" fill="#fff" font-family="sans-serif" font-size="21" font-weight="600">Caucus</text></svg>`;

/** Shows our name and logo in place of the framework's. */
const SWAGGER_LOOK: Pick<FastifySwaggerUiOptions, "logo" | "theme"> = {
  logo: { type: "image/svg+xml", content: LOGO },
  theme: {
    title: "Caucus",
    favicon: [
      { filename: "icon.svg", rel: "icon", type: "image/svg+xml", sizes: "any", content: ICON },
    ],
  },
};
