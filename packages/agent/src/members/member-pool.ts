import { Agent, type ClientRequest, type RequestOptions, request } from "node:http";
import { request as requestByTls, Agent as TlsAgent } from "node:https";
import { type Address, CaucusError, formatAddress, HostCache, type Logger } from "@caucus/base";
import type { GossipedNode, GossipService } from "@caucus/node";
import { CLUSTER_SERVER_NAME, type NodeSecurity } from "@caucus/security";
import { AGENT_PROOF_HEADER, agentProofOf } from "@caucus/security/internal";
import { type ClusterInSight, clusterInSight, membersOf } from "./cluster-in-sight.ts";
import { RelayLink } from "./relay-link.ts";

/** How often the pool looks into gossip. */
const LOOK_MS = 1_000;
/** For how long others are preferred to a member that has failed or is busy. */
const AVOIDED_MS = 10_000;
/** How many members are tried for one request. */
const TRIES_MAX = 3;
/** A connection that is idle for this long is closed. The member would keep it for longer. */
const IDLE_MS = 30_000;
/** The timeout for each address of a host name. Node's 250 ms give up on one that is far away. */
const ADDRESS_MS_MAX = 1_000;
/** The most idle connections that are kept to one member. */
const IDLE_MAX = 64;

export type MemberGossip = Pick<GossipService, "members" | "seedCluster">;
type Outcome = CaucusError["outcome"];

/** A member, with the connections to it. */
export interface PooledMember {
  readonly label: number;
  readonly address: Address;
  readonly cluster: string | undefined;
  /** The member's label and address, for messages. */
  readonly name: string;
  request(options: Pick<RequestOptions, "headers" | "method" | "path">): ClientRequest;
  /** The open requests and WebSockets of clients. They have no timeout, so the pool must cut them. */
  readonly forwarding: Set<ClientRequest>;
  readonly relay: RelayLink;
}

/** What has come of asking one member. */
export type Attempt<Value> =
  | { readonly kind: "answered"; readonly value: Value }
  | {
      readonly kind: "failed";
      readonly why: string;
      /** Whether no other member may be asked. */
      readonly isFinal?: boolean;
      /** The error for the caller if no other member answers. Default `no_member`, with `outcome`. */
      readonly error?: CaucusError;
      readonly outcome?: Outcome;
    };

interface Link extends Pick<PooledMember, "forwarding" | "relay"> {
  readonly connections: Agent;
  /** From 0 to 1; the lowest is preferred. It is random, so that agents spread over the members. */
  readonly rank: number;
  busyUntilMs: number;
  failedUntilMs: number;
  isLost?: boolean;
}

/** The members that a node without Raft works with, as gossip shows them. */
export class MemberPool {
  /** Called after each failure of a member, whoever has met it. */
  onFailure: ((member: PooledMember) => void) | undefined;
  readonly #gossip: MemberGossip;
  readonly #security: NodeSecurity | undefined;
  readonly #logger: Logger;
  readonly #links = new Map<string, Link>();
  readonly #hosts = new HostCache();
  readonly #timer: NodeJS.Timeout;
  #sight: ClusterInSight = clusterInSight([], undefined);
  /** The members that gossip has shown last. It forgets dead nodes after a while. */
  #known: readonly GossipedNode[] = [];
  /** V19: set while all members are dead in gossip, which may only have lost datagrams. */
  #lost: ClusterInSight | undefined;
  /** Holds until the next look, or until a member is avoided. */
  #ranked: readonly PooledMember[] | undefined;
  #isClosed = false;

  constructor(gossip: MemberGossip, security: NodeSecurity | undefined, logger: Logger) {
    this.#gossip = gossip;
    this.#security = security;
    this.#logger = logger;
    this.#timer = setInterval(() => this.#look(), LOOK_MS).unref();
    this.#look();
  }

