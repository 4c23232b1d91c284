/**
 * Decides which dead nodes stay in the table, and which of them peers learn of. Every start of a node
 * adds an entry, so without these rules the dead fill the table of a fleet that restarts often.
 */
import { putNewest } from "@caucus/base";
import { DIGEST_ENTRY_BYTES } from "../wire/digest-codec.ts";
import type { ChitchatConfig } from "./chitchat-config.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { NodeDelta } from "./delta.ts";
import type { FailureDetector } from "./failure-detector.ts";
import type { NodeEntry, ReadonlyNodeState } from "./node-state.ts";

type Keys = Pick<ReadonlyNodeState, "get" | "id">;

/** A node that the others depend on, such as a server. Its last entry is never evicted. */
export interface Anchor {
  /** The entry of an anchor is superseded only by one with the same identity. */
  readonly identity: string;
  /** Anchors of one group tell newcomers of each other's deaths. */
  readonly group: string | undefined;
}

/** What the application knows about nodes, from their keys. */
export interface RetentionPolicy {
  /** The grace period of superseded and transient nodes, unless `deadNodeGraceMs` is shorter. */
  readonly shortGraceMs: number;
  anchorOf(node: Keys): Anchor | undefined;
  isTransient(node: Keys): boolean;
}

interface DeadNode extends NodeEntry {
  readonly sinceMs: number;
  readonly isSuperseded: boolean;
  /** Defined only for the last entry of an anchor. */
  readonly anchor: Anchor | undefined;
}

/** The share of the table that only anchors may take. */
const RESERVED_SHARE = 1 / 32;
/** More than one digest can name. */
const REFUSED_MAX = 2_048;

export class Retention {
  /** Nodes other than anchors are admitted up to this size of the digest. */
  readonly unreservedBytes: number;
  readonly #policy: RetentionPolicy;
  readonly #cluster: ClusterState;
  readonly #detector: FailureDetector;
  readonly #config: ChitchatConfig;
  readonly #refused = new Map<string, true>();
  /** Dead for more than half of the short grace period. */
  readonly #expiring = new Set<string>();
  /** Dead anchors that are passed on even if this node has never seen them run. */
  readonly #relayed = new Set<string>();

  constructor(
    policy: RetentionPolicy,
    cluster: ClusterState,
    detector: FailureDetector,
    config: ChitchatConfig,
  ) {
    this.#policy = policy;
    this.#cluster = cluster;
    this.#detector = detector;
    this.#config = config;
    this.unreservedBytes = config.digestBytesMax * (1 - RESERVED_SHARE);
  }

  /** G35: call this once a round. Returns the nodes whose short grace period is over. */
  review(nowMs: number): string[] {
    const policy = this.#policy;
    const isAnchor = policy.anchorOf(this.#cluster.self) !== undefined;
    const expired: string[] = [];
    let running: ReadonlySet<string | undefined> | undefined;
    this.#expiring.clear();
    this.#relayed.clear();
    for (const { anchor, isSuperseded, key, sinceMs, state } of this.#deadNodes()) {
      if (anchor?.group !== undefined) {
        // Anchors seldom start, so an entry that only they relay stops circulating.
        running ??= this.#runningGroups(nowMs);
        if (isAnchor || !running.has(anchor.group)) this.#relayed.add(key);
      } else if (isSuperseded || (anchor === undefined && policy.isTransient(state))) {
        if (nowMs - sinceMs > policy.shortGraceMs / 2) this.#expiring.add(key);
        if (nowMs - sinceMs >= policy.shortGraceMs) expired.push(key);
      }
    }
    return expired;
  }

  isExpiring(key: string): boolean {
    return this.#expiring.has(key);
  }

  /**
   * G36: whether peers may learn of the node from this one. Each peer starts a grace period of its
   * own, so a dead node would circulate for ever if those who never saw it run passed it on.
   */
  isVouchedFor(key: string): boolean {
    return this.#detector.hasHeard(key) || this.#relayed.has(key) || key === this.#cluster.selfKey;
  }

  /** G34: yields the nodes that may be evicted, the least useful first. */
  *victims(nowMs: number): Generator<string, undefined> {
    const dead = this.#deadNodes().filter(
      (node) => node.anchor === undefined && !this.#mayRun(node, nowMs),
    );
    dead.sort((a, b) => evictionRank(a) - evictionRank(b) || a.sinceMs - b.sinceMs);
    for (const { key } of dead) yield key;
  }

