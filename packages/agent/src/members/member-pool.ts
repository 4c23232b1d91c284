import { Agent, type ClientRequest, type RequestOptions, request } from "node:http";
import { request as requestByTls, Agent as TlsAgent } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { createSecureContext, type SecureContext } from "node:tls";
import {
  type Address,
  CaucusError,
  everySecond,
  formatAddress,
  HostCache,
  type Logger,
} from "@caucus/base";
import {
  AGENT_PROOF_HEADER,
  agentProofOf,
  CLUSTER_SERVER_NAME,
  type NodeSecurity,
} from "@caucus/security";
import { type ClusterInSight, clusterInSight } from "./cluster-in-sight.ts";
import { ListedMembers } from "./listed-members.ts";
import type { MemberLink, MemberSource, PooledMember, Sighting } from "./member-source.ts";
import { AVOIDED_MS, Recovery } from "./recovery.ts";
import { RelayLink } from "./relay-link.ts";
import { STEP_MS } from "./when-connected.ts";

/** What trouble adds to a member's place. Without any, a place is below 2. */
const PENALTIES = { troubled: 2, unready: 4, failed: 6 } as const;
/** How many members are tried for one request. */
const TRIES_MAX = 3;
/**
 * H264: behind a crowd, a member takes seconds for each step, and giving up would only fail the client.
 * So the last choice gets a long timeout, and those that were busy share what is left of the deadline.
 */
const BUSY = { timeoutMsMax: 15_000, deadlineMs: 30_000, pauseMs: 500 } as const;
/**
 * An agent asks a load balancer for another member at most so often. Once its renewals have failed for
 * `outageMs`, probably no member has a leader, and the connections of a fleet would only burden them.
 */
const RECONNECT = { pauseMs: 3_000, outageMs: 20_000, outagePauseMs: 10_000 } as const;
/** An agent without gossip renews every five seconds. After this long, a renewal has failed or hangs. */
const RENEWAL_LATE_MS = 7_000;
/** A connection that is idle for this long is closed. The member would keep it for longer. */
const IDLE_MS = 30_000;
/** The timeout for each address of a host name. Node's 250 ms give up on one that is far away. */
const ADDRESS_MS_MAX = 1_000;
/** The most idle connections that are kept to one member. */
const IDLE_MAX = 64;

type Outcome = CaucusError["outcome"];

/** What has come of asking one member. */
export type Attempt<Value> =
  | { readonly kind: "answered"; readonly value: Value }
  | {
      readonly kind: "failed";
      readonly why: string;
      /** Whether no other member may be asked. */
      readonly isFinal?: boolean;
      /** Whether this member may be asked again: it was slow or overloaded, and has changed nothing. */
      readonly isBusy?: boolean;
      /** Gives the member's own refusal, which names the cause, if no other member answers. */
      readonly refusal?: () => Value;
      /** The error for the caller if no other member answers. Default `no_member`, with `outcome`. */
      readonly error?: CaucusError;
      readonly outcome?: Outcome;
    };

type Failure<Value = unknown> = Extract<Attempt<Value>, { readonly kind: "failed" }>;

interface Link extends MemberLink {
  readonly connections: Agent;
  readonly recovery: Recovery;
  failedUntilMs: number;
  reconnectedMs: number;
  isLost?: boolean;
}

interface RankedMember extends PooledMember {
  /** The lowest is preferred. */
  readonly place: number;
  /** The part of `place` that is due to trouble. */
  readonly penalty: number;
  readonly recovery: Recovery;
}

