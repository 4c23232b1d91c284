import { formatAddress } from "@caucus/base";
import type { GossipedNode } from "@caucus/node";
import { factsOf, nodeNameOf, type RegistryNode } from "@caucus/registry";
import type { ServerConfig } from "../options.ts";

export interface KnownNode extends GossipedNode {
  /** Only an agent that doesn't gossip has it. The port of its gossip address is 0. */
  readonly registryName?: string;
}

const STATES = { up: "live", restarting: "left", down: "dead", external: "unknown" } as const;

const shown = new WeakMap<RegistryNode, readonly KnownNode[]>();

/** The nodes of gossip, and the agents of the registry that don't gossip. */
export function knownNodes({
  gossip,
  registry: running,
}: Pick<ServerConfig, "gossip" | "registry">): readonly KnownNode[] {
  const registry = running?.registry;
  const agents = (registry?.isLoaded ? registry.catalog().nodes() : []).flatMap((node) => {
    if (!shown.has(node)) shown.set(node, agentOf(node, node.name === registry?.nodeName));
    return shown.get(node) ?? [];
  });
  // Gossip still remembers an agent that has restarted with --no-gossip.
  const names = new Set(agents.map(({ registryName }) => registryName));
  const others = gossip
    ?.members()
    .filter(
      ({ id, isLive, label }) =>
        isLive ||
        label !== undefined ||
        !names.has(nodeNameOf(id.node_id, id.gossip_advertise_addr)),
    );
  return [...(others ?? []), ...agents];
}

function agentOf(node: RegistryNode, isSelf: boolean): readonly KnownNode[] {
  const facts = factsOf(node);
  if (facts === undefined || node.state === "external") return [];
  const address = formatAddress({ host: node.address, port: 0 });
  const agent: KnownNode = {
    id: { node_id: node.gossipName, generation_id: 0n, gossip_advertise_addr: address },
    registryName: node.name,
    isSelf,
    state: STATES[node.state],
    isLive: node.state === "up",
    version: facts.version,
    securityMode: facts.securityMode,
    secretIds: facts.secretIds,
    service: undefined,
    apiAddress: undefined,
    label: undefined,
    key: undefined,
    rpcAddress: undefined,
    cluster: undefined,
    yieldsTo: undefined,
  };
  return [agent];
}
