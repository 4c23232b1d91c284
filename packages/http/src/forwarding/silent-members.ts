import type { GossipedNode, GossipService } from "@caucus/node";

type Gossip = Pick<GossipService, "members" | "seedCluster">;
type SeedCluster = ReturnType<NonNullable<Gossip["seedCluster"]>>;

/**
 * Gossip as the registry of an agent takes it. V19: when all members are dead there, only datagrams may
 * be lost, so those that were known last are still worth a call.
 */
export class SilentMembers implements Gossip {
  readonly #gossip: Gossip;
  #known: readonly GossipedNode[] = [];
  #seedCluster: SeedCluster | undefined;
  #areAllSilent = false;

  constructor(gossip: Gossip) {
    this.#gossip = gossip;
  }

  /** As of the last call of `members`. */
  get areAllSilent(): boolean {
    return this.#areAllSilent;
  }

  members(): readonly GossipedNode[] {
    const nodes = this.#gossip.members();
    const members = nodes.filter(({ cluster }) => cluster !== undefined);
    // Gossip forgets dead nodes after a while.
    if (members.length > 0) this.#known = members;
    const dead = this.#known.filter(({ state }) => state === "dead");
    this.#areAllSilent =
      dead.length > 0 && !members.some(({ state }) => state === "live" || state === "unknown");
    return this.#areAllSilent ? dead.map((node) => ({ ...node, state: "unknown" })) : nodes;
  }

  seedCluster(): SeedCluster {
    if (!this.#areAllSilent) this.#seedCluster = this.#gossip.seedCluster?.();
    return this.#seedCluster ?? { kind: "open", cluster: undefined };
  }
}
