/** How a pool learns which members there are: from gossip, or from the members themselves. */
import type { ClientRequest, RequestOptions } from "node:http";
import type { Address } from "@caucus/base";
import type { ClusterInSight } from "./cluster-in-sight.ts";
import type { RelayLink } from "./relay-link.ts";

/** What a pool has for one address. */
export interface MemberLink {
  readonly request: (options: Pick<RequestOptions, "headers" | "method" | "path">) => ClientRequest;
  /** The open requests and WebSockets of clients. They have no timeout, so the pool must cut them. */
  readonly forwarding: Set<ClientRequest>;
  readonly relay: RelayLink;
  /** From 0 to 1; the lowest is preferred. It is random, so that agents spread over the members. */
  readonly rank: number;
  /** When the member has last taken a renewal of this agent's presence. */
  renewedMs: number;
}

/** A member, with the connections to it. */
export interface PooledMember extends Pick<MemberLink, "forwarding" | "relay" | "request"> {
  readonly label: number;
  readonly address: Address;
  readonly cluster: string | undefined;
  /** The member's label and address, for messages. */
  readonly name: string;
  /** Whether it is avoided, because a call has failed there lately. */
  readonly hasFailed: boolean;
  /** V26: whether its address may be out of this agent's reach. Such members come last. */
  readonly isDoubted: boolean;
}

export interface MemberLinks {
  readonly known: ReadonlyMap<string, MemberLink>;
  to(address: Address): MemberLink;
}

export interface Sighting {
  readonly sight: ClusterInSight;
  /** V19: set while no member is in sight. The agent's own calls then go to these. */
  readonly lost: ClusterInSight | undefined;
  /** The addresses at which the requests of clients may go on. */
  readonly present: ReadonlySet<string | undefined>;
}

export interface MemberSource {
  /** Called once a second. `used` is the cluster of the last look. */
  look(links: MemberLinks, used: string | undefined): Sighting;
  /** Whether waiting for a member is in vain. */
  readonly isAlone: boolean;
  /** Why no member is in sight, in words that a stranger may read. */
  readonly advice: string;
}