  noteRefused(key: string): void {
    putNewest(this.#refused, key, true, REFUSED_MAX);
  }

  /**
   * G37: whether the delta shows that a refused node is an anchor. A digest can't show that, but
   * peers send the keys of every node that this one does not list.
   */
  claimsReserve(key: string, { id, keyValues }: NodeDelta): boolean {
    if (!this.#refused.delete(key)) return false;
    const get = (name: string): string | undefined =>
      keyValues.find((one) => one.key === name && one.status !== "delete")?.value;
    return this.#policy.anchorOf({ id, get }) !== undefined;
  }

  /** The share of the table, from 0 to 1, that live nodes and the last entries of anchors take. */
  usage(): number {
    const anchors = this.#deadNodes().flatMap(({ anchor, key }) => (anchor ? [key] : []));
    let bytes = 0;
    for (const key of [this.#cluster.selfKey, ...this.#detector.live(), ...anchors]) {
      bytes += (this.#cluster.encodedIdOf(key)?.length ?? 0) + DIGEST_ENTRY_BYTES;
    }
    return Math.min(1, bytes / this.unreservedBytes);
  }

  #deadNodes(): DeadNode[] {
    if (this.#cluster.size === this.#detector.liveCount + 1) return [];
    const latest = new Map<string, string>();
    const nodes = this.#cluster.nodes().map((node) => {
      const anchor = this.#policy.anchorOf(node.state);
      const identity = anchor ? `anchor ${anchor.identity}` : `name ${node.state.id.nodeId}`;
      // Generations ascend, but a live node beats a higher one, because clocks can go back.
      const earlier = latest.get(identity);
      if (earlier === undefined || !this.#isLive(earlier)) latest.set(identity, node.key);
      return { anchor, identity, node };
    });
    return nodes.flatMap(({ anchor, identity, node: { encodedId, key, state } }) => {
      const sinceMs = this.#detector.deadSinceMs(key);
      if (sinceMs === undefined) return [];
      const isSuperseded = latest.get(identity) !== key;
      return {
        key,
        encodedId,
        state,
        sinceMs,
        isSuperseded,
        anchor: isSuperseded ? undefined : anchor,
      };
    });
  }

  #runningGroups(nowMs: number): ReadonlySet<string | undefined> {
    const running = this.#cluster.nodes().filter((node) => this.#mayRun(node, nowMs));
    return new Set(running.map(({ state }) => this.#policy.anchorOf(state)?.group));
  }

  #isLive(key: string): boolean {
    return key === this.#cluster.selfKey || this.#detector.isLive(key);
  }

  /** A node that is new or has just returned counts as dead until more heartbeats have arrived. */
  #mayRun({ key, state }: NodeEntry, nowMs: number): boolean {
    if (state.hasLeft) return false;
    const silenceMs = this.#detector.hasHeard(key)
      ? this.#detector.silenceMs(key, nowMs)
      : nowMs - (this.#cluster.unprovenSinceMs(key) ?? nowMs);
    return this.#isLive(key) || silenceMs <= this.#config.maxIntervalMs;
  }
}

function evictionRank({ isSuperseded, state }: DeadNode): number {
  // A node whose keys have not arrived yet may turn out to be an anchor.
  if (state.maxVersion === 0n) return 3;
  if (isSuperseded) return 0;
  return state.hasLeft ? 1 : 2;
}
