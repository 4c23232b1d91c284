/** The nodes themselves: `agent/self`, `agent/members` and `status/…`. */
import { parseAddress } from "@caucus/base";
import type { GossipedNode } from "@caucus/node";
import { registryOf } from "../../../auth/registry-access.ts";
import { ABOUT_NODE } from "../../../forwarding/forward-routes.ts";
import { type RouteContext, raftStatus } from "../../../route-context.ts";
import { invalid } from "../../../schemas/key-value-input.ts";
import { DATACENTER } from "../query.ts";
import type { ConsulRoutes } from "../routes.ts";
import { nodeIdOf } from "./records.ts";

const STATUS_NUMBERS = { unknown: 0, live: 1, left: 3, dead: 4 } as const;

export function registerClusterReads(routes: ConsulRoutes, { config, node }: RouteContext): void {
  routes.add("GET agent/self", {}, async () => {
    const { registry } = registryOf(config);
    const { nodeName } = registry;
    const { state, version } = node.status();
    const self = config.gossip?.members().find(({ isSelf }) => isSelf);
    return {
      Config: {
        ...{ Datacenter: DATACENTER, PrimaryDatacenter: DATACENTER, NodeName: nodeName },
        ...{ NodeID: nodeIdOf(nodeName), Server: state !== "gossip-only", Version: version },
      },
      Member: self === undefined ? {} : memberBody(self, nodeName),
      Meta: Object.fromEntries(registry.catalog().node(nodeName)?.meta ?? []),
      ...{ Stats: {}, DebugConfig: {}, Coord: {} },
    };
  });
  const ofGossip = { access: "gossip:read", config: ABOUT_NODE, takes: ["wan"] } as const;
  routes.add("GET agent/members", ofGossip, async ({ query }) => {
    if (query.boolean("wan")) throw invalid("wan is not supported: there is only one datacenter");
    const registry = config.registry?.registry;
    const nodes = registry?.stats().isLoaded === true ? registry.catalog().nodes() : [];
    const names = new Map(nodes.map(({ gossipName, name }) => [gossipName, name]));
    const members = config.gossip?.members() ?? [];
    return members.map((each) => memberBody(each, names.get(each.id.node_id) ?? each.id.node_id));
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

function memberBody({ id, label, state, version = "" }: GossipedNode, name: string): object {
  const { host = "", port = 0 } = parseAddress(id.gossip_advertise_addr) ?? {};
  const role = label === undefined ? "node" : "consul";
  return {
    ...{ Name: name, Addr: host, Port: port, Status: STATUS_NUMBERS[state] },
    Tags: { role, dc: DATACENTER, id: nodeIdOf(name), build: version, vsn: "2" },
  };
}
