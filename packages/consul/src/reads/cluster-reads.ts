/** The nodes themselves: `agent/self`, `agent/members` and `status/…`. */
import { parseAddress } from "@caucus/base";
import type { GossipedNode, NodeStatus } from "@caucus/node";
import { ABOUT_NODE, raftStatus, registryOf } from "@caucus/server/internal/http";
import type { ConsulConfig, ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import { nodeIdOf } from "./records.ts";

const STATUS_NUMBERS = { unknown: 0, live: 1, left: 3, dead: 4 } as const;

export function registerClusterReads(routes: ConsulRoutes, { config, node }: ConsulContext): void {
  const { datacenter, version } = config.consul;
  routes.add("GET agent/self", {}, async () => {
    const { registry } = registryOf(config);
    const { nodeName } = registry;
    const status = node.status();
    const isServer = status.state !== "gossip-only";
    const members = config.gossip?.members() ?? [];
    const self = members.find(({ isSelf }) => isSelf);
    const revision = `caucus-${status.version}`;
    // Programs ask this when they start, which may be before the node has found its cluster.
    const own = registry.isLoaded ? registry.catalog().node(nodeName) : undefined;
    return {
      Config: {
        Datacenter: datacenter,
        PrimaryDatacenter: datacenter,
        NodeName: nodeName,
        NodeID: nodeIdOf(nodeName),
        Server: isServer,
        Version: version,
        Revision: revision,
      },
      Member: self === undefined ? {} : memberBody(self, nodeName, datacenter),
      Meta: Object.fromEntries(own?.meta ?? []),
      Stats: {
        build: { prerelease: "", revision, version },
        consul: {
          server: String(isServer),
          leader: String(isServer && status.role === "leader"),
          known_datacenters: "1",
          ...(isServer ? { leader_addr: status.leader?.rpcAddress ?? "" } : {}),
        },
        serf_lan: gossipStats(members),
        ...(isServer ? { raft: raftStats(status) } : {}),
      },
      DebugConfig: { ConnectEnabled: false, GRPCPort: -1, GRPCTLSPort: -1 },
      Coord: {},
    };
  });
  const ofGossip = {
    access: "gossip:read",
    config: ABOUT_NODE,
    takes: ["wan"],
    refuses: { filter: "the members can't be filtered" },
  } as const;
  routes.add("GET agent/members", ofGossip, async ({ query }) => {
    const isWan = query.boolean("wan");
    return namedMembers(config)
      .filter(([, { label }]) => !isWan || label !== undefined)
      .map(([name, each]) => ({
        ...memberBody(each, name, datacenter),
        Name: isWan ? `${name}.${datacenter}` : name,
      }));
  });
  // Clients ask it without a token, to find out whether the cluster works.
  routes.add(
    "GET status/leader",
    { access: "public", config: {} },
    async () => raftStatus(node).leader?.rpcAddress ?? "",
  );
  routes.add("GET status/peers", { access: "gossip:read", config: {} }, async () =>
    raftStatus(node).peers.flatMap(({ member, role }) =>
      role === "voter" ? member.rpcAddress : [],
    ),
  );
}

/** The nodes of gossip, each with its name in the registry if it has one. */
export function namedMembers(config: ConsulConfig): (readonly [string, GossipedNode])[] {
  const registry = config.registry?.registry;
  const nodes = registry?.stats().isLoaded === true ? registry.catalog().nodes() : [];
  const names = new Map(nodes.map(({ gossipName, name }) => [gossipName, name]));
  const members = config.gossip?.members() ?? [];
  return members.map((each) => [names.get(each.id.node_id) ?? each.id.node_id, each]);
}

function memberBody(
  { id, label, state, version = "" }: GossipedNode,
  name: string,
  dc: string,
): object {
  const { host = "", port = 0 } = parseAddress(id.gossip_advertise_addr) ?? {};
  const role = label === undefined ? "node" : "consul";
  return {
    Name: name,
    Addr: host,
    Port: port,
    Status: STATUS_NUMBERS[state],
    Tags: { role, dc, segment: "", id: nodeIdOf(name), build: version, vsn: "2" },
  };
}

/** What `consul info` prints. Consul gives all figures as text. */
function raftStats(status: NodeStatus): object {
  const { appliedIndex, commitIndex, lastLogIndex, peers, role, snapshot, term } = status;
  return {
    state: role.replace(/^./, (first) => first.toUpperCase()),
    term: String(term),
    last_log_index: String(lastLogIndex),
    commit_index: String(commitIndex),
    applied_index: String(appliedIndex),
    last_snapshot_index: String(snapshot?.index ?? 0),
    last_snapshot_term: String(snapshot?.term ?? 0),
    latest_configuration_index: String(status.configurationIndex),
    num_peers: String(peers.filter((peer) => peer.role === "voter" && !peer.isSelf).length),
  };
}

function gossipStats(members: readonly GossipedNode[]): object {
  const count = (wanted: GossipedNode["state"]): string =>
    String(members.filter(({ state }) => state === wanted).length);
  return { members: String(members.length), failed: count("dead"), left: count("left") };
}
