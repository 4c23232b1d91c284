/**
 * Decides the next step of a node that belongs to no cluster and has promised itself to none
 * (docs/design/membership.md). Pure: it looks at one view, and `Bootstrap` carries out the step.
 *
 * N17: of nodes that list each other, only the one with the lowest address asks for promises, and
 * only once every listed node answers.
 * N29: of nodes that expect each other, only the one with the lowest label asks for promises, and
 * for exactly the expected number of voters.
 * N30: with `--bootstrap-expect` (rule 3) or `--bootstrap` (rule 4), no node creates a cluster while
 * gossip shows one, whether its members are alive or not.
 * N43: nor does it create one until a majority of its known peers have answered that they belong to
 * no cluster. Known peers are those that are configured, shown by gossip or
 * remembered from earlier starts.
 * N18: with two clusters in sight, a node joins neither.
 * N159: a node with seeds joins a cluster that gossip shows only if that is the cluster of its seeds.
 * N45: a node that was emptied so that it can return to one cluster ignores all others.
 */

import { type Address, compareAddresses, parseAddress } from "@caucus/base";
import type { ClusterId, Member, MemberKey } from "@caucus/raft";
import type { Identity } from "@caucus/rpc";
import type { SeedCluster } from "../../api/gossip-service.ts";
import { describeReturn } from "./promises.ts";

/** An address, and the identity of the node that answered there; undefined if none did. */
export interface AskedPeer {
  readonly address: string;
  readonly identity: Identity | undefined;
}

/** What gossip says about a node, and what the node itself answered at its address. */
export interface GossipedPeer extends AskedPeer {
  readonly key: MemberKey;
  /** The cluster that the node claims in gossip. */
  readonly cluster: ClusterId | undefined;
}

export interface BootstrapOptions {
  readonly join: readonly string[];
  readonly bootstrap: boolean;
  readonly bootstrapExpect: number | undefined;
  readonly gossipLookMs: number;
}

export interface BootstrapView {
  readonly self: Member;
  readonly options: BootstrapOptions;
  /** The addresses of `join`, except this node's own. */
  readonly listed: readonly AskedPeer[];
  /** Live nodes in gossip that have a label, except this node. */
  readonly gossiped: readonly GossipedPeer[];
  /**
   * Peers that gossip does not show alive: seeds, nodes that it shows as dead, and nodes that this
   * one met in earlier starts.
   */
  readonly absent: readonly AskedPeer[];
  /** The cluster to return to, if `caucus rejoin` has emptied the data directory. */
  readonly returnsTo: ClusterId | undefined;
  /** Every cluster that gossip knows of, including those whose members are all dead. */
  readonly shownClusters: readonly ClusterId[];
  /** Undefined if the node does not gossip. */
  readonly seedCluster?: SeedCluster | undefined;
  /**
   * How long this node has watched gossip, in ms. The time starts again whenever the node sees two
   * living clusters. Infinite if it does not gossip.
   */
  readonly lookedMs: number;
}

export type BootstrapStep =
  | {
      readonly kind: "wait";
      readonly reason: string;
      /** The number of voters, if this node is to create the cluster once all of them answer. */
      readonly creates?: number;
    }
  | {
      readonly kind: "join";
      readonly cluster: ClusterId;
      readonly addresses: readonly string[];
      /** The node found the cluster by itself: neither `join` nor `caucus rejoin` named it. */
      readonly isDiscovered: boolean;
    }
  /**
   * Ask these members, which include this node, for their promises. Once all have promised, create
   * a cluster with exactly these members.
   */
  | { readonly kind: "ask"; readonly members: readonly Member[]; readonly automatic: boolean };

/** N272: a standby creates no cluster, and joins only one whose leaders all know what it is. */
export function decideForStandby(view: BootstrapView): BootstrapStep {
  const step = decideBootstrap(view);
  if (step.kind !== "join")
    return step.kind === "wait" && livingClusters(view).size > 0
      ? wait(step.reason)
      : wait("this node is a standby, and has found no cluster to join");
  if (
    peersOf(view).some(
      ({ identity }) => identity?.cluster === step.cluster && identity.knowsPlacements,
    )
  )
    return step;
  return wait(
    `a standby joins once cluster ${step.cluster} has state level 12; see caucus cluster upgrade status`,
  );
}

function mayVote({ identity }: AskedPeer): boolean {
  return identity?.placement?.isStandby !== true;
}

