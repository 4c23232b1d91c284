import { type Address, formatAddress, type Logger, parseAddress } from "@caucus/base";
import type { MemberInSight } from "./cluster-in-sight.ts";
import type { MemberLink, MemberLinks, MemberSource, Sighting } from "./member-source.ts";

/** An agent tries its favourite member again after between one and three times this long. */
const RETURN_MS = 30_000;
/** A relay that has had no call for this long is closed. */
const UNUSED_MS = 20_000;
/** A seed may lead to another cluster once the known one has not answered for this long. */
const GONE_MS = 10_000;
const MEMBERS_MAX = 64;
const NEVER: number = Number.NEGATIVE_INFINITY;
/** The errors of an address that is not silent. */
const TURNED_AWAY = /^(ECONNREFUSED|ECONNRESET|EPIPE)$/;

interface Listed extends Omit<MemberInSight, "isLive"> {
  /** Set for a seed that is not listed, and for an address that several members advertise. */
  readonly isBalancer: boolean;
}

/**
 * V22: the members of an agent that doesn't gossip. It knows only its seeds until a page of the feed lists
 * them. A member counts as live while its relay is open, so the agent stays with one until that fails.
 */
export class ListedMembers implements MemberSource {
  readonly advice = "none of its seeds has served it yet; see its log";
  readonly isAlone = false;
  readonly #seeds: readonly string[];
  readonly #logger: Logger;
  #cluster: string | undefined;
  #listing = "";
  /** By address. */
  #members: ReadonlyMap<string, Listed>;
  #sighting: Sighting | undefined;
  /** The addresses whose relays were open for that sighting. */
  #open = "";
  #heardMs: number = Number.NEGATIVE_INFINITY;
  #returnMs = 0;

  /** `seeds` are HTTP addresses. */
  constructor(seeds: readonly string[], logger: Logger) {
    this.#seeds = seeds.flatMap((seed) => parseAddress(seed) ?? []).map(formatAddress);
    this.#logger = logger;
    this.#members = this.#withSeeds([]);
  }

  /** Whether the node at this address decides which cluster is meant. */
  mayNameCluster(address: Address): boolean {
    return (
      performance.now() - this.#heardMs >= GONE_MS && this.#seeds.includes(formatAddress(address))
    );
  }

  /** Call this for each answer, even a refusal. */
  heard(cluster: unknown): void {
    if (cluster !== undefined && cluster === this.#cluster) this.#heardMs = performance.now();
  }

  /** `listing` is like `1=10.0.0.1:10001,2=…`. Returns whether it is news. */
  learn(cluster: string, listing: string): boolean {
    const previous = this.#cluster;
    if (cluster === previous && listing === this.#listing) return false;
    if (previous === undefined) this.#logger.info("found the cluster", { cluster });
    else if (cluster !== previous)
      this.#logger.warn("requests go to another cluster from now on", { cluster, previous });
    [this.#cluster, this.#listing, this.#sighting] = [cluster, listing, undefined];
    this.#members = this.#withSeeds(listing.split(",", MEMBERS_MAX).map((pair) => pair.split("=")));
    this.heard(cluster);
    return true;
  }

  /**
   * V26: the addresses that calls should not wait for. A member's own address may be behind a firewall or a
   * NAT, and a call would lose seconds at each. So once one of them has not connected, and until one does,
   * the agent relies only on open relays, and on the seeds that have answered before.
   */
  doubted(known: MemberLinks["known"]): ReadonlySet<string> {
    const [doubted, latest] = [new Set<string>(), { openedMs: NEVER, missedMs: NEVER }];
    for (const address of this.#members.keys()) {
      const { isHeard, missedMs = NEVER, openedMs = NEVER } = known.get(address)?.relay ?? {};
      if (this.#seeds.includes(address) && openedMs > NEVER) continue;
      latest.openedMs = Math.max(latest.openedMs, openedMs);
      latest.missedMs = Math.max(latest.missedMs, missedMs);
      if (isHeard !== true) doubted.add(address);
    }
    return latest.missedMs > latest.openedMs ? doubted : new Set();
  }

  look(links: MemberLinks): Sighting {
    let heard = "";
    for (const [address, link] of links.known)
      if (link.forwarding.size > 0 && tend(link)) heard += ` ${address} `;
    if (this.#cluster !== undefined && performance.now() >= this.#returnMs)
      this.#tryFavourite(links);
    if (this.#sighting !== undefined && heard === this.#open) return this.#sighting;
    this.#open = heard;
    for (const { address, isBalancer } of this.#members.values())
      links.to(address).relay.isBalancer = isBalancer;
    const isLive = (address: string): boolean => heard.includes(` ${address} `);
    const addresses = [...this.#members.keys()];
    const members = [...this.#members].map(([address, each]) => ({
      ...each,
      isLive: isLive(address),
    }));
    const [cluster, used] = [this.#cluster, addresses.find(isLive)];
    const summary =
      cluster === undefined
        ? this.advice
        : `it is connected to ${used === undefined ? "no member" : used} of cluster ${cluster}`;
    const all = { cluster, members, summary, isOutOfReach: used === undefined };
    const present = new Set(addresses);
    this.#sighting =
      cluster === undefined
        ? { sight: { ...all, members: [] }, lost: all, present }
        : { sight: all, lost: undefined, present };
    return this.#sighting;
  }

  /** No call waits for this. Once the relay is open, the pool prefers that member. */
  #tryFavourite(links: MemberLinks): void {
    this.#returnMs = performance.now() + RETURN_MS * (1 + 2 * Math.random());
    const listed = [...this.#members.values()].filter(({ isSeed }) => !isSeed);
    const [best] = listed.map(({ address }) => links.to(address)).sort((a, b) => a.rank - b.rank);
    void best?.relay.get(best.request);
  }

  #withSeeds(pairs: readonly (readonly string[])[]): ReadonlyMap<string, Listed> {
    const members = new Map<string, Listed>();
    for (const [label, text = ""] of [...this.#seeds.map((seed) => ["", seed]), ...pairs]) {
      const address = parseAddress(text);
      if (address === undefined) continue;
      const isBalancer = !label || members.get(formatAddress(address))?.isSeed === false;
      members.set(formatAddress(address), {
        label: Number(label),
        address,
        isSeed: !label,
        isBalancer,
      });
    }
    return members;
  }
}

/**
 * Without gossip, only the relay shows that a member has died. So every member with open requests gets
 * one, and loses them when it is silent. Returns whether the member is heard.
 */
function tend({ forwarding, relay, request }: MemberLink): boolean {
  if (relay.isHeard) {
    if (forwarding.size === 1) relay.closeIfUnusedFor(UNUSED_MS);
    return true;
  }
  const cut = (): void => {
    for (const { socket } of forwarding) socket?.destroy();
  };
  if (relay.isSilent) cut();
  else {
    // A member that refuses connections is stopping, and ends its answers itself. A load balancer
    // accepts such a connection, and then closes it.
    void Promise.resolve(relay.get(request)).then((found) => {
      if (found instanceof Error && !TURNED_AWAY.test(Object(found).code)) cut();
    });
  }
  return false;
}
