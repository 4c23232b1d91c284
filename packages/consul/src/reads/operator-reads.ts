/** What operators read: a snapshot, the members of Raft and their health. An agent passes these on to a member. */

import { setTimeout as sleep } from "node:timers/promises";
import { asConsulArchive, type GossipedNode, type NodeStatus } from "@caucus/node";
import { openBackup } from "@caucus/server";
import { raftStatus, sendBackup } from "@caucus/server/http";
import { readOptionsOf, tellIndex } from "../calls/reading.ts";
import type { ConsulConfig, ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import { namedMembers } from "./cluster-reads.ts";

/** A healthy member applies within this time what is committed. */
const CATCH_UP_MS = 500;
const SERF_STATUSES = { unknown: "none", live: "alive", left: "left", dead: "failed" } as const;

interface Server {
  readonly label: number;
  readonly name: string;
  readonly gossiped: GossipedNode | undefined;
  readonly body: Readonly<Record<"ID" | "Address", string> & Record<"Leader" | "Voter", boolean>>;
}

interface Health {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly Servers: readonly object[];
}

export function registerOperatorReads(routes: ConsulRoutes, context: ConsulContext): void {
  const ofBackup = { access: "backup", kind: "plain", exposeHeadRoute: false } as const;
  routes.add("GET snapshot", ofBackup, async (call) => {
    const backup = await openBackup(call.request.context, context.config, readOptionsOf(call));
    const { manifest } = backup;
    tellIndex(call, context, manifest.revision);
    return sendBackup(call.reply, backup, context.config, {
      wrap: (bytes) => asConsulArchive(bytes, manifest),
    });
  });
  const ofCluster = { access: "cluster:view", kind: "plain" } as const;
  routes.add("GET operator/raft/configuration", ofCluster, async () => {
    const status = raftStatus(context.node);
    // The version is that of Consul's own protocol, and this is Consul's word for a server without one.
    const servers = serversOf(status, context.config).map(({ body, name }) => ({
      ...body,
      Node: name,
      ProtocolVersion: "unknown",
    }));
    return { Servers: servers, Index: status.configurationIndex };
  });
  // However many clients ask, the members get one round of questions at a time.
  let asking: Promise<Health> | undefined;
  routes.add("GET operator/autopilot/health", ofCluster, async ({ reply }) => {
    asking ??= healthOf(context).finally(() => {
      asking = undefined;
    });
    const health = await asking;
    reply.code(health.Healthy ? 200 : 429);
    return health;
  });
}

function serversOf({ leader, peers }: NodeStatus, config: ConsulConfig): Server[] {
  const members = namedMembers(config);
  return peers.map(({ member: { key, label, rpcAddress }, role }) => {
    const lives = members.filter(([, each]) => each.key === key);
    // Gossip also remembers a member's earlier processes for a while.
    const [name = "(unknown)", gossiped] =
      lives.find(([, each]) => each.isLive) ?? lives.at(-1) ?? [];
    const body = {
      ID: key,
      Address: rpcAddress,
      Leader: key === leader?.key,
      Voter: role === "voter",
    };
    return { label, name, gossiped, body };
  });
}

async function healthOf({ config, node, server }: ConsulContext): Promise<Health> {
  const survey = async (): Promise<Map<number, number | undefined>> => {
    const all = await server.service.survey();
    return new Map(all.map(({ label, report }) => [label, report?.appliedIndex]));
  };
  const { commitIndex } = raftStatus(node);
  let applied = await survey();
  // This member may be the one that is behind.
  const wanted = Math.max(commitIndex, ...[...applied.values()].map((index) => index ?? 0));
  if ([...applied.values()].some((index) => index !== undefined && index < wanted)) {
    await sleep(CATCH_UP_MS);
    applied = await survey();
  }
  const status = raftStatus(node);
  const servers = serversOf(status, config).map(({ body, gossiped, label, name }) => ({
    ...body,
    Name: name,
    SerfStatus: SERF_STATUSES[gossiped?.state ?? "unknown"],
    Version: gossiped?.version,
    LastIndex: applied.get(label),
    Healthy: status.leader !== undefined && (applied.get(label) ?? -1) >= wanted,
  }));
  const voters = servers.filter(({ Voter }) => Voter);
  const quorum = Math.floor(voters.length / 2) + 1;
  return {
    Healthy: servers.length > 0 && servers.every(({ Healthy }) => Healthy),
    FailureTolerance: Math.max(0, voters.filter(({ Healthy }) => Healthy).length - quorum),
    Servers: servers,
  };
}
