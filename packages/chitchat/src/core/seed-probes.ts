/**
 * G33: finds out which node is at each seed. Gossip alone can't tell: a node may advertise another
 * address than that at which it is reached, and others remember earlier nodes at the same address.
 * The reply to a probe lists only the node that asks and the one that replies.
 */
import { putNewest } from "@caucus/base";
import { chitchatIdKey } from "./chitchat-id.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { Digest, NodeDigest } from "./message.ts";
import type { NodeState } from "./node-state.ts";
import { formatSocketAddress, isSameAddress, type SocketAddress } from "./socket-address.ts";

const PROBES_PER_ROUND_MAX = 3;
/** Maximum number of unanswered probes that are remembered. The oldest are evicted. */
const ASKED_MAX = 64;
/** A seed is probed in every round this many times, and then in every SLOW_ROUNDS-th. */
const QUICK_TRIES = 10;
const SLOW_ROUNDS = 4;

interface Seed {
  readonly address: SocketAddress;
  /** What the node that last replied there said about itself. */
  answer: NodeDigest | undefined;
  isSelf: boolean;
  tries: number;
  dueRound: number;
}

export class SeedProbes {
  readonly #cluster: ClusterState;
  readonly #mayBeLive: (state: NodeState, nowMs: number) => boolean;
  /** By the heartbeat in the probe, because the reply may come from another address. */
  readonly #asked = new Map<bigint, Seed>();
  #seeds = new Map<string, Seed>();
  #round = 0;

  constructor(cluster: ClusterState, mayBeLive: (state: NodeState, nowMs: number) => boolean) {
    this.#cluster = cluster;
    this.#mayBeLive = mayBeLive;
  }

  /** Returns the seeds to probe in this round: those at which no running node is known. */
  beginRound(addresses: readonly SocketAddress[], nowMs: number): SocketAddress[] {
    const round = ++this.#round;
    this.#seeds = new Map(
      addresses.map((address) => {
        const key = formatSocketAddress(address);
        const isSelf = isSameAddress(address, this.#cluster.self.id.gossipAdvertiseAddress);
        const fresh = { address, answer: undefined, isSelf, tries: 0, dueRound: 0 };
        return [key, this.#seeds.get(key) ?? fresh];
      }),
    );
    const due: Seed[] = [];
    for (const seed of this.#seeds.values()) {
      if (seed.isSelf || this.#isCurrent(seed, nowMs)) seed.tries = 0;
      else if (seed.dueRound <= round) due.push(seed);
    }
    const chosen = due.sort((a, b) => a.dueRound - b.dueRound).slice(0, PROBES_PER_ROUND_MAX);
    for (const seed of chosen) {
      seed.dueRound = round + (++seed.tries < QUICK_TRIES ? 1 : SLOW_ROUNDS);
    }
    return chosen.map(({ address }) => address);
  }

  /** Records that a probe with this heartbeat was sent. */
  ask(address: SocketAddress, heartbeat: bigint): void {
    const seed = this.#seeds.get(formatSocketAddress(address));
    if (seed !== undefined) putNewest(this.#asked, heartbeat, seed, ASKED_MAX);
  }

  /** Call this with the digest of each Syn: a seed may be another address of this node. */
  noticeOwnProbe(digest: Digest): void {
    const seed = digest.length === 1 ? this.#takeAsked(digest) : undefined;
    if (seed !== undefined) seed.isSelf = true;
  }

  /** Call this with the digest of each SynAck. Returns true if it is the reply to a probe. */
  answered(digest: Digest): boolean {
    const seed = this.#takeAsked(digest);
    if (seed === undefined) return false;
    const others = digest.filter(({ id }) => chitchatIdKey(id) !== this.#cluster.selfKey);
    // The Rust library lists all nodes that it knows.
    const candidates =
      others.length === 1
        ? others
        : others.filter(({ id }) => isSameAddress(id.gossipAdvertiseAddress, seed.address));
    for (const [place, entry] of candidates.entries()) {
      const isLatest = entry.id.generationId > (seed.answer?.id.generationId ?? 0n);
      if (place === 0 || isLatest) seed.answer = entry;
    }
    return true;
  }

  /**
   * For each seed but this node: the node that last replied there, which may have died since.
   * Undefined until the keys that it had at that time have arrived.
   */
  nodes(): (NodeState | undefined)[] {
    return [...this.#seeds.values()]
      .filter(({ isSelf }) => !isSelf)
      .map(({ answer }) => {
        if (answer === undefined) return undefined;
        const state = this.#cluster.get(chitchatIdKey(answer.id));
        return state !== undefined && state.maxVersion >= answer.maxVersion ? state : undefined;
      });
  }

  #takeAsked(digest: Digest): Seed | undefined {
    if (this.#asked.size === 0) return undefined;
    const own = digest.find(({ id }) => chitchatIdKey(id) === this.#cluster.selfKey);
    if (own === undefined) return undefined;
    const seed = this.#asked.get(own.heartbeat);
    this.#asked.delete(own.heartbeat);
    return seed;
  }

  /** A node that was killed looks live for a while, also if another one has taken its address. */
  #isCurrent({ answer }: Seed, nowMs: number): boolean {
    const known = answer && this.#cluster.get(chitchatIdKey(answer.id));
    if (known === undefined || !this.#mayBeLive(known, nowMs)) return false;
    const { generationId, gossipAdvertiseAddress } = known.id;
    return !this.#cluster
      .nodes()
      .some(
        ({ state }) =>
          isSameAddress(state.id.gossipAdvertiseAddress, gossipAdvertiseAddress) &&
          state.id.generationId > generationId &&
          this.#mayBeLive(state, nowMs),
      );
  }
}
