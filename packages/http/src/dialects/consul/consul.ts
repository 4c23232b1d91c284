/**
 * `consul`: the part of Consul's HTTP API that registers and discovers services, and its keys
 * (docs/guides/coming-from-consul.md). Errors are one line of text.
 */
import { unescape as unescapeQuery } from "node:querystring";
import { printable } from "@caucus/base";
import type { FastifyReply, FastifyRequest } from "fastify";
import { type Problem, problemOf, problemOfThrown } from "../../errors/problem.ts";
import { acceptAnyBodyAsJson } from "../../hooks/bodies/json-body.ts";
import { acceptAnyBytes } from "../../hooks/bodies/receive-body.ts";
import type { Dialect, RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { registerKeys } from "./keys.ts";
import { registerAgentReads } from "./reads/agent-reads.ts";
import { registerCatalogReads } from "./reads/catalog-reads.ts";
import { registerClusterReads } from "./reads/cluster-reads.ts";
import { registerHealthReads } from "./reads/health-reads.ts";
import { NO_TOKEN_IN_URL, whyLeftOut } from "./refusals.ts";
import { ConsulRoutes, TEXT_TYPE } from "./routes.ts";
import { outlastIdleTimeout } from "./waiting.ts";
import { registerAgentWrites } from "./writes/agent-writes.ts";
import { registerCatalogWrites } from "./writes/catalog-writes.ts";

export const consul: Dialect = {
  name: "consul",
  isOfGossip: false,
  register,
  refuse(path, problem, reply) {
    const [, rest] = /^(?:\/dialects\/consul)?\/v1\/(.*)/.exec(path) ?? [];
    if (rest === undefined) return undefined;
    if (problem.code !== "not_found") return sendLine(reply, problem);
    const why = whyLeftOut(rest);
    const unknown = `there is no ${path.slice(0, 100)}; Caucus serves Consul's agent, catalog, health, status and kv routes`;
    return sendLine(
      reply,
      problemOf(why === undefined ? "not_found" : "unsupported", why ?? unknown),
    );
  },
};

function register(app: TypedApp, context: RouteContext, prefix: string): void {
  const { connectionTimeoutMs, consul: options, security, slices } = context.config;
  const { allowsTokenInUrl, datacenter } = options;
  app.setErrorHandler((thrown, request, reply) =>
    sendLine(reply, problemOfThrown(thrown, request.routeOptions.bodyLimit)),
  );
  // This runs before the gate, and before an agent passes the request on.
  app.addHook("onRequest", (request, _reply, done) => {
    const { headers } = request;
    // Without a secret, a token has no effect, so it is only kept from going further.
    const inUrl = allowsTokenInUrl || security === undefined ? takeToken(request) : undefined;
    const token = (security && inUrl) || headers["x-consul-token"];
    if (token) headers.authorization = `Bearer ${token}`;
    // Fastify refuses a malformed type, and here none has a meaning.
    if (headers["content-type"] !== undefined) headers["content-type"] = "application/octet-stream";
    done();
  });
  outlastIdleTimeout(app, connectionTimeoutMs);
  acceptAnyBodyAsJson(app, slices);
  const routes = new ConsulRoutes(app, prefix, datacenter);
  registerAgentReads(routes, context);
  registerCatalogReads(routes, context);
  registerHealthReads(routes, context);
  registerClusterReads(routes, context);
  registerAgentWrites(routes, context);
  registerCatalogWrites(routes, context);
  app.register(async (scope) => {
    acceptAnyBytes(scope, slices);
    registerKeys(new ConsulRoutes(scope, prefix, datacenter), context);
  });
}

/** Removes `?token=` from the request, so that no log or other node sees it in the URL. */
function takeToken({ query, raw }: FastifyRequest): string | undefined {
  const given = query as { token?: string | string[] };
  if (given.token === undefined) return undefined;
  const [token] = [given.token].flat();
  delete given.token;
  const { url = "" } = raw;
  const queryAt = url.indexOf("?") + 1;
  const pairs = url.slice(queryAt).split("&");
  raw.url =
    url.slice(0, queryAt) +
    pairs.filter((pair) => unescapeQuery(pair).split("=")[0] !== "token").join("&");
  // Whatever is not printable ASCII can't be a token, nor be sent in a header.
  return token?.replace(/[^!-~]/g, "?");
}

/** Consul's clients tell refusals apart by these words. */
function sendLine(reply: FastifyReply, { code, detail, reason, status }: Problem): FastifyReply {
  const isDenied = code === "permission_denied" || code === "unauthenticated";
  const isUnknown = code === "unauthenticated" && reason !== "no_credential";
  const words = isUnknown ? "ACL not found: " : isDenied ? "Permission denied: " : "";
  const hint = isDenied && Object(reply.request.query).token ? `; ${NO_TOKEN_IN_URL}` : "";
  return reply
    .code(isDenied ? 403 : status)
    .type(TEXT_TYPE)
    .send(printable(words + detail + hint));
}
