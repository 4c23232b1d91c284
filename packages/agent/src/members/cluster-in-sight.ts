/** Which cluster a node without Raft works with, and which of its members may answer. */
import { type Address, parseAddress } from "@caucus/base";
import type { GossipedNode, GossipService } from "@caucus/node";

export interface MemberInSight {
  readonly label: number;
  /** The address of the member's HTTP server. */
  readonly address: Address;
  /** False for a member that has only just come into sight: it may be long gone. */
  readonly isLive: boolean;
  /** Set for a seed that no member has listed, such as a load balancer. It has no label. */
  readonly isSeed?: boolean;
}

export interface ClusterInSight {
  /** The id of the cluster; undefined if it is not known which one is meant. */
  readonly cluster: string | undefined;
  /** The members that are not silent; may be empty. */
  readonly members: readonly MemberInSight[];
  /** Set if none of them has answered lately, although each is worth a try. */
  readonly isOutOfReach?: boolean;
  /** What gossip shows, in words. */
  readonly summary: string;
}

/** How many nodes a summary names. */
const NAMED_MAX = 5;

type SeedCluster = ReturnType<GossipService["seedCluster"]>;

/**
 * Takes the cluster of the seeds. Where these leave it open, stays with the cluster that was `used`
 * before for as long as gossip knows one of its nodes, even if all of them are silent: another cluster
 * has other data. Otherwise, takes the only one in sight.
 */
export function clusterInSight(
  nodes: readonly GossipedNode[],
  used: string | undefined,
  seeds: SeedCluster = { kind: "open", cluster: undefined },
): ClusterInSight {
  if (seeds.kind === "unknown") return { cluster: undefined, members: [], summary: seeds.reason };
  if (seeds.cluster !== undefined) return membersOf(seeds.cluster, nodes);
  const clusters = new Set(nodes.flatMap(({ cluster }) => cluster ?? []));
  const [only] = clusters;
  const cluster = used !== undefined && clusters.has(used) ? used : only;
  if (cluster === undefined) return { cluster, members: [], summary: describeOthers(nodes) };
  if (cluster !== used && clusters.size > 1) {
    const names = [...clusters].slice(0, NAMED_MAX).join(", ");
    const summary = `gossip shows ${clusters.size} clusters (${names}), and it is not clear which one is meant; --seed with the address of a member says so`;
    return { cluster: undefined, members: [], summary };
  }
  return membersOf(cluster, nodes);
}

/** The members of this cluster among `nodes`. */
export function membersOf(cluster: string, nodes: readonly GossipedNode[]): ClusterInSight {
  const known = nodes.filter((node) => node.cluster === cluster);
  const members = known.flatMap(({ apiAddress = "", isLive, label, state }): MemberInSight[] => {
    const address = parseAddress(apiAddress);
    const mayAnswer = isLive || state === "unknown";
    if (!mayAnswer || address === undefined || label === undefined) return [];
    return [{ label, address, isLive }];
  });
  return { cluster, members, summary: describeMembers(cluster, known, members) };
}

function describeOthers(nodes: readonly GossipedNode[]): string {
  const others = nodes.filter(({ isSelf }) => !isSelf).length;
  return others === 0
    ? "gossip shows no other node yet; --seed gives it the address of one"
    : `gossip shows ${others} other node${others === 1 ? "" : "s"}, but none that belongs to a cluster`;
}

function describeMembers(
  cluster: string,
  known: readonly GossipedNode[],
  members: readonly MemberInSight[],
): string {
  if (known.length === 0) return `gossip shows no member of cluster ${cluster}`;
  if (members.length > 0) return `gossip shows ${listed(members)} of cluster ${cluster}`;
  return `gossip shows ${listed(known)} of cluster ${cluster}, but no sign of life`;
}

function listed(nodes: readonly Pick<GossipedNode, "label">[]): string {
  const labels = nodes.slice(0, NAMED_MAX).map(({ label }) => label ?? "?");
  const more = nodes.length > NAMED_MAX ? ` and ${nodes.length - NAMED_MAX} more` : "";
  return `node${nodes.length === 1 ? "" : "s"} ${labels.join(", ")}${more}`;
}
