import type { Logger } from "@caucus/base";
import { type Chitchat, chitchatIdKey, type ReadonlyNodeState } from "@caucus/chitchat";
import type { SeedCluster } from "../api/gossip-service.ts";
import { advertisedSeeds, readSeedAdvertisement, SERVES_KEY } from "./advertisement.ts";
import { addressOf, presentLives } from "./present-lives.ts";
import { areLinked, clustersOf, decideSeedCluster, isMute, type SeedPeer } from "./seed-rules.ts";

/** Maximum number of foreign clusters about which a node warns, once for each. */
const WARNED_MAX = 16;
/** A seed that can't name its cluster gets this many rounds to show all that it sees. */
const MUTE_ROUNDS = 4;

/** Follows the cluster of this node's seeds, and tells it to nodes that have this one as a seed. */
export class SeedWatch {
  readonly #chitchat: Chitchat;
  readonly #logger: Logger;
  readonly #warned = new Set<string>();
  #hasWarnedOfSeveral = false;
  #muteRounds = 0;
  #used: string | undefined;
  #current: SeedCluster;

  constructor(chitchat: Chitchat, logger: Logger) {
    this.#chitchat = chitchat;
    this.#logger = logger;
    const { self } = this.#lives();
    const seeds = (self.seeds ?? []).map(() => undefined);
    this.#current = decideSeedCluster({ self, seeds, others: [] }, undefined);
  }

  /** Stays as it is once this node is a member of a cluster. */
  get current(): SeedCluster {
    return this.#current;
  }

  isLinkedTo(other: string): boolean {
    const { others, self } = this.#lives();
    return (
      this.#clustersAt([self.address]).has(other) ||
      (self.cluster !== undefined && areLinked([self, ...others], self.cluster, other))
    );
  }

  /** Call this after each round, with the nodes at the seeds. */
  look(nodes: readonly (ReadonlyNodeState | undefined)[]): void {
    const chitchat = this.#chitchat;
    const addresses = nodes.map((node) => node && addressOf(node));
    for (const [key, value] of Object.entries(advertisedSeeds(addresses))) this.#say(key, value);
    if (readSeedAdvertisement((key) => chitchat.get(key)).cluster !== undefined) return;
    const { isLive, others, self } = this.#lives();
    // A seed that has only just answered is not known to be live yet.
    const seeds = nodes.map(
      (node) =>
        node && peerOf(node, isLive(node) || (!node.hasLeft && chitchat.isUndecided(node.id))),
    );
    this.#muteRounds = seeds.some(isMute) ? this.#muteRounds + 1 : 0;
    const isEarly = this.#muteRounds <= MUTE_ROUNDS;
    const heard = seeds.map((seed) => (isEarly && isMute(seed) ? undefined : seed));
    const decided = decideSeedCluster({ self, seeds: heard, others }, this.#used);
    const cluster = decided.kind === "unknown" ? undefined : decided.cluster;
    const isLost = self.isMember && decided.kind === "unknown" && clustersOf(others).size === 1;
    this.#current = (isLost ? this.#formerCluster(self) : undefined) ?? decided;
    if (!self.isMember) {
      this.#say(SERVES_KEY, cluster);
      this.#logChange(cluster);
    }
    this.#used = cluster;
    this.#warnOfOthers(others);
  }

  /**
   * A member that has lost its disk returns even if its seeds are down or empty too. It recognizes its
   * cluster by a former member at its own address, and one at that of a seed.
   */
  #formerCluster({ address }: SeedPeer): SeedCluster | undefined {
    const ofSeeds = this.#clustersAt(
      this.#chitchat.seedAddresses().filter((one) => one !== address),
    );
    const cluster = [...this.#clustersAt([address])].find((one) => ofSeeds.has(one));
    return cluster === undefined ? undefined : { kind: "shown", cluster };
  }

  /** Of present and former nodes. */
  #clustersAt(addresses: readonly string[]): ReadonlySet<string> {
    const states = this.#chitchat.nodeStates().filter((one) => addresses.includes(addressOf(one)));
    return clustersOf(states.map((state) => peerOf(state, false)));
  }

  #lives(): {
    readonly self: SeedPeer;
    readonly others: readonly SeedPeer[];
    readonly isLive: (state: Pick<ReadonlyNodeState, "id">) => boolean;
  } {
    const chitchat = this.#chitchat;
    const live = new Set(chitchat.liveNodes().map(chitchatIdKey));
    const isLive = ({ id }: Pick<ReadonlyNodeState, "id">): boolean => live.has(chitchatIdKey(id));
    const self = peerOf(chitchat, true);
    const others = presentLives(chitchat.nodeStates(), (id) => isLive({ id }))
      .filter(({ id }) => chitchatIdKey(id) !== chitchatIdKey(chitchat.id))
      .map((state) => peerOf(state, isLive(state)));
    return { self, others, isLive };
  }

  #say(key: string, value: string | undefined): void {
    if (this.#chitchat.get(key) === value) return;
    try {
      if (value === undefined) this.#chitchat.delete(key);
      else this.#chitchat.set(key, value);
    } catch (thrown) {
      // The keys of users have taken all the room. The next round tries again.
      this.#logger.debug("a key of this node was not set", { key, error: String(thrown) });
    }
  }

  #logChange(cluster: string | undefined): void {
    const previous = this.#used;
    if (cluster === undefined || cluster === previous) return;
    if (previous === undefined) this.#logger.info("found the cluster", { cluster });
    else this.#logger.warn("requests go to another cluster from now on", { cluster, previous });
  }

  #warnOfOthers(others: readonly SeedPeer[]): void {
    const cluster = this.#used;
    if (cluster === undefined) {
      // A single one may yet turn out to be that of the seeds.
      const living = clustersOf(others.filter(({ isLive }) => isLive));
      if (living.size < 2 || this.#hasWarnedOfSeveral) return;
      this.#hasWarnedOfSeveral = true;
      const clusters = [...living].slice(0, WARNED_MAX).join();
      this.#logger.warn("gossip shows several clusters, and no seed has shown which is meant", {
        clusters,
      });
      return;
    }
    for (const { address: at, cluster: other, isLive } of others) {
      if (!isLive || other === undefined || other === cluster) continue;
      if (this.#warned.has(other) || this.#warned.size >= WARNED_MAX) continue;
      this.#warned.add(other);
      this.#logger.warn(
        "gossip shows another cluster, which this node does not use; to keep their gossip apart, give each its own --cluster-id",
        { cluster, other, at },
      );
    }
  }
}

function peerOf(state: Pick<ReadonlyNodeState, "get" | "id">, isLive: boolean): SeedPeer {
  return { address: addressOf(state), isLive, ...readSeedAdvertisement((key) => state.get(key)) };
}