/** The members that a node without Raft works with. */
export class MemberPool {
  /** Called after each failure of a member, whoever has met it. */
  onFailure: ((member: PooledMember) => void) | undefined;
  /** Undefined if the agent gossips. */
  readonly listed: ListedMembers | undefined;
  readonly #source: MemberSource;
  readonly #security: NodeSecurity | undefined;
  readonly #logger: Logger;
  readonly #links = new Map<string, Link>();
  readonly #hosts = new HostCache();
  readonly #stopLooking: () => void;
  #sighting: Sighting = {
    sight: clusterInSight([], undefined),
    lost: undefined,
    present: new Set(),
  };
  /** Holds until the next look, or until a member is avoided or probed. */
  #ranked: readonly RankedMember[] | undefined;
  #isClosed = false;

  constructor(source: MemberSource, security: NodeSecurity | undefined, logger: Logger) {
    this.#source = source;
    this.listed = source instanceof ListedMembers ? source : undefined;
    this.#security = security;
    this.#logger = logger;
    this.#stopLooking = everySecond(() => {
      this.#look();
      this.#probe();
    });
    this.#look();
  }

  /** The cluster that requests go to, if there is one. */
  get cluster(): string | undefined {
    return (this.#sighting.lost ?? this.#sighting.sight).cluster;
  }

  get hasMember(): boolean {
    return this.members().length > 0 && this.#sighting.sight.isOutOfReach !== true;
  }

  /** Which members are in sight, in words. */
  get summary(): string {
    return this.#sighting.sight.summary;
  }

  /** The members that may answer, the best first. `orLost` takes the dead ones if none is left. */
  members({ orLost = false }: { readonly orLost?: boolean } = {}): readonly PooledMember[] {
    const { lost, sight } = this.#sighting;
    if (orLost && lost) return this.#rank(lost);
    this.#ranked ??= this.#rank(sight);
    return this.#ranked;
  }

  #rank({ cluster, members }: ClusterInSight): readonly RankedMember[] {
    const nowMs = performance.now();
    const doubted = this.listed?.doubted(this.#links);
    return members
      .map(({ address, isLive, isSeed = false, label }) => {
        const { failedUntilMs, forwarding, rank, recovery, relay, request } = this.#linkTo(address);
        const hasFailed = failedUntilMs > nowMs;
        const penalty = hasFailed ? PENALTIES.failed : penaltyOf(recovery);
        const place = (rank + Number(isSeed)) / 2 + (isLive ? 0 : 1) + penalty;
        const name = `${isSeed ? "the seed" : `node ${label} at`} ${formatAddress(address)}`;
        const isDoubted = doubted?.has(formatAddress(address)) === true;
        return {
          address,
          cluster,
          forwarding,
          hasFailed,
          isDoubted,
          label,
          name,
          relay,
          request,
          place,
          penalty,
          recovery,
        };
      })
      .sort((a, b) => byDoubt(a, b) || byTrouble(a, b) || a.place - b.place);
  }

  /** H252: probes only the members that would be chosen if they were ready, so a fleet burdens no other. */
  #probe(): void {
    this.#ranked ??= this.#rank(this.#sighting.sight);
    const bestPlace = this.#ranked[0]?.place ?? 0;
    for (const member of this.#ranked) {
      const { isDoubted, penalty, place, recovery } = member;
      if (!recovery.isDue || isDoubted || place - penalty > bestPlace) continue;
      void recovery.probe(member).then(() => {
        this.#ranked = undefined;
      });
    }
  }

  /**
   * Asks one member after another until one answers, and avoids those that fail. An attempt that
   * throws ends this without blame for its member. `outcome` is that of a request that reached nobody.
   * An attempt gives its member at least `timeoutMs` for each step after TCP's.
   */
  async tryMembers<Value>(
    members: readonly PooledMember[],
    outcome: Outcome,
    attempt: (member: PooledMember, timeoutMs: number) => Promise<Attempt<Value>>,
  ): Promise<Value> {
    const failures = new Map<string, string>();
    const busy = new Set<PooledMember>();
    let last: Failure<Value> | undefined;
    let refusal: Failure<Value>["refusal"];
    for await (const [member, timeoutMs] of this.#turns(members, busy)) {
      const tried = await attempt(member, timeoutMs);
      if (tried.kind === "answered") return tried.value;
      last = tried;
      // After a final failure, a write may have been applied, which an earlier refusal would deny.
      refusal = tried.isFinal ? undefined : (tried.refusal ?? refusal);
      failures.set(member.name, `${member.name}: ${tried.why}`);
      if (this.#isClosed) break;
      this.#noteFailure(member, tried);
      if (tried.isFinal) break;
      if (tried.isBusy) busy.add(member);
    }
    if (refusal !== undefined && last?.error === undefined) return refusal();
    throw last?.error ?? this.noMember([...failures.values()], last?.outcome ?? outcome);
  }

  /** H264: whom to ask, and with what timeout. The caller adds those to `busy` that are to be asked again. */
  async *#turns(
    members: readonly PooledMember[],
    busy: Set<PooledMember>,
  ): AsyncGenerator<readonly [PooledMember, number]> {
    const deadlineMs = performance.now() + BUSY.deadlineMs;
    const chosen = this.listed ? triesOf(members) : members.slice(0, TRIES_MAX);
    for (const [at, member] of chosen.entries())
      yield [member, at < chosen.length - 1 ? STEP_MS : BUSY.timeoutMsMax];
    while (busy.size > 0) {
      await sleep(BUSY.pauseMs * (0.5 + Math.random()), undefined, { ref: false });
      for (const member of [...busy]) {
        const leftMs = deadlineMs - performance.now();
        if (leftMs < STEP_MS || this.#isClosed) return;
        const shareMs = Math.min(Math.floor(leftMs / busy.size), BUSY.timeoutMsMax);
        busy.delete(member);
        // One that has died meanwhile was not merely busy.
        if (this.members().some(({ relay }) => relay === member.relay))
          yield [member, Math.max(shareMs, STEP_MS)];
      }
    }
  }

  #noteFailure(member: PooledMember, { error, why }: Failure): void {
    const link = this.#linkTo(member.address);
    const nowMs = performance.now();
    const level = this.listed && this.cluster === undefined ? "warn" : "info";
    if (link.failedUntilMs <= nowMs) this.#logger[level](`no answer from ${member.name}: ${why}`);
    link.failedUntilMs = nowMs + AVOIDED_MS;
    link.recovery.noteTrouble();
    // A NAT that has dropped one connection in silence has probably dropped the idle ones too.
    if (error === undefined) closeIdle(link);
    this.leave(member);
    this.#ranked = undefined;
    // No call waits for this. Once the relay is open, its member is no longer doubted.
    const next = this.members({ orLost: true }).find((each) => each.isDoubted || !each.hasFailed);
    if (next?.isDoubted) void next.relay.get(next.request);
    this.onFailure?.(member);
  }

  /** V26: a load balancer is not one member. Only a new connection leads away from one that fails. */
  leave({ address }: PooledMember): void {
    const [link, nowMs] = [this.#linkTo(address), performance.now()];
    const { outageMs, outagePauseMs, pauseMs } = RECONNECT;
    const unrenewedMs = nowMs - link.renewedMs;
    const isDue = nowMs - link.reconnectedMs >= (unrenewedMs >= outageMs ? outagePauseMs : pauseMs);
    if (!link.relay.isBalancer || !isDue || !link.relay.leave(unrenewedMs >= RENEWAL_LATE_MS))
      return;
    link.reconnectedMs = nowMs;
    closeIdle(link);
  }

  /** Takes the cluster and the members that a page of the feed has named. */
  learn(cluster: string, listing: string): void {
    if (!this.#isClosed && this.listed?.learn(cluster, listing)) this.#look();
  }

  renewedAt({ address }: PooledMember): void {
    this.#linkTo(address).renewedMs = performance.now();
  }

  /** Prefers others to a busy member until it is ready. It still comes before those that have failed. */
  avoid({ address }: PooledMember): void {
    this.#linkTo(address).recovery.noteTrouble();
    this.#ranked = undefined;
  }

  /** The error for a request that no member has answered. */
  noMember(failures: readonly string[], outcome: Outcome): CaucusError {
    const unseen = this.#security === undefined ? this.summary : this.#source.advice;
    const why = failures.length === 0 ? unseen : this.shown(failures.join("; "));
    const message = `no member of the cluster can be reached from this node, which is an agent: ${why}`;
    const options = {
      outcome,
      retryAfterSeconds: this.#source.isAlone ? undefined : 1,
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
    this.#stopLooking();
    this.#cut(new Set(), new Set());
  }

  /**
   * H130: any agent can claim in gossip to be a member, so only the certificate counts. This node shows
   * none itself. Node pools connections by `ca`, so none is reused after a secret was removed.
   */
  #request(options: RequestOptions): ClientRequest {
    if (this.#security === undefined) return request(options);
    const { isOpenToNetwork, ring } = this.#security;
    // An agent that is open to a network must not lead its clients past a member's demand for certificates.
    const proof = isOpenToNetwork ? {} : { [AGENT_PROOF_HEADER]: agentProofOf(ring[0]) };
    return requestByTls({
      ...options,
      headers: Object.assign(proof, options.headers),
      ...trustIn(this.#security.authorities),
      servername: CLUSTER_SERVER_NAME,
      rejectUnauthorized: true,
    });
  }

  #look(): void {
    const [used, before] = [this.cluster, this.#sighting];
    this.#ranked = undefined;
    this.#sighting = this.#source.look(
      { known: this.#links, to: (address) => this.#linkTo(address) },
      used,
    );
    if (this.#sighting === before) return;
    const { lost, present } = this.#sighting;
    // Watches and WebSockets must not outlast the change to another cluster.
    const isSame = used === undefined || this.cluster === used;
    this.#cut(
      isSame ? present : new Set(),
      new Set(lost?.members.map(({ address }) => formatAddress(address))),
    );
  }

  /** Cuts the connections to members that are not `present`, except the agent's calls to `lost` ones. */
  #cut(present: ReadonlySet<unknown>, lost: ReadonlySet<unknown>): void {
    for (const [address, link] of this.#links) {
      const { connections, forwarding, isLost } = link;
      link.isLost = lost.has(address);
      if (present.has(address) || (isLost && link.isLost)) continue;
      for (const { socket } of forwarding) socket?.destroy();
      closeIdle(link);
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
    const relay = new RelayLink(this.#security, forwarding, this.listed === undefined);
    const link: Link = {
      request: (options) => this.#request({ ...options, ...address, agent: connections }),
      renewedMs: Number.NEGATIVE_INFINITY,
      connections,
      forwarding,
      relay,
      rank: Math.random(),
      recovery: new Recovery(),
      failedUntilMs: 0,
      reconnectedMs: Number.NEGATIVE_INFINITY,
    };
    this.#links.set(text, link);
    return link;
  }
}

function penaltyOf({ isUnready, troubledMs }: Recovery): number {
  if (troubledMs === undefined) return 0;
  return isUnready ? PENALTIES.unready : PENALTIES.troubled;
}

/**
 * A member that is not ready may still serve, as a leader whose disk hangs serves reads. So among such
 * members, the one that has gone longest without trouble comes first.
 */
function byTrouble(a: RankedMember, b: RankedMember): number {
  if (a.penalty !== PENALTIES.unready || b.penalty !== PENALTIES.unready) return 0;
  return Number(a.recovery.troubledMs) - Number(b.recovery.troubledMs);
}

/** Puts doubted members last, and among those the one that has failed to connect last. */
function byDoubt(a: PooledMember, b: PooledMember): number {
  if (!a.isDoubted || !b.isDoubted) return Number(a.isDoubted) - Number(b.isDoubted);
  return Number(a.relay.missedMs > b.relay.missedMs) - Number(a.relay.missedMs < b.relay.missedMs);
}

/**
 * V26: without gossip, the best address may be the only way to the members, and a new connection may
 * succeed there. So it is asked again before a doubted one, and once more at the end.
 */
function triesOf(members: readonly PooledMember[]): readonly PooledMember[] {
  const [best, second] = members;
  if (best === undefined || best.isDoubted) return members.slice(0, TRIES_MAX);
  const again = second === undefined || second.isDoubted ? [best] : [];
  return [...[...again, ...members].slice(0, TRIES_MAX), best];
}

function closeIdle({ connections }: Link): void {
  for (const idle of Object.values(connections.freeSockets).flat()) idle?.destroy();
}

let trust: { readonly ca: string; readonly secureContext: SecureContext } | undefined;

/** Node would make a new context for each connection, which is a quarter of a handshake's cost. */
function trustIn(ca: string): NonNullable<typeof trust> {
  if (trust?.ca !== ca) trust = { ca, secureContext: createSecureContext({ ca }) };
  return trust;
}
