/**
 * `service-registry`: each node announces by gossip which service it runs. Answers have `status`
 * and `message`. The original program sends "Unknown service type" with HTTP 200; here the status
 * is 400, and the message lists the allowed types.
 */
import { membersSchema, updateServiceSchema } from "@caucus/api/dialects/service-registry";
import { checkServiceInfo, SERVICE_KINDS, serviceObject } from "@caucus/node";
import { invalid, ofNode, problemOfThrown, quote, refuseBadEncoding } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { refuseUnprovenPages } from "../hooks/browser-guard.ts";
import type { Dialect, RouteContext } from "../route-context.ts";
import { registerGossipState } from "../routes/cluster/gossip-state.ts";
import type { TypedApp } from "../schemas/schema-types.ts";

export const serviceRegistry: Dialect = {
  name: "service-registry",
  summary: "Which node runs which service, by gossip",
  isOfGossip: true,
  register,
};

/** At the root, `/` and `/members` belong to the canonical API. */
function register(app: TypedApp, { config }: RouteContext, prefix: string): void {
  const { gossip, slices } = config;
  if (gossip === undefined) return;
  app.setErrorHandler(sendMessage);
  app.get(
    `${prefix}/update_service`,
    {
      access: "registry:write",
      kind: "plain",
      servedBy: "node",
      schema: updateServiceSchema(SERVICE_KINDS),
      exposeHeadRoute: false,
      onRequest: refuseUnprovenPages,
      preValidation: refuseBadEncoding,
    },
    async (request) => {
      const { service_type, host, shard } = request.query;
      gossip.updateService(checkServiceInfo(service_type, host, shardOf(shard)));
      return { status: true, message: "Service updated successfully" };
    },
  );
  if (prefix === "") return;
  // The state of gossip has the errors of this dialect here.
  const { "4xx": refused, "5xx": failed } = membersSchema.response;
  app.addHook("onRoute", (route) => {
    const response = { ...(route.schema?.response ?? {}), "4xx": refused, "5xx": failed };
    route.schema = { ...route.schema, response };
  });
  registerGossipState(app, gossip, slices, prefix);
  app.get(`${prefix}/members`, ofNode("gossip:read", membersSchema), async () => ({
    members: gossip.members().map(({ id, service }) => ({
      id: id.node_id,
      service: service === undefined ? null : serviceObject(service),
    })),
  }));
}

function shardOf(text: string | undefined): number {
  if (text === undefined) return 0;
  const shard = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(shard)) return shard;
  throw invalid(`Invalid shard: shard must be a non-negative integer, not ${quote(text)}`);
}

function sendMessage(thrown: unknown, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  const { detail, status } = problemOfThrown(thrown, request.routeOptions.bodyLimit);
  return reply.code(status).send({ status: false, message: detail });
}
