/**
 * Collects what a node without a cluster needs to know about other nodes, from gossip and by
 * asking them.
 * `bootstrap-rules.ts` decides what follows from that, and `Bootstrap` carries it out.
 */
import { type ClusterId, MEMBERS_MAX } from "@caucus/raft";
import type { GossipedNode, GossipService, SeedCluster } from "../../api/gossip-service.ts";
import type { NodeContext } from "../../runtime/node-context.ts";
import {
  type AskedPeer,
  type BootstrapOptions,
  type BootstrapView,
  type GossipedPeer,
  mayCreateCluster,
} from "./bootstrap-rules.ts";
import type { BootstrapPromises } from "./promises.ts";

const CALL_TIMEOUT_MS = 1_000;

export interface BootstrapObserverParts extends Pick<NodeContext, "calls" | "clock" | "self"> {
  readonly options: BootstrapOptions;
  /** Undefined when this node does not gossip. */
  readonly gossip: () => Pick<GossipService, "members" | "seedCluster" | "seeds"> | undefined;
  readonly promises: Pick<BootstrapPromises, "memory">;
}

export class BootstrapObserver {
  readonly #parts: BootstrapObserverParts;
  /** Since when this node has watched gossip. */
  #sinceMs: number;
  /** The clusters that this node saw at the same time, when it last saw more than one. */
  #rivals: ReadonlySet<ClusterId> = new Set();

  constructor(parts: BootstrapObserverParts) {
    this.#parts = parts;
    this.#sinceMs = parts.clock.monotonicMs();
  }

  /**
   * Starts watching gossip from the beginning. Until that has lasted long enough, the clusters in
   * `rivals` count as shown by gossip.
   */
  watchAgain(rivals: ReadonlySet<ClusterId> = new Set()): void {
    this.#sinceMs = this.#parts.clock.monotonicMs();
    this.#rivals = rivals;
  }

  /**
   * What this node sees in gossip and hears from its peers. `mayCreate`: this node may create a
   * cluster, so it also asks nodes that belong to none.
   */
  async observe(
    mayCreate: boolean = mayCreateCluster(this.#parts.options),
  ): Promise<BootstrapView> {
    const { promises, options, self } = this.#parts;
    const { others, ...shown } = this.#shown();
    const [listed, gossiped, absent] = await Promise.all([
      this.identify(options.join),
      this.#askGossiped(others, mayCreate),
      this.identify(this.#absentees(others, mayCreate)),
    ]);
    const isOther = ({ identity }: AskedPeer): boolean => identity?.member.key !== self.key;
    return {
      self,
      options,
      listed: listed.filter(isOther),
      gossiped,
      absent: absent.filter(isOther),
      returnsTo: promises.memory.returnsTo,
      seedCluster: this.#seedCluster([...gossiped, ...absent]),
      ...shown,
    };
  }

  /** A seed that gossip does not reach may have named its cluster over gRPC. */
  #seedCluster(asked: readonly AskedPeer[]): SeedCluster | undefined {
    const gossip = this.#parts.gossip();
    const shown = gossip?.seedCluster();
    if (shown?.kind !== "unknown") return shown;
    const seeds = asked.filter(({ address }) => gossip?.seeds().includes(address));
    const [cluster] = seeds.flatMap(({ identity }) => identity?.cluster ?? []);
    return cluster === undefined ? shown : { kind: "shown", cluster };
  }

  /** Asks whoever is at these addresses for its identity. Never rejects. */
  identify(addresses: readonly string[]): Promise<AskedPeer[]> {
    const { calls } = this.#parts;
    return Promise.all(
      addresses.map(async (address) => ({
        address,
        identity: await calls.identify(address, CALL_TIMEOUT_MS).catch(() => undefined),
      })),
    );
  }

  /** What gossip shows, without calls to other nodes. */
  #shown(): Pick<BootstrapView, "shownClusters" | "lookedMs"> & {
    readonly others: readonly GossipedNode[];
  } {
    const { clock, gossip, options } = this.#parts;
    const members = gossip()?.members();
    const others = (members ?? []).filter((member) => !member.isSelf);
    const lookedMs =
      members === undefined ? Number.POSITIVE_INFINITY : clock.monotonicMs() - this.#sinceMs;
    const rivals = lookedMs < options.gossipLookMs ? this.#rivals : [];
    const shown = others.flatMap(({ cluster }) => cluster ?? []);
    const shownClusters = [...new Set([...shown, ...rivals])];
    return { others, shownClusters, lookedMs };
  }

  /**
   * Asks labelled nodes that gossip shows alive for their identities. If this node can't create a
   * cluster, asks only those that name a cluster.
   */
  async #askGossiped(
    others: readonly GossipedNode[],
    mayCreate: boolean,
  ): Promise<readonly GossipedPeer[]> {
    const shown = others.flatMap(({ cluster, key, label, isLive, rpcAddress }) =>
      isLive &&
      key !== undefined &&
      label !== undefined &&
      rpcAddress !== undefined &&
      (mayCreate || cluster !== undefined)
        ? [{ address: rpcAddress, key, cluster }]
        : [],
    );
    const asked = shown.slice(0, MEMBERS_MAX);
    const peers = await this.identify(asked.map(({ address }) => address));
    return asked.map((node, place) => ({ ...node, identity: peers[place]?.identity }));
  }

  /**
   * Addresses of peers that may be running although gossip does not show them alive. Gossip and
   * gRPC share one port number by default, so a seed's gossip address usually serves gRPC too.
   */
  #absentees(others: readonly GossipedNode[], mayCreate: boolean): readonly string[] {
    const { gossip, promises, self } = this.#parts;
    const { peers, returnsTo } = promises.memory;
    if (!mayCreate && returnsTo === undefined) return [];
    const known = new Set([...(gossip()?.seeds() ?? []), ...peers]);
    for (const { id, isLive, rpcAddress } of others) {
      if (isLive || rpcAddress !== undefined) known.delete(id.gossip_advertise_addr);
      if (rpcAddress === undefined) continue;
      if (isLive) known.delete(rpcAddress);
      else known.add(rpcAddress);
    }
    known.delete(self.rpcAddress);
    const own = gossip()
      ?.members()
      .find((member) => member.isSelf);
    if (own !== undefined) known.delete(own.id.gossip_advertise_addr);
    return [...known].slice(0, MEMBERS_MAX);
  }
}
