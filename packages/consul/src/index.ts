/**
 * The part of Consul's HTTP API that registers and discovers services, and its keys, sessions
 * and transactions (docs/reference/consul-api.md). Errors are one line of text.
 */
import {
  acceptAnyBodyAsJson,
  acceptAnyBytes,
  type Problem,
  problemOf,
  readJsonBody,
} from "@caucus/server/http";
import type { FastifyInstance, FastifyReply } from "fastify";
import { registerAcls } from "./acl/acl-routes.ts";
import { sendLine } from "./calls/errors.ts";
import { whyLeftOut } from "./calls/refusals.ts";
import { type ConsulContext, ConsulRoutes } from "./calls/routes.ts";
import { quoteLargeFlags } from "./keys/entries.ts";
import { registerKeys } from "./keys/keys.ts";
import { registerAgentReads } from "./reads/agent-reads.ts";
import { registerCatalogReads } from "./reads/catalog-reads.ts";
import { registerClusterReads } from "./reads/cluster-reads.ts";
import { registerHealthReads } from "./reads/health-reads.ts";
import { registerOperatorReads } from "./reads/operator-reads.ts";
import { registerSessionReads } from "./sessions/session-reads.ts";
import { registerSessionWrites } from "./sessions/session-writes.ts";
import { registerTxn } from "./txn/txn.ts";
import { registerAgentWrites } from "./writes/agent-writes.ts";
import { registerCatalogWrites } from "./writes/catalog-writes.ts";

export { AclCopy } from "./acl/acl-copy.ts";
export { type AclMistake, adoptDatacenter } from "./acl/stored-acls.ts";
export { HIDDEN } from "./acl/tokens.ts";
export { durationText } from "./calls/duration.ts";
export { type AgentFile, type AgentFiles, readAgentFiles } from "./files/agent-files.ts";
export { differencesOfConsul, type OwnSettings } from "./files/agent-settings.ts";
export { NODE_MAINTENANCE, SERVICE_MAINTENANCE } from "./reads/records.ts";
export { entryIn } from "./writes/catalog-entry.ts";

/** Refuses a wrong method or an unknown path in Consul's format. Undefined for a path outside of `/v1`. */
export function refuseAsConsul(
  path: string,
  problem: Problem,
  reply: FastifyReply,
): FastifyReply | undefined {
  const cleaned = path.replace(/\/{2,}/g, "/").replace(/(?<=\/v1\/kv)$/, "/");
  const [, rest] = /^(?:\/dialects\/consul)?\/v1\/(.*)/.exec(cleaned) ?? [];
  if (rest === undefined) return undefined;
  // Consul redirects these too. A script would take 404 for a missing key.
  if (cleaned !== path) {
    const query = (reply.request.raw.url ?? "").slice(path.length);
    return reply
      .code(301)
      .header("location", cleaned + query)
      .send();
  }
  const why = whyLeftOut(rest);
  const unknown = `there is no ${path.slice(0, 100)}; Caucus serves Consul's agent, catalog, health, status, kv, session, txn and acl routes`;
  const missing = problemOf(why === undefined ? "not_found" : "unsupported", why ?? unknown);
  sendLine(reply, problem.code === "not_found" || rest === "snapshot" ? missing : problem);
  return reply;
}

/** Adds all routes below `PREFIX/v1` to a scope of their own. */
export function registerConsul(app: FastifyInstance, context: ConsulContext, prefix: string): void {
  const { slices } = context.config;
  acceptAnyBodyAsJson(app, slices);
  const routes = new ConsulRoutes(app, prefix, context);
  registerAgentReads(routes, context);
  registerCatalogReads(routes, context);
  registerHealthReads(routes, context);
  registerClusterReads(routes, context);
  registerOperatorReads(routes, context);
  registerAgentWrites(routes, context);
  registerCatalogWrites(routes, context);
  registerAcls(routes, context);
  const sessions = new ConsulRoutes(app, prefix, context, readJsonBody);
  registerSessionReads(sessions, context);
  registerSessionWrites(sessions, context);
  app.register(async (scope) => {
    acceptAnyBodyAsJson(scope, slices, quoteLargeFlags);
    const readBody = (bytes: Buffer): unknown => readJsonBody(bytes, quoteLargeFlags);
    registerTxn(new ConsulRoutes(scope, prefix, context, readBody), context);
  });
  app.register(async (scope) => {
    acceptAnyBytes(scope, slices);
    registerKeys(new ConsulRoutes(scope, prefix, context, (bytes) => bytes), context);
  });
}