  /** The cluster that requests go to, if there is one. */
  get cluster(): string | undefined {
    return (this.#lost ?? this.#sight).cluster;
  }

  /** What gossip shows, in words. */
  get summary(): string {
    return this.#sight.summary;
  }

  /** The members that may answer, the best first. `orLost` takes the dead ones if none is left. */
  members({ orLost = false }: { readonly orLost?: boolean } = {}): readonly PooledMember[] {
    if (orLost && this.#lost) return this.#rank(this.#lost);
    this.#ranked ??= this.#rank(this.#sight);
    return this.#ranked;
  }

  #rank({ cluster, members }: ClusterInSight): readonly PooledMember[] {
    const nowMs = performance.now();
    return members
      .map(({ address, isLive, label }) => {
        const { busyUntilMs, connections, failedUntilMs, forwarding, rank, relay } =
          this.#linkTo(address);
        const penalty = failedUntilMs > nowMs ? 4 : busyUntilMs > nowMs ? 2 : 0;
        const place = rank + (isLive ? 0 : 1) + penalty;
        const name = `node ${label} at ${formatAddress(address)}`;
        const request: PooledMember["request"] = (options) =>
          this.#request({ ...options, ...address, agent: connections });
        return { address, cluster, forwarding, label, name, relay, request, place };
      })
      .sort((a, b) => a.place - b.place);
  }

  /**
   * Asks one member after another until one answers, and avoids those that fail. An attempt that
   * throws ends this without blame for its member. `outcome` is that of a request that reached nobody.
   */
  async tryMembers<Value>(
    members: readonly PooledMember[],
    outcome: Outcome,
    attempt: (member: PooledMember, isLast: boolean) => Promise<Attempt<Value>>,
  ): Promise<Value> {
    const failures: string[] = [];
    let last: Extract<Attempt<Value>, { readonly kind: "failed" }> | undefined;
    const chosen = members.slice(0, TRIES_MAX);
    for (const member of chosen) {
      const tried = await attempt(member, member === chosen.at(-1));
      if (tried.kind === "answered") return tried.value;
      last = tried;
      failures.push(`${member.name}: ${tried.why}`);
      if (this.#isClosed) break;
      const link = this.#linkTo(member.address);
      const nowMs = performance.now();
      if (link.failedUntilMs <= nowMs) this.#logger.info(`no answer from ${failures.at(-1)}`);
      link.failedUntilMs = nowMs + AVOIDED_MS;
      this.#ranked = undefined;
      this.onFailure?.(member);
      if (tried.isFinal) break;
    }
    throw last?.error ?? this.noMember(failures, last?.outcome ?? outcome);
  }

  /** Prefers others to a busy member for a while. It still comes before those that have failed. */
  avoid({ address }: PooledMember): void {
    this.#linkTo(address).busyUntilMs = performance.now() + AVOIDED_MS;
    this.#ranked = undefined;
  }

  /** The error for a request that no member has answered. */
  noMember(failures: readonly string[], outcome: Outcome): CaucusError {
    const unseen =
      this.#security === undefined
        ? this.summary
        : "gossip shows none of the cluster of its seeds; check its seeds and its secret";
    const why = failures.length === 0 ? unseen : this.shown(failures.join("; "));
    const message = `no member of the cluster can be reached from this node, which is an agent: ${why}`;
    // Without seeds or a member in sight, waiting is in vain.
    const isAlone = this.#known.length === 0 && this.#gossip.seedCluster?.().kind === "open";
    const options = {
      outcome,
      retryAfterSeconds: isAlone ? undefined : 1,
      reason: "no_member",
    } as const;
    return new CaucusError("unavailable", message, options);
  }

  /** Without a member, nobody has checked the client, so a secured node tells it no addresses. */
  shown(why: string): string {
    return this.#security === undefined ? why : "see the log of this node";
  }

  /** Cuts all connections. */
  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#cut(new Set(), new Set());
  }

  /**
   * H130: any agent can claim in gossip to be a member, so only the certificate counts. This node shows
   * none itself. Node pools connections by `ca`, so none is reused after a secret was removed.
   */
  #request(options: RequestOptions): ClientRequest {
    if (this.#security === undefined) return request(options);
    const { hasCertificate, requiresCertificate, ring } = this.#security;
    // An agent that is open to a network must not lead its clients past a member's demand for certificates.
    const proof =
      requiresCertificate || !hasCertificate ? { [AGENT_PROOF_HEADER]: agentProofOf(ring[0]) } : {};
    return requestByTls({
      ...options,
      headers: Object.assign(proof, options.headers),
      ca: this.#security.authorities,
      servername: CLUSTER_SERVER_NAME,
      rejectUnauthorized: true,
    });
  }

  /**
   * H181: gossip may only have lost datagrams, as a busy machine does. So with no other member to turn
   * to, one that still answers on its relay does not count as dead.
   */
  #nodes(): readonly GossipedNode[] {
    const nodes = this.#gossip.members();
    if (nodes.some(({ cluster, state }) => cluster !== undefined && state === "live")) return nodes;
    return nodes.map((node) => {
      const isHeard = this.#links.get(node.apiAddress ?? "")?.relay.isHeard;
      return isHeard && node.state === "dead" ? { ...node, state: "unknown" } : node;
    });
  }

