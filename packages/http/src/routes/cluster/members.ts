import { type KnownMemberBody, membersSchema } from "@caucus/api";
import type { AgentStatus, GossipedNode, Member, NodeStatus, PeerStatus } from "@caucus/node";
import { nodeNameOf } from "@caucus/registry";
import { type KnownNode, knownNodes } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

/**
 * Lists every known node: members of the Raft cluster, nodes that gossip, and agents that don't.
 */
export function registerMemberRoutes(app: TypedApp, { config, node }: RouteContext): void {
  // An agent without gossip knows no other nodes.
  const servedBy = config.gossip ? "node" : "member";
  app.get(
    "/members",
    { access: "gossip:read", kind: "plain", servedBy, schema: membersSchema },
    async () => ({
      success: true,
      members: membersById(node.status(), knownNodes(config)),
    }),
  );
}

function membersById(
  status: NodeStatus | AgentStatus,
  gossiping: readonly KnownNode[],
): Readonly<Record<string, KnownMemberBody>> {
  const members = new Map<string, KnownMemberBody>();
  const told = new Set<GossipedNode>();
  const { leader, peers = [] } = status.state === "gossip-only" ? {} : status;
  for (const peer of peers) {
    const found = gossiping.find(({ key }) => key === peer.member.key);
    if (found !== undefined) told.add(found);
    const id = String(peer.member.label);
    members.set(id, memberBody(id, leader, peer, found));
  }
  for (const node of gossiping) {
    if (told.has(node)) continue;
    const id = freeId(members, node);
    members.set(id, memberBody(id, leader, undefined, node));
  }
  return Object.fromEntries(members);
}

/** Finds an unused id, because a node that is not a member may have the same label as a member. */
function freeId(taken: ReadonlyMap<string, unknown>, node: GossipedNode): string {
  const { gossip_advertise_addr, node_id } = node.id;
  const label = node.label === undefined ? node_id : String(node.label);
  if (!taken.has(label)) return label;
  return taken.has(node_id) ? `${node_id}@${gossip_advertise_addr}` : node_id;
}

function memberBody(
  id: string,
  leader: Member | undefined,
  peer: PeerStatus | undefined,
  node: KnownNode | undefined,
): KnownMemberBody {
  const service = node?.service;
  const inGossip = node?.registryName === undefined ? node?.id : undefined;
  return {
    id,
    node_id: peer?.member.label ?? node?.label ?? id,
    endpoint: peer?.member.apiAddress ?? node?.apiAddress ?? null,
    rpc_addr: peer?.member.rpcAddress ?? node?.rpcAddress ?? null,
    role: peer?.role ?? null,
    is_self: peer?.isSelf ?? node?.isSelf ?? false,
    is_leader: peer !== undefined && peer.member.key === leader?.key,
    state: node?.state ?? "unknown",
    live: node?.isLive ?? null,
    service: service?.type ?? null,
    host: service?.host ?? null,
    shard: service?.shard ?? null,
    gossip_node_id: inGossip?.node_id ?? null,
    gossip_addr: inGossip?.gossip_advertise_addr ?? null,
    registry_name: inGossip
      ? nodeNameOf(inGossip.node_id, inGossip.gossip_advertise_addr)
      : (node?.registryName ?? null),
    is_removed: node?.isRemoved,
    version: node?.version ?? null,
    security_mode: node?.securityMode ?? null,
    secret_ids: node?.secretIds ?? null,
  };
}
