import type { Logger } from "@caucus/base";
import type { GossipedNode, GossipService } from "@caucus/node";
import { clusterInSight, membersOf } from "./cluster-in-sight.ts";
import type { MemberLinks, MemberSource, Sighting } from "./member-source.ts";

/** For this long, the answer to a renewal shows that a member can be reached. */
export const ANSWERED_MS = 3_000;

export type MemberGossip = Pick<GossipService, "members" | "seedCluster"> &
  Partial<Pick<GossipService, "meetsOtherClusterId">>;

const OTHER_ID = "it meets nodes with another --cluster-id, so give it that of the members";

/** The members as gossip shows them. */
export class GossipedMembers implements MemberSource {
  readonly #gossip: MemberGossip;
  readonly #logger: Logger;
  /** The members that gossip has shown last. It forgets dead nodes after a while. */
  #known: readonly GossipedNode[] = [];
  /** Since when gossip has shown no live member. */
  #unseenMs: number | undefined;
  #isLost = false;
  /** Lasts until gossip shows a live member, even if one answers before. */
  #hasWarned = false;

  constructor(gossip: MemberGossip, logger: Logger) {
    this.#gossip = gossip;
    this.#logger = logger;
  }

  get advice(): string {
    const cause = this.#hasOtherId()
      ? OTHER_ID
      : "check its seeds, its secret and its --cluster-id";
    return `gossip shows none of the cluster of its seeds; ${cause}`;
  }

  get isAlone(): boolean {
    return this.#known.length === 0 && this.#gossip.seedCluster().kind === "open";
  }

  look(links: MemberLinks, used: string | undefined): Sighting {
    const nodes = this.#nodes(links);
    const shown = clusterInSight(nodes, used, this.#gossip.seedCluster());
    const sight = this.#hasOtherId()
      ? { ...shown, summary: `${shown.summary}; ${OTHER_ID}` }
      : shown;
    const isHeard = nodes.some(
      ({ cluster, state }) => cluster && (state === "live" || state === "unknown"),
    );
    const cluster = used ?? sight.cluster;
    const revived = (isHeard ? [] : this.#known).map(
      (node): GossipedNode => ({ ...node, isLive: false, state: "unknown" }),
    );
    const lost =
      revived.length > 0 && cluster !== undefined ? membersOf(cluster, revived) : undefined;
    if (lost && !this.#isLost)
      this.#logger.warn("gossip shows no live member, so requests for the cluster fail");
    else if (this.#hasWarned && this.#unseenMs === undefined)
      this.#logger.info("gossip shows a member again");
    else if (this.#isLost && isHeard) this.#logger.info("a member may answer again");
    this.#isLost = lost !== undefined;
    this.#hasWarned = this.#isLost || (this.#hasWarned && this.#unseenMs !== undefined);
    // A member that has left still completes its answers. One that is dead may have lost its network
    // or its power, and nothing would ever end its connections.
    const present = nodes
      .filter(({ state }) => state !== "dead")
      .map(({ apiAddress }) => apiAddress);
    return { sight, lost, present: new Set(present) };
  }

  /** A node that has seen members has their id, whomever else it meets. */
  #hasOtherId(): boolean {
    return this.#known.length === 0 && this.#gossip.meetsOtherClusterId?.() === true;
  }

  /**
   * H181, V19: gossip may only have lost datagrams, or have no space for the new start of a member. So with
   * no other member to turn to, one that still answers on its relay, or takes renewals, is not gone.
   */
  #nodes({ known }: MemberLinks): readonly GossipedNode[] {
    // H253: a removed member lives, but its data no longer changes.
    const nodes = this.#gossip.members().filter(({ isRemoved }) => !isRemoved);
    const nowMs = performance.now();
    const members = nodes.filter(({ cluster }) => cluster !== undefined);
    if (members.length > 0) this.#known = members;
    this.#unseenMs = members.some(({ state }) => state === "live")
      ? undefined
      : (this.#unseenMs ?? nowMs);
    if (this.#unseenMs === undefined) return nodes;
    const sinceMs = Math.max(this.#unseenMs, nowMs - ANSWERED_MS);
    const answering = this.#known.filter(({ apiAddress = "", state }) => {
      const link = known.get(apiAddress);
      return link && (link.renewedMs > sinceMs || (state === "dead" && link.relay.isHeard));
    });
    return [
      ...answering.map((node): GossipedNode => ({ ...node, isLive: false, state: "unknown" })),
      ...nodes.filter((node) => !answering.includes(node)),
    ];
  }
}