export function decideBootstrap(view: BootstrapView): BootstrapStep {
  const { listed, options } = view;
  // Until gossip has been watched for long enough, even clusters without a live member count: a
  // member that has only just appeared or restarted may not look alive yet.
  const early = view.lookedMs < options.gossipLookMs ? view.shownClusters : [];
  const inSight = clustersFor(view, [...livingClusters(view), ...early]);
  if (inSight.size > 1) {
    return wait(`this node sees two clusters (${[...inSight].join(", ")}), and joins neither`);
  }
  const [cluster] = inSight;
  const listedMembers = listed.filter(({ identity }) => identity?.cluster === cluster);
  if (cluster !== undefined && listedMembers.length > 0) {
    const addresses = listedMembers.map(({ address }) => address);
    return { kind: "join", cluster, addresses, isDiscovered: false };
  }
  const { returnsTo } = view;
  const mayCreate = mayCreateCluster(options);
  if (!mayCreate && options.join.length > 0 && returnsTo === undefined) return decideListed(view);
  if (cluster !== undefined) return decideDiscovered(cluster, view);
  if (returnsTo !== undefined) {
    return wait(`no member of cluster ${returnsTo} answers, and ${describeReturn(returnsTo)}`);
  }
  if (mayCreate) return decideCreation(view);
  return wait("this node belongs to no cluster: initialize it, or add it to an existing cluster");
}

/** Whether these options include `--bootstrap` or `--bootstrap-expect`. */
export function mayCreateCluster({ bootstrap, bootstrapExpect }: BootstrapOptions): boolean {
  return bootstrap || bootstrapExpect !== undefined;
}

/** Clusters named by a peer's answer, or by a live node in gossip. */
export function livingClusters(
  view: Pick<BootstrapView, "absent" | "gossiped" | "listed">,
): ReadonlySet<ClusterId> {
  const answered = peersOf(view).flatMap(({ identity }) => identity?.cluster ?? []);
  return new Set([...answered, ...view.gossiped.flatMap(({ cluster }) => cluster ?? [])]);
}

/** N45: a node that returns to one cluster ignores all others. */
function clustersFor(
  { returnsTo }: BootstrapView,
  clusters: readonly ClusterId[],
): ReadonlySet<ClusterId> {
  return new Set(clusters.filter((cluster) => (returnsTo ?? cluster) === cluster));
}

/** Every peer that this node has asked. */
export function peersOf({
  absent,
  gossiped,
  listed,
}: Pick<BootstrapView, "absent" | "gossiped" | "listed">): readonly AskedPeer[] {
  return [...listed, ...gossiped, ...absent];
}

/**
 * N31: gossip only shows which addresses to ask. A member counts only if its own
 * answer confirms the cluster. If gossip shows the member alive, the answer must also
 * confirm the key that gossip shows.
 */
function decideDiscovered(
  cluster: ClusterId,
  { absent, gossiped, returnsTo, seedCluster }: BootstrapView,
): BootstrapStep {
  if (returnsTo === undefined) {
    if (seedCluster?.kind === "unknown") {
      return wait(`gossip shows cluster ${cluster}, but ${seedCluster.reason}`);
    }
    if (seedCluster?.kind === "shown" && seedCluster.cluster !== cluster) {
      return wait(
        `gossip shows cluster ${cluster}, but that of the seeds is ${seedCluster.cluster}`,
      );
    }
  }
  const isMember = ({ identity }: AskedPeer): boolean => identity?.cluster === cluster;
  const shown = gossiped.filter(({ identity, key }) => identity?.member.key === key);
  const members = [...shown, ...absent].filter(isMember);
  if (members.length === 0) {
    return wait(`gossip shows cluster ${cluster}, but no member has confirmed it`);
  }
  const addresses = members.map(({ address }) => address);
  return { kind: "join", cluster, addresses, isDiscovered: returnsTo === undefined };
}

/** Rules 3 and 4: `--bootstrap-expect` and `--bootstrap`. */
function decideCreation(view: BootstrapView): BootstrapStep {
  const { options, self } = view;
  const objection = objectionOfGossip(view);
  if (objection !== undefined) return wait(objection);
  const step: BootstrapStep =
    options.bootstrapExpect === undefined
      ? { kind: "ask", members: [self], automatic: true }
      : decideExpected(view, options.bootstrapExpect);
  const silence = step.kind === "ask" ? objectionOfPeers(view) : undefined;
  return silence === undefined ? step : wait(silence);
}

/**
 * Why `--bootstrap` and `--bootstrap-expect` must not create a cluster now, even if all members
 * have promised.
 */
