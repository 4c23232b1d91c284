/**
 * N159: decides which cluster the seeds of a node stand for. Pure. What else gossip shows proves
 * nothing, because a cluster keeps gossiping to the addresses of its former nodes.
 */
import type { SeedCluster } from "../api/gossip-service.ts";
import type { SeedAdvertisement } from "./advertisement.ts";

export interface SeedPeer extends SeedAdvertisement {
  /** The gossip address that it advertises. */
  readonly address: string;
  readonly isLive: boolean;
}

export interface SeedView {
  readonly self: SeedPeer;
  /** The node that last answered at each seed; undefined if none has. */
  readonly seeds: readonly (SeedPeer | undefined)[];
  /** The other nodes in gossip, each in its present life. */
  readonly others: readonly SeedPeer[];
}

/** How many clusters a reason names. */
const NAMED_MAX = 5;

/** `used` is the cluster that the last decision named. */
export function decideSeedCluster(view: SeedView, used: string | undefined): SeedCluster {
  const inSight = clustersOf(view.others);
  const { isOpen, reached } = followSeeds(view);
  const live = reached.filter(({ isLive }) => isLive);
  const shown = clustersOf(live);
  if (shown.size > 0) {
    // A dead seed stands for its cluster for as long as that has a live member.
    const living = clustersOf(view.others.filter(({ isLive }) => isLive));
    const backed = new Set([
      ...shown,
      ...[...clustersOf(reached)].filter((one) => living.has(one)),
    ]);
    const named = view.seeds.flatMap((seed) => (seed?.isLive ? (wordOf(seed) ?? []) : []));
    const meant = new Set(named.filter((cluster) => backed.has(cluster)));
    if (used !== undefined && backed.has(used)) return { kind: "shown", cluster: used };
    return theOnly(meant.size > 0 ? meant : shown);
  }
  // Agents know their cluster also after their own seeds have died.
  const served = new Set(
    live.flatMap(({ serves }) => serves ?? []).filter((one) => inSight.has(one)),
  );
  if (used !== undefined && served.has(used)) return { kind: "shown", cluster: used };
  if (served.size > 0) return theOnly(served);
  if (isOpen) {
    const only = inSight.size === 1 ? [...inSight][0] : undefined;
    return { kind: "open", cluster: used !== undefined && inSight.has(used) ? used : only };
  }
  if (used !== undefined) return { kind: "shown", cluster: used };
  const why = live.length === 0 ? "none has answered" : "those that answer know of none yet";
  return { kind: "unknown", reason: `no seed has shown which cluster is meant: ${why}` };
}

/**
 * The seeds, and the seeds of those that are live and belong to no cluster, and so on. `isOpen`: none
 * of them will ever name a cluster, because there are none, because they can't say (other
 * programs), or because they are agents that wait for each other.
 */
function followSeeds({ others, seeds, self }: SeedView): {
  readonly reached: readonly SeedPeer[];
  readonly isOpen: boolean;
} {
  const byAddress = new Map<string, SeedPeer>();
  for (const peer of others) {
    if (peer.isLive || !byAddress.get(peer.address)?.isLive) byAddress.set(peer.address, peer);
  }
  const found = new Map(seeds.flatMap((seed) => (seed ? [[seed.address, seed]] : [])));
  let hasGap = seeds.includes(undefined);
  let isCircle = false;
  // The loop also visits what it adds.
  for (const peer of found.values()) {
    if (!peer.isLive || peer.cluster !== undefined) continue;
    for (const address of peer.seeds ?? []) {
      const next = byAddress.get(address ?? "");
      if (address === self.address) isCircle = true;
      else if (next === undefined) hasGap = true;
      else if (!found.has(next.address)) found.set(next.address, next);
    }
  }
  const reached = [...found.values()];
  const areAgents = reached.every(({ isLive, isMember }) => isLive && !isMember);
  const isStuck = isCircle && !hasGap && areAgents;
  return { reached, isOpen: seeds.length === 0 || seeds.some(isMute) || isStuck };
}

/**
 * N44: whether an operator has connected the two clusters, by giving a node seeds in both, or a node
 * of one a seed in the other. `nodes` includes this one.
 */
export function areLinked(nodes: readonly SeedPeer[], one: string, other: string): boolean {
  const live = nodes.filter(({ isLive }) => isLive);
  const clusterAt = new Map(live.map(({ address, cluster }) => [address, cluster]));
  return live.some((node) => {
    const named = [wordOf(node), ...(node.seeds ?? []).map((seed) => clusterAt.get(seed ?? ""))];
    return named.includes(one) && named.includes(other);
  });
}

/** Whether it is a node of another program, which names no cluster. */
export function isMute(seed: SeedPeer | undefined): boolean {
  return seed?.isLive === true && !seed.isMember && seed.seeds === undefined;
}

export function clustersOf(peers: readonly SeedPeer[]): ReadonlySet<string> {
  return new Set(peers.flatMap(({ cluster }) => cluster ?? []));
}

function wordOf({ cluster, serves }: SeedPeer): string | undefined {
  return cluster ?? serves;
}

function theOnly(clusters: ReadonlySet<string>): SeedCluster {
  const [cluster] = clusters;
  if (cluster !== undefined && clusters.size === 1) return { kind: "shown", cluster };
  const names = [...clusters].slice(0, NAMED_MAX).join(", ");
  const reason = `the seeds belong to ${clusters.size} clusters (${names}); give --seed those of one`;
  return { kind: "unknown", reason };
}
