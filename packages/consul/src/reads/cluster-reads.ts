/** The nodes themselves: `agent/self`, `agent/members` and `status/…`. */
import { arch, platform, totalmem } from "node:os";
import { parseAddress } from "@caucus/base";
import { aclAllows, spellingOf } from "@caucus/kv";
import { type GossipedNode, type NodeStatus, toHave } from "@caucus/node";
import { foldCase } from "@caucus/registry";
import { knownNodes, OF_REGISTRY, raftStatus, registryOf, userOf } from "@caucus/server/http";
import { onNode, requireAcl, spelledNode } from "../calls/acl-checks.ts";
import {
  type ConsulConfig,
  type ConsulContext,
  type ConsulRoutes,
  setFiltered,
} from "../calls/routes.ts";
import { nodeIdOf } from "./records.ts";

const STATUS_NUMBERS = { unknown: 0, live: 1, left: 3, dead: 4 } as const;
/** Caucus does not speak Serf, but clients require its versions, so these are the ones that Consul reports. */
const PROTOCOLS = {
  ProtocolMin: 1,
  ProtocolMax: 5,
  ProtocolCur: 2,
  DelegateMin: 2,
  DelegateMax: 5,
  DelegateCur: 4,
} as const;

export function registerClusterReads(routes: ConsulRoutes, context: ConsulContext): void {
  const { config, node } = context;
  const { datacenter, version } = config.consul;
  routes.add("GET agent/self", OF_REGISTRY, async (call) => {
    await requireAcl(call, config, onNode(config, "agent", "read"));
    const { registry } = registryOf(config);
    const nodeName = spelledNode(config);
    const status = node.status();
    const isServer = status.state !== "gossip-only";
    const members = knownNodes(config);
    const self = members.find(({ isSelf }) => isSelf);
    const revision = `caucus-${status.version}`;
    // Programs ask this when they start, which may be before the node has found its cluster.
    const own = registry.isLoaded ? registry.catalog().node(registry.nodeName) : undefined;
    return {
      Config: {
        Datacenter: datacenter,
        PrimaryDatacenter: datacenter,
        NodeName: nodeName,
        NodeID: nodeIdOf(registry.nodeName),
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
      DebugConfig: {
        ACLsEnabled: config.security !== undefined,
        ACLDefaultPolicy: config.security ? "deny" : "allow",
        ConnectEnabled: false,
        GRPCPort: -1,
        GRPCTLSPort: -1,
      },
      Coord: {},
    };
  });
  registerMachineReads(routes, context);
  registerNodeLists(routes, context);
}

/** Clients ask these to find out whether a node answers. */
function registerMachineReads(routes: ConsulRoutes, { config, node }: ConsulContext): void {
  routes.add("GET agent/host", OF_REGISTRY, async (call) => {
    await requireAcl(call, config, { resource: "operator", access: "read" });
    return {
      Host: { os: platform(), kernelArch: arch() },
      Memory: { total: totalmem() },
      CollectionTime: Date.now() * 1e6,
      Errors: null,
    };
  });
  routes.add("GET agent/version", OF_REGISTRY, async () => ({
    SHA: `caucus-${node.status().version}`,
    HumanVersion: config.consul.version,
    FIPS: "",
  }));
}

function registerNodeLists(routes: ConsulRoutes, { config, node }: ConsulContext): void {
  const { datacenter } = config.consul;
  const ofGossip = {
    access: "gossip:read",
    // An agent without gossip knows no versions and roles of the others, so it asks a member.
    servedBy: config.gossip ? "node" : "member",
    kind: "plain",
    takes: ["wan"],
    refuses: { filter: "the members can't be filtered" },
  } as const;
  routes.add("GET agent/members", ofGossip, async ({ query, reply, request }) => {
    const isWan = query.boolean("wan");
    const user = config.registry && userOf(request, config);
    // An agent also admits root by its certificate, of which no member knows.
    const acl = await user
      ?.acl?.()
      .catch(() => request.caller.require([toHave("gossip:read")]).then(() => undefined));
    const sees = (name?: string): boolean =>
      !acl || aclAllows(acl, { resource: "node", access: "read", name });
    if (!sees()) setFiltered(reply);
    return namedMembers(config)
      .filter(([name, { state }]) => sees(name) && !(state === "dead" && isRemoved(config, name)))
      .filter(([, { label }]) => !isWan || label !== undefined)
      .map(([name, each]) => ({
        ...memberBody(each, name, datacenter),
        Name: isWan ? `${name}.${datacenter}` : name,
      }));
  });
  // Clients ask these without a token, to find out whether the cluster works.
  routes.add(
    "GET status/leader",
    { access: "public", kind: "plain" },
    async () => raftStatus(node).leader?.rpcAddress ?? "",
  );
  routes.add("GET status/peers", { access: "public", kind: "plain" }, async () =>
    raftStatus(node).peers.flatMap(({ member, role }) =>
      role === "voter" ? member.rpcAddress : [],
    ),
  );
}

/** Gossip remembers a dead node for a day, even after `force-leave` has removed it from the registry. */
function isRemoved(config: ConsulConfig, name: string): boolean {
  const registry = config.registry?.registry;
  return registry?.isLoaded === true && registry.catalog().node(foldCase(name)) === undefined;
}

/** The known nodes, each with its name in the registry if it has one. */
export function namedMembers(config: ConsulConfig): (readonly [string, GossipedNode])[] {
  const registry = config.registry?.registry;
  const nodes = registry?.stats().isLoaded === true ? registry.catalog().nodes() : [];
  const names = new Map(
    nodes
      .filter(({ state }) => state !== "external")
      .map((each) => [each.gossipName, spellingOf(each)]),
  );
  const members = knownNodes(config);
  return members.map((each) => [names.get(each.id.node_id) ?? each.id.node_id, each]);
}

function memberBody(
  { id, label, rpcAddress = "", state, version = "" }: GossipedNode,
  name: string,
  dc: string,
): object {
  const { host = "", port = 0 } = parseAddress(id.gossip_advertise_addr, 0) ?? {};
  const role = label === undefined ? "node" : "consul";
  const tags = { role, dc, segment: "", id: nodeIdOf(foldCase(name)), build: version };
  // Clients find the leader by comparing `Addr` and this port with `status/leader`.
  const raft = parseAddress(rpcAddress);
  return {
    Name: name,
    Addr: host,
    Port: port,
    Status: STATUS_NUMBERS[state],
    Tags: { ...tags, vsn: "2", vsn_min: "2", vsn_max: "3", port: raft && String(raft.port) },
    ...PROTOCOLS,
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