export function objectionToCreation(view: BootstrapView): string | undefined {
  return objectionOfGossip(view) ?? objectionOfPeers(view);
}

/**
 * N30: returns an objection while gossip shows a cluster, or has not been watched for long enough.
 */
function objectionOfGossip({
  lookedMs,
  options,
  shownClusters,
}: BootstrapView): string | undefined {
  const [shown] = shownClusters;
  if (shown !== undefined) {
    return `gossip has shown cluster ${shown}, but no member answers, so this node creates no other cluster`;
  }
  if (lookedMs >= options.gossipLookMs) return undefined;
  return `this node looks for an existing cluster for ${options.gossipLookMs} ms before it creates one`;
}

/**
 * N43: returns an objection until a majority of the known peers have answered. A peer that is
 * paused, slow or cut off may belong to the cluster that this node was in before it lost its disk.
 */
export function objectionOfPeers(
  view: Pick<BootstrapView, "absent" | "gossiped" | "listed">,
): string | undefined {
  const peers = peersOf(view);
  const answered = new Set(peers.flatMap(({ identity }) => identity?.member.key ?? []));
  const silent = new Set(peers.flatMap(({ address, identity }) => (identity ? [] : [address])));
  for (const { identity } of peers) if (identity) silent.delete(identity.member.rpcAddress);
  const count = answered.size + silent.size;
  if (count === 0 || answered.size * 2 > count) return undefined;
  return (
    `before this node creates a cluster, most of the ${count} other nodes that it knows must confirm ` +
    `that they belong to none; no answer from ${[...silent].join(", ")}`
  );
}

function decideExpected(
  { gossiped, listed, self }: BootstrapView,
  expected: number,
): BootstrapStep {
  const found = new Map<MemberKey, Member>([[self.key, self]]);
  for (const { identity } of listed.filter(mayVote))
    if (identity) found.set(identity.member.key, identity.member);
  for (const { identity, key } of gossiped.filter(mayVote)) {
    if (identity?.member.key === key) found.set(key, identity.member);
  }
  const members = [...found.values()].sort((a, b) => a.label - b.label);
  const twice = members.find((member, place) => members[place + 1]?.label === member.label);
  if (twice !== undefined) return wait(`label ${twice.label} is used by two nodes`);
  const [lowest] = members;
  if (members.length < expected || lowest === undefined) {
    const labels = members.map(({ label }) => label).join(", ");
    return wait(`${members.length} of the ${expected} expected nodes have been found: ${labels}`);
  }
  if (lowest.key !== self.key) {
    return wait(
      `node ${lowest.label}, which has the lowest label, must create the cluster and invite this node`,
    );
  }
  return { kind: "ask", members: members.slice(0, expected), automatic: true };
}

/** Handles `--join` (rule 2) if no listed node belongs to a cluster. */
function decideListed({ listed, self }: BootstrapView): BootstrapStep {
  const missing = listed.filter(({ identity }) => identity === undefined);
  const others = new Map(
    listed
      .filter(mayVote)
      .flatMap(({ identity }) => (identity ? [[identity.member.key, identity.member]] : [])),
  );
  const members = [self, ...others.values()];
  const lowest = lowestAddress([
    self.rpcAddress,
    ...missing.map(({ address }) => address),
    ...[...others.values()].map(({ rpcAddress }) => rpcAddress),
  ]);
  const isMine = lowest === self.rpcAddress;
  if (missing.length > 0) {
    const names = missing.map(({ address }) => address).join(", ");
    const reason = `all listed nodes must answer before a cluster is created; no answer from ${names}`;
    return isMine ? { kind: "wait", reason, creates: listed.length + 1 } : wait(reason);
  }
  if (isMine) return { kind: "ask", members, automatic: false };
  return wait(
    `the node with the lowest address, ${lowest}, must create the cluster and invite this node`,
  );
}

function wait(reason: string): BootstrapStep {
  return { kind: "wait", reason };
}

/**
 * N4: picks the node that creates a cluster (docs/design/membership.md). All members must pick the same
 * node from the same list, so the choice depends only on how the addresses are written: host names
 * are not resolved. If the lowest address is written in two ways, the first one is returned.
 */
export function lowestAddress(addresses: readonly [string, ...string[]]): string {
  return addresses.reduce((lowest, address) =>
    compareAddresses(read(address), read(lowest)) < 0 ? address : lowest,
  );
}

/** Also accepts text that is not an address, because a misbehaving peer could send it. */
function read(text: string): Address {
  return parseAddress(text, 0) ?? { host: text, port: 0 };
}
