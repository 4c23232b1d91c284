import { Agent, type ClientRequest, type RequestOptions, request } from "node:http";
import { request as requestByTls, Agent as TlsAgent } from "node:https";
import type { Socket } from "node:net";
import { type Address, formatAddress, HostCache } from "@caucus/base";
import type { GossipService } from "@caucus/node";
import { CLUSTER_SERVER_NAME, type NodeSecurity } from "@caucus/security";
import { type ClusterInSight, clusterInSight } from "./cluster-in-sight.ts";

/** How often this looks into gossip, in ms. */
const LOOK_MS = 1_000;

/** For how long others are preferred to a member that has failed, in ms. */
const AVOIDED_MS = 10_000;

/** A connection that is idle for this long is closed, in ms. The member would keep it for longer. */
const IDLE_MS = 30_000;

/** For each of the addresses of a name, in ms. Node's 250 give up on one that is far away. */
const ADDRESS_MS_MAX = 1_000;

/** The most idle connections that are kept to one member. */
const IDLE_MAX = 64;

/** A member, with the connections to it. */
export interface PooledMember {
  readonly label: number;
  readonly address: Address;
  request(options: Pick<RequestOptions, "headers" | "method" | "path">): ClientRequest;
  /** The connections that have become WebSockets, which the HTTP agent no longer knows. */
  readonly webSockets: Set<Socket>;
}

interface Link extends Pick<PooledMember, "webSockets"> {
  readonly connections: Agent;
  /**
   * From 0 to 1. Requests go to the member with the lowest. It is random, so that many nodes spread
   * over the members.
   */
  readonly rank: number;
  avoidedUntilMs: number;
}

/** The members to which a node without Raft passes requests on, as gossip shows them. */
export class MemberPool {
  readonly #gossip: Pick<GossipService, "members" | "seedCluster">;
  readonly #security: NodeSecurity | undefined;
  readonly #links = new Map<string, Link>();
  readonly #hosts = new HostCache();
  readonly #timer: NodeJS.Timeout;
  #sight: ClusterInSight = clusterInSight([], undefined);

  constructor(
    gossip: Pick<GossipService, "members" | "seedCluster">,
    security: NodeSecurity | undefined,
  ) {
    this.#security = security;
    this.#gossip = gossip;
    this.#timer = setInterval(() => this.#look(), LOOK_MS).unref();
    this.#look();
  }

  /** The cluster that requests are passed on to, if there is one. */
  get cluster(): string | undefined {
    return this.#sight.cluster;
  }

  /** What gossip shows, in words. */
  get summary(): string {
    return this.#sight.summary;
  }

  /** All that may answer, the best one first. */
  members(): readonly PooledMember[] {
    const nowMs = performance.now();
    return this.#sight.members
      .map(({ address, isLive, label }) => {
        const { avoidedUntilMs, connections, rank, webSockets } = this.#linkTo(address);
        const place = rank + (isLive ? 0 : 1) + (avoidedUntilMs > nowMs ? 2 : 0);
        const request: PooledMember["request"] = (options) =>
          this.#request({ ...options, ...address, agent: connections });
        return { address, label, request, webSockets, place };
      })
      .sort((a, b) => a.place - b.place);
  }

  /** Prefers other members for a while, because this one has failed. Returns whether that is news. */
  avoid({ address }: PooledMember): boolean {
    const link = this.#linkTo(address);
    const isNews = link.avoidedUntilMs <= performance.now();
    link.avoidedUntilMs = performance.now() + AVOIDED_MS;
    return isNews;
  }

  /** Cuts all connections. */
  close(): void {
    clearInterval(this.#timer);
    for (const link of this.#links.values()) cut(link);
  }

  /**
   * H130: any agent can claim in gossip to be a member, so only the certificate counts. This node shows
   * none itself. Node pools connections by `ca`, so none is reused after a secret was removed.
   */
  #request(options: RequestOptions): ClientRequest {
    if (this.#security === undefined) return request(options);
    return requestByTls({
      ...options,
      ca: this.#security.authorities,
      servername: CLUSTER_SERVER_NAME,
      rejectUnauthorized: true,
    });
  }

  #look(): void {
    const nodes = this.#gossip.members();
    const used = this.#sight.cluster;
    this.#sight = clusterInSight(nodes, used, this.#gossip.seedCluster?.());
    // A member that has left still completes its answers. One that is dead may have lost its network
    // or its power, and nothing would ever end its connections. Watches and WebSockets must not outlast
    // the change to another cluster.
    const kept = this.#sight.cluster === used ? nodes : [];
    const present = new Set(kept.flatMap((node) => (node.state === "dead" ? [] : node.apiAddress)));
    for (const [address, link] of this.#links) {
      if (present.has(address)) continue;
      cut(link);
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
    const webSockets = new Set<Socket>();
    const link = { connections, webSockets, rank: Math.random(), avoidedUntilMs: 0 };
    this.#links.set(text, link);
    return link;
  }
}

function cut({ connections, webSockets }: Link): void {
  connections.destroy();
  for (const socket of webSockets) socket.destroy();
}
