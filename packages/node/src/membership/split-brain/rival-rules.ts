/**
 * Decides which of two clusters in sight should not exist (docs/design/membership.md). Pure.
 *
 * N44: a founder that finds its own address or label under another key in another cluster was a
 * member there before it lost its disk. A key dies with its data, so the other cluster is older.
 * Only a founder can conclude this: a node that has returned to the older cluster also finds its
 * former key in the younger one.
 */
import type { Configuration, Member } from "@caucus/raft";
import type { Identity } from "@caucus/rpc";

export interface RivalView {
  readonly self: Member;
  /** The configuration of this node's cluster. */
  readonly configuration: Configuration;
  /** Whether this node founded its cluster. */
  readonly isFounder: boolean;
  /** Whether the other cluster is in sight because somebody named it, and not by chance. */
  readonly isLinked: boolean;
}

export type RivalDecision =
  /** Nothing connects the two clusters. */
  | { readonly kind: "stranger" }
  | { readonly kind: "yields" }
  /** Yield, unless this member of the other cluster answers at its own address. */
  | { readonly kind: "ask-holder"; readonly holder: Member };

/** `other` is the answer of a member of another cluster. */
export function decideRival(view: RivalView, other: Identity): RivalDecision {
  const { configuration, isFounder, isLinked, self } = view;
  if (!isFounder || other.yieldsTo !== undefined) return { kind: "stranger" };
  const holders = other.members.filter(({ key }) => key !== self.key);
  if (holders.some(({ rpcAddress }) => rpcAddress === self.rpcAddress)) return { kind: "yields" };
  const holder = holders.find(({ label }) => label === self.label);
  // Clusters that were founded independently may use the same labels. Once this cluster has more
  // than one voter, or if their gossip has merely met, only a shared address is proof enough to stop it.
  if (holder === undefined || configuration.voters.length > 1 || !isLinked)
    return { kind: "stranger" };
  return { kind: "ask-holder", holder };
}

/**
 * N145: if one of two clusters was restored from the other, shared addresses and labels prove no lost
 * disk, and neither yields. Returns what to tell the operator, or undefined if they are not so related.
 */
export function describeRestore(
  own: Pick<Identity, "cluster" | "origins">,
  { cluster, member, origins }: Identity,
): string | undefined {
  const node = `node ${member.label} at ${member.rpcAddress}`;
  if (own.origins.some((origin) => origin === cluster)) {
    return `${node} still belongs to cluster ${cluster}, from which this one was restored. The two stay apart: stop that node, or let it join with an empty data directory`;
  }
  if (origins.every((origin) => origin !== own.cluster)) return undefined;
  return `${node} belongs to cluster ${cluster}, which was restored from this one. The two stay apart: if that one replaces this one, stop this node, or let it join with an empty data directory`;
}
