/** The routes that show the state of the cluster. */

import {
  type ClusterBody,
  clusterSchema,
  explainSchema,
  type MemberBody,
  rootSchema,
  type SummaryBody,
} from "@caucus/api";
import type {
  AgentStatus,
  ClusterAdministration,
  GossipedNode,
  GossipService,
  MembershipView,
  NodeInspection,
  NodeStatus,
} from "@caucus/node";
import { ofNode, plain, raftStatus } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { DASHBOARD_PATH, SWAGGER_UI_PREFIX } from "../../hooks/browser-guard.ts";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { gossipStateAnswer } from "./gossip-state.ts";

const LINKS = {
  docs: SWAGGER_UI_PREFIX,
  spec: "/spec",
  cluster: "/api/cluster",
  members: "/members",
  health: "/health",
  ready: "/readyz",
  metrics: "/metrics",
} as const;

export function registerClusterRoutes(
  app: TypedApp,
  { administration, config, dialects, node }: RouteContext,
): void {
  const { dashboard, gossip, slices } = config;
  const links = dashboard === undefined ? LINKS : { dashboard: DASHBOARD_PATH, ...LINKS };
  const state =
    gossip !== undefined && dialects.some(({ isOfGossip }) => isOfGossip)
      ? gossipStateAnswer(gossip, slices, () => ({
          raft: summaryBody(node.status(), gossip),
          links,
        }))
      : undefined;
  app.get("/api/cluster", plain("cluster:view", clusterSchema), async () =>
    clusterState(node, administration, gossip),
  );
  app.get("/api/cluster/explain", plain("cluster:view", explainSchema), () =>
    administration.explain(),
  );
  app.get<{ Reply: Buffer | SummaryBody }>(
    "/",
    { ...ofNode("gossip:read", rootSchema), config: { screen: redirectBrowsers } },
    async (_request, reply) => {
      if (state === undefined) return { ...summaryBody(node.status(), gossip), links };
      return reply.type("application/json; charset=utf-8").send(await state.get());
    },
  );
}

/** This comes before the gate, since a person who types the address can't send a token. */
function redirectBrowsers(
  { headers }: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  reply.header("vary", "Accept");
  const isBrowser = headers.accept?.includes("text/html") === true;
  return isBrowser ? reply.redirect(`${SWAGGER_UI_PREFIX}/`, 302) : undefined;
}

/** Throws `unavailable` on a node without Raft. */
export function clusterState(
  node: NodeInspection,
  administration: Pick<ClusterAdministration, "membership">,
  gossip: GossipService | undefined,
): ClusterBody {
  return {
    ...clusterBody(raftStatus(node), gossip),
    ...autopilotBody(administration.membership()),
  };
}

function summaryBody(
  status: NodeStatus | AgentStatus,
  gossip: GossipService | undefined,
): Omit<SummaryBody, "links"> {
  if (status.state === "gossip-only") {
    return { cluster_id: null, node_id: null, leader: null, members: [] };
  }
  return {
    cluster_id: status.cluster ?? null,
    node_id: status.label,
    leader: status.leader?.label ?? null,
    members: membersBody(status, gossip),
  };
}

/** The fields that describe autopilot. */
type AutopilotBody = Pick<ClusterBody, "decisions" | "hand_over" | "nominees" | "policy">;

function clusterBody(
  status: NodeStatus,
  gossip: GossipService | undefined,
): Omit<ClusterBody, keyof AutopilotBody> {
  const { leader } = status;
  return {
    cluster_id: status.cluster ?? null,
    node: {
      id: status.label,
      key: status.key,
      api_addr: status.apiAddress,
      rpc_addr: status.rpcAddress,
      version: status.version,
      storage: status.storage,
      state: status.state,
      role: status.role,
    },
    term: status.term,
    leader:
      leader === undefined
        ? null
        : { id: leader.label, api_addr: leader.apiAddress, rpc_addr: leader.rpcAddress },
    members: membersBody(status, gossip),
    joint: status.configuration.outgoing.length > 0,
    configuration_index: status.configurationIndex,
    commit_index: status.commitIndex,
    applied_index: status.appliedIndex,
    last_log_index: status.lastLogIndex,
    compacted_index: status.compactedIndex,
    revision: status.revision,
    state_level: status.stateLevel,
  };
}

function autopilotBody({
  decisions,
  discovered,
  handsOver = true,
  policy,
}: MembershipView): AutopilotBody {
  return {
    policy,
    hand_over: handsOver,
    decisions: decisions.map(({ decision, reason, timeMs }) => ({
      time: new Date(timeMs).toISOString(),
      decision,
      reason,
    })),
    nominees: discovered.map(({ key, label, rpcAddress, waitsFor }) => ({
      id: label,
      key,
      rpc_addr: rpcAddress,
      waits_for: waitsFor,
    })),
  };
}

function membersBody(status: NodeStatus, gossip: GossipService | undefined): MemberBody[] {
  const gossiping = new Map(gossip?.members().map((node) => [node.key, node]));
  return status.peers.map((peer) => ({
    id: peer.member.label,
    key: peer.member.key,
    api_addr: peer.member.apiAddress,
    rpc_addr: peer.member.rpcAddress,
    role: peer.role,
    ...(peer.zone && { zone: peer.zone }),
    ...(peer.isStandby && { is_standby: true }),
    is_self: peer.isSelf,
    is_leader: peer.member.key === status.leader?.key,
    progress: peer.progress ?? null,
    match_index: peer.matchIndex ?? null,
    known_state_level: peer.knownStateLevel ?? null,
    last_contact_ms: peer.lastContactMs === undefined ? null : Math.round(peer.lastContactMs),
    gossip: livenessBody(gossiping.get(peer.member.key)),
  }));
}

function livenessBody(node: GossipedNode | undefined): NonNullable<MemberBody["gossip"]> | null {
  return node === undefined ? null : { live: node.isLive, left: node.state === "left" };
}
