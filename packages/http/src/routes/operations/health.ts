/** The routes that tell probes and load balancers whether this node is alive, ready or the leader. */
import {
  type HealthBody,
  healthSchema,
  leaderSchema,
  livezSchema,
  readyzSchema,
} from "@caucus/api";
import type { NodeInspection, NodeStatus } from "@caucus/node";
import type { FastifyReply } from "fastify";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

const PROBE = { access: "public", kind: "probe", servedBy: "node" } as const;

const OPEN_GOSSIP =
  "because of --gossip-seal, whoever reaches this node over UDP can read and forge gossip";
const CUT_OFF =
  "this agent does not reach the leader, so writes fail, and its copy of the registry may be old";
const SERVES_NOTHING =
  "this agent serves nothing: it has neither a member nor a copy of the registry";

export function registerHealthRoutes(
  app: TypedApp,
  { config, connections, forwarder, gate, node }: RouteContext,
): void {
  app.get(
    "/health",
    { ...PROBE, access: "cluster:view", schema: healthSchema },
    async (_request, reply) => sendHealth(node, reply),
  );
  // `/healthz` is the name that older probes use.
  for (const path of ["/livez", "/healthz"]) {
    app.get(path, { ...PROBE, schema: livezSchema }, async (_request, reply) => {
      const { isPoisoned } = node;
      return reply.code(isPoisoned ? 503 : 200).send({ status: isPoisoned ? "poisoned" : "ok" });
    });
  }
  app.get("/leader", { ...PROBE, schema: leaderSchema }, async (_request, reply) => {
    const isLeader = await node.confirmLeadership();
    return reply.code(isLeader ? 200 : 503).send({ is_leader: isLeader });
  });
  app.get("/readyz", { ...PROBE, schema: readyzSchema }, async (request, reply) => {
    const { isReady: isNodeReady, reasons } = node.readiness();
    const registry = config.registry?.registry;
    const servesNothing = forwarder?.hasMember === false && registry?.isLoaded !== true;
    // H230: without `strict`, an agent's status does not depend on the members.
    const isStrict = (request.query.strict ?? "false") !== "false";
    const isReady = isNodeReady && !(isStrict && (servesNothing || registry?.isRefused === true));
    reply.code(isReady ? 200 : 503);
    if (!(await gate.reveals(request, "cluster:view"))) return { ready: isReady, reasons: [] };
    return reply.send({
      ready: isReady,
      reasons: [
        ...reasons,
        ...(forwarder === undefined ? [] : [forwarder.describe()]),
        ...(forwarder && registry?.isCutOff && registry.sinceContactMs ? [CUT_OFF] : []),
        ...(servesNothing ? [SERVES_NOTHING] : []),
        ...connections.warnings(),
        ...(config.security?.warnings() ?? []),
        ...(config.security?.mode === "required" && config.gossip?.isSealRequired === false
          ? [OPEN_GOSSIP]
          : []),
        ...(config.isInsecure ? ["this node runs with --insecure, which keeps nobody out"] : []),
        ...(registry?.warnings() ?? []),
        ...config.warnings(),
      ],
    });
  });
}

/** The answer of a node that takes part only in gossip. */
const AGENT_HEALTH: HealthBody = {
  status: "gossip-only",
  node_id: null,
  is_leader: false,
  current_leader: null,
  current_term: 0,
  state: "GossipOnly",
};

/** Answers with 503 if the node cannot serve again without a restart. */
export function sendHealth(node: NodeInspection, reply: FastifyReply): FastifyReply {
  const { body, isBroken } = healthOf(node);
  return reply.code(isBroken ? 503 : 200).send(body);
}

export function healthOf(node: NodeInspection): { body: HealthBody; isBroken: boolean } {
  const status = node.status();
  if (status.state === "gossip-only") return { body: AGENT_HEALTH, isBroken: false };
  const isBroken = status.state === "poisoned" || status.state === "stopping";
  const body: HealthBody = {
    status: status.state === "running" ? "ok" : status.state,
    node_id: status.label,
    is_leader: status.role === "leader",
    current_leader: status.leader?.label ?? null,
    current_term: status.term,
    state: stateName(status),
  };
  return { body, isBroken };
}

/**
 * The name of the node's state in openraft. Openraft has no pre-candidates, so they are reported as
 * candidates.
 */
export function stateName(status: NodeStatus): HealthBody["state"] {
  if (status.state === "poisoned" || status.state === "stopping") return "Shutdown";
  switch (status.role) {
    case "leader":
      return "Leader";
    case "follower":
      return "Follower";
    case "learner":
      return "Learner";
    case "pre-candidate":
    case "candidate":
      return "Candidate";
  }
}