  #look(): void {
    const nodes = this.#nodes();
    const used = this.cluster;
    this.#ranked = undefined;
    this.#sight = clusterInSight(nodes, used, this.#gossip.seedCluster?.());
    const members = nodes.filter(({ cluster }) => cluster !== undefined);
    if (members.length > 0) this.#known = members;
    const isHeard = members.some(({ state }) => state === "live" || state === "unknown");
    const lost = isHeard ? [] : this.#known.filter(({ state }) => state === "dead");
    const cluster = used ?? this.#sight.cluster;
    const revived = lost.map((node): GossipedNode => ({ ...node, state: "unknown" }));
    const wasLost = this.#lost !== undefined;
    this.#lost = lost.length > 0 && cluster !== undefined ? membersOf(cluster, revived) : undefined;
    if (this.#lost && !wasLost)
      this.#logger.warn("gossip shows no live member, so requests for the cluster fail");
    else if (wasLost && isHeard) this.#logger.info("gossip shows a member again");
    // A member that has left still completes its answers. One that is dead may have lost its network
    // or its power, and nothing would ever end its connections. Watches and WebSockets must not outlast
    // the change to another cluster.
    const kept = this.cluster === used ? nodes.filter(({ state }) => state !== "dead") : [];
    this.#cut(addressesOf(kept), addressesOf(lost));
  }

  /** Cuts the connections to members that are not `present`, except the agent's calls to `lost` ones. */
  #cut(present: ReadonlySet<unknown>, lost: ReadonlySet<unknown>): void {
    for (const [address, link] of this.#links) {
      const { connections, forwarding, isLost } = link;
      link.isLost = lost.has(address);
      if (present.has(address) || (isLost && link.isLost)) continue;
      for (const { socket } of forwarding) socket?.destroy();
      for (const idle of Object.values(connections.freeSockets).flat()) idle?.destroy();
      if (link.isLost) continue;
      connections.destroy();
      this.#links.delete(address);
    }
  }

  #linkTo(address: Address): Link {
    const text = formatAddress(address);
    const known = this.#links.get(text);
    if (known !== undefined) return known;
    const pooling = {
      keepAlive: true,
      maxFreeSockets: IDLE_MAX,
      timeout: IDLE_MS,
      lookup: this.#hosts.lookup,
      autoSelectFamilyAttemptTimeout: ADDRESS_MS_MAX,
    };
    const connections = this.#security === undefined ? new Agent(pooling) : new TlsAgent(pooling);
    const forwarding = new Set<ClientRequest>();
    const relay = new RelayLink(this.#security, forwarding);
    const link = {
      connections,
      forwarding,
      relay,
      rank: Math.random(),
      busyUntilMs: 0,
      failedUntilMs: 0,
    };
    this.#links.set(text, link);
    return link;
  }
}

function addressesOf(nodes: readonly GossipedNode[]): ReadonlySet<string | undefined> {
  return new Set(nodes.map(({ apiAddress }) => apiAddress));
}
