/**
 * The gossip protocol of one node, without I/O: datagrams, time and randomness go in, datagrams and
 * events come out. The driver decides when rounds happen, and sends and receives the bytes.
 */
import { assertNever, ByteReader, DecodeError, type Rng } from "@caucus/base";
import type { BlockCompression } from "../wire/compression.ts";
import { DATAGRAM_BYTES_MAX } from "../wire/limits.ts";
import { encodeBadCluster, readMessage } from "../wire/message-codec.ts";
import { AddressProofs } from "./address-proofs.ts";
import type { ChitchatConfig } from "./chitchat-config.ts";
import { type ChitchatId, chitchatIdKey } from "./chitchat-id.ts";
import { ClusterState } from "./cluster-state.ts";
import type { Delta, KeyValueUpdate, NodeDeltaHead } from "./delta.ts";
import { FailureDetector } from "./failure-detector.ts";
import { isHiddenBy, nextGeneration } from "./generation.ts";
import { copyId } from "./given-values.ts";
import type { GossipEvent } from "./gossip-event.ts";
import { type HandshakeAnswer, Handshakes } from "./handshakes.ts";
import { LEFT_KEY } from "./key-rules.ts";
import type { Digest, GossipMessage, NodeDigest } from "./message.ts";
import { Namesakes } from "./namesakes.ts";
import type { NodeState } from "./node-state.ts";
import {
  copyUpdate,
  type NodeStateUpdate,
  type NodeStateUpdateOutcome,
} from "./node-state-update.ts";
import { type OtherCluster, OtherClusters } from "./other-clusters.ts";
import { OutgoingMessages } from "./outgoing-messages.ts";
import { OwnKeys } from "./own-keys.ts";
import { Retention, type RetentionPolicy } from "./retention.ts";
import { SeedProbes } from "./seed-probes.ts";
import { isSameAddress, type SocketAddress } from "./socket-address.ts";
import { type Farewells, selectFarewells, selectTargets } from "./target-selection.ts";

export interface GossipNodeOptions {
  readonly id: ChitchatId;
  readonly clusterId: string;
  readonly config: ChitchatConfig;
  readonly compression: BlockCompression;
  readonly rng: Rng;
  /** Default: a whole datagram. Less leaves room for a seal. */
  readonly messageBytesMax?: number;
  /** @internal Default: every dead node stays for `deadNodeGraceMs`. */
  readonly retention?: RetentionPolicy | undefined;
}

export type HandleOutcome =
  | HandshakeAnswer
  | { readonly kind: "no-reply" }
  | WrongCluster
  | { readonly kind: "malformed"; readonly reason: string };

interface WrongCluster {
  readonly kind: "wrong-cluster";
  /** The node of the other cluster, if it is new or has named its cluster for the first time. */
  readonly met: OtherCluster | undefined;
  readonly datagram?: Uint8Array;
  /** A Syn that names this cluster. Send it before `datagram`. */
  readonly introduction?: Uint8Array;
}

/** Maximum number of events waiting for the driver. If there are more, the oldest are dropped. */
const EVENTS_MAX = 100_000;
/**
 * Minimum time between two changes of generation, in ms. Each change leaves a dead node behind, and
 * an impostor could force many.
 */
const RAISE_INTERVAL_MS = 600_000;

export class GossipNode {
  readonly cluster: ClusterState;
  readonly detector: FailureDetector;
  readonly keys: OwnKeys;
  readonly addresses: AddressProofs;
  readonly otherClusters: OtherClusters = new OtherClusters();
  readonly seeds: SeedProbes;
  /** @internal */
  readonly retention: Retention | undefined;
  readonly #options: GossipNodeOptions;
  readonly #messages: OutgoingMessages;
  readonly #handshakes: Handshakes;
  readonly #namesakes: Namesakes;
  #events: GossipEvent[] = [];
  #liveVersions: ReadonlyMap<string, bigint> = new Map();
  #raisedMs: number | undefined;
  #nodesRefused = 0;
  /** The nodes that the present datagram may evict. They are sorted only if the table is full. */
  #victims: Iterator<string, undefined> | undefined;

  constructor(options: GossipNodeOptions) {
    this.#options = options;
    const { config, id, messageBytesMax = DATAGRAM_BYTES_MAX } = options;
    this.cluster = new ClusterState(copyId(id), config);
    this.cluster.evict = (key) => {
      if (this.detector.isLive(key)) return false;
      this.detector.remove(key);
      const state = this.retention && this.cluster.get(key);
      if (state !== undefined) this.#emit({ kind: "node-forgotten", id: state.id });
      return true;
    };
    this.cluster.evictDead = () => {
      const key = this.#victims?.next().value;
      if (key !== undefined) this.#forget(key);
      return key !== undefined;
    };
    this.detector = new FailureDetector(config);
    this.retention =
      options.retention && new Retention(options.retention, this.cluster, this.detector, config);
    if (this.retention) this.cluster.unreservedBytes = this.retention.unreservedBytes;
    this.addresses = new AddressProofs(options.rng, messageBytesMax);
    this.#messages = new OutgoingMessages({
      ...options,
      messageBytesMax,
      cluster: this.cluster,
      detector: this.detector,
      retention: this.retention,
    });
    this.#handshakes = new Handshakes(this.cluster, this.addresses, this.#messages);
    this.seeds = new SeedProbes(this.cluster, (state, nowMs) => {
      const key = chitchatIdKey(state.id);
      return !state.hasLeft && (this.detector.isLive(key) || this.isUndecided(key, nowMs));
    });
    this.#namesakes = new Namesakes(config.gossipIntervalMs);
    this.keys = new OwnKeys(this.cluster, config, messageBytesMax, (event) => this.#emit(event));
    this.cluster.self.heartbeat = 1n;
  }

  get id(): ChitchatId {
    return this.cluster.self.id;
  }

  /** Number of nodes refused for lack of room, since the start. */
  get nodesRefused(): number {
    return this.#nodesRefused;
  }

  /** Number of replies shortened because of the limits per address, since the start. */
  get answersCut(): number {
    return this.#handshakes.answersCut;
  }

  /** Returns the events since the last call. */
  takeEvents(): readonly GossipEvent[] {
    const events = this.#events;
    if (events.length > 0) this.#events = [];
    return events;
  }

  /** Returns this node first, then the other live nodes in no particular order. */
  liveNodes(): NodeState[] {
    return [this.cluster.self, ...this.#statesOf(this.detector.live())];
  }

  deadNodes(): NodeState[] {
    return this.#statesOf(this.detector.dead());
  }

  /**
   * Whether the node was never seen live, but has not been known for long enough to be considered
   * dead.
   */
  isUndecided(key: string, nowMs: number): boolean {
    const sinceMs = this.cluster.unprovenSinceMs(key);
    return sinceMs !== undefined && nowMs - sinceMs <= this.#options.config.maxIntervalMs;
  }

  /** Whether the node has been silent for as many rounds as the threshold of the failure detector. */
  isOverdue(key: string, nowMs: number): boolean {
    const { gossipIntervalMs, phiThreshold } = this.#options.config;
    return this.detector.silenceMs(key, nowMs) >= phiThreshold * gossipIntervalMs;
  }

  /** Other running processes that use this node's name. */
  namesakes(): readonly ChitchatId[] {
    return this.#namesakes.confirmed;
  }

  /** Handles one datagram. `from` may be forged. A malformed datagram changes nothing. */
  handle(datagram: Uint8Array, from: SocketAddress, nowMs: number): HandleOutcome {
    let message: GossipMessage;
    try {
      message = readMessage(new ByteReader(datagram), this.#options.compression, this.#newsAbove);
    } catch (error) {
      if (error instanceof DecodeError) return { kind: "malformed", reason: error.message };
      throw error;
    }
    this.cluster.self.heartbeat++;
    this.#victims = this.retention?.victims(nowMs);
    switch (message.kind) {
      case "syn": {
        if (message.clusterId !== this.#options.clusterId) {
          return this.#refuse(message, from, datagram.length, nowMs);
        }
        this.#report(message.digest, from, nowMs);
        this.seeds.noticeOwnProbe(message.digest);
        return this.#handshakes.answerSyn(message, from, datagram.length, nowMs);
      }
      case "syn-ack": {
        this.#report(message.digest, from, nowMs);
        const { delta, digest } = message;
        if (this.seeds.answered(digest)) return this.#handshakes.greet(from, nowMs);
        const apply = (): void => this.#apply(delta, nowMs);
        return this.#handshakes.answerSynAck(digest, from, datagram.length, nowMs, apply);
      }
      case "ack":
        this.#apply(message.delta, nowMs);
        return { kind: "no-reply" };
      case "bad-cluster":
        return { kind: "wrong-cluster", met: this.otherClusters.saw(from, undefined, nowMs) };
      default:
        return assertNever(message);
    }
  }

  /**
   * First half of a round: returns the addresses to send a {@link syn} to. `seeds` may include this
   * node's own address.
   */
  beginRound(seeds: readonly SocketAddress[], nowMs: number): SocketAddress[] {
    const others = this.cluster.nodes().filter(({ key }) => key !== this.cluster.selfKey);
    const targets = selectTargets(
      {
        peers: this.#addressesOf(others.map(({ state }) => state)),
        live: this.#addressesOf(this.#statesOf(this.detector.live())),
        dead: this.#addressesOf(this.deadNodes()),
        seeds: this.#withoutOwn(seeds),
      },
      this.#options.rng,
    );
    this.cluster.self.heartbeat++;
    this.addresses.beginRound();
    this.cluster.collectMarked(nowMs, this.#options.config.markedForDeletionGraceMs);
    return targets;
  }

  /** The message that opens a handshake with the node at that address. */
  syn(to: SocketAddress, nowMs: number): Uint8Array {
    return this.#handshakes.syn(to, nowMs);
  }

  /** The message that asks which node is at a seed that `seeds.beginRound` has returned. */
  seedProbe(seed: SocketAddress, nowMs: number): Uint8Array {
    return this.#handshakes.probe(nowMs, (heartbeat) => this.seeds.ask(seed, heartbeat));
  }

  /**
   * Second half of a round, after the messages were sent: decides which nodes are live, dead or
   * forgotten.
   */
  endRound(nowMs: number): void {
    for (const { key, state } of this.cluster.nodes()) {
      if (key !== this.cluster.selfKey) this.#evaluate(key, state, nowMs);
    }
    this.#noticeLiveNodes();
    for (const id of this.#namesakes.retain((key) => this.detector.isLive(key))) {
      this.#emit({ kind: "namesake-gone", id });
    }
    for (const key of this.detector.collect(nowMs)) this.#forget(key);
    for (const key of this.retention?.review(nowMs) ?? []) this.#forget(key);
  }

  #forget(key: string): void {
    this.detector.remove(key);
    const state = this.cluster.forget(key);
    if (state !== undefined) this.#emit({ kind: "node-forgotten", id: state.id });
  }

  /**
   * Announces that this node is leaving. Peers that already have all its other keys learn this from
   * the returned datagram. The others need an ordinary handshake.
   */
  leave(nowMs: number): Uint8Array {
    const { self } = this.cluster;
    const fromVersionExcluded = self.maxVersion;
    this.keys.set(LEFT_KEY, "1", nowMs);
    return this.#messages.news(self, fromVersionExcluded);
  }

  /**
   * Chooses the peers to notify that this node is leaving. `seeds` may include this node's own
   * address.
   */
  farewells(seeds: readonly SocketAddress[], nowMs: number): Farewells {
    const isUndecided = ({ id }: NodeState): boolean => this.isUndecided(chitchatIdKey(id), nowMs);
    const silent = this.deadNodes();
    return selectFarewells(
      {
        live: this.#addressesOf(this.#statesOf(this.detector.live())),
        undecided: this.#addressesOf(silent.filter(isUndecided)),
        dead: this.#addressesOf(silent),
        seeds: this.#withoutOwn(seeds),
      },
      this.#options.rng,
    );
  }

  /** Replaces the whole state of another node, if the update is newer than the known state. */
  resetNodeState(given: NodeStateUpdate, nowMs: number): NodeStateUpdateOutcome {
    const update = copyUpdate(given);
    const key = chitchatIdKey(update.id);
    this.#victims = this.retention?.victims(nowMs);
    const outcome = this.cluster.replace(key, update, nowMs);
    if (typeof outcome === "string") return outcome;
    if (this.#noteChanges(key, update.id, outcome, nowMs)) this.#noticeLiveNodes();
    return "applied";
  }

  /**
   * Refuses a Syn from another cluster. BadCluster carries no cluster name, so an empty Syn with
   * this cluster's name is sent first. An empty Syn is not answered with another one.
   */
  #refuse(
    { clusterId, digest }: Extract<GossipMessage, { kind: "syn" }>,
    from: SocketAddress,
    cameBytes: number,
    nowMs: number,
  ): WrongCluster {
    const met = this.otherClusters.saw(from, clusterId, nowMs);
    const refusal = { kind: "wrong-cluster", met, datagram: encodeBadCluster() } as const;
    if (met === undefined || digest.length === 0) return refusal;
    const introduction = this.#messages.introduction();
    const bytes = introduction.length + refusal.datagram.length;
    return bytes > this.addresses.room(from, cameBytes, nowMs)
      ? refusal
      : { ...refusal, introduction };
  }

  readonly #newsAbove = (node: NodeDeltaHead): bigint =>
    this.cluster.get(chitchatIdKey(node.id))?.newsAbove(node) ?? 0n;

  #report(digest: Digest, from: SocketAddress, nowMs: number): void {
    // Report known nodes first, so that none of them is evicted for a new node in the same digest.
    const unknown: NodeDigest[] = [];
    for (const entry of digest) {
      if (this.cluster.get(chitchatIdKey(entry.id)) !== undefined)
        this.#reportNode(entry, digest, nowMs);
      else if (this.retention === undefined) unknown.push(entry);
      // G36: a heartbeat of 0 means that the sender does not vouch for the node.
      else if (entry.heartbeat === 0n) continue;
      // The sender is admitted first: it is the only node that is known to run.
      else if (isSameAddress(entry.id.gossipAdvertiseAddress, from)) unknown.unshift(entry);
      else unknown.push(entry);
    }
    for (const entry of unknown) this.#reportNode(entry, digest, nowMs);
  }

  #reportNode(entry: NodeDigest, digest: Digest, nowMs: number): void {
    const { heartbeat, id } = entry;
    const key = chitchatIdKey(id);
    if (key === this.cluster.selfKey) {
      if (this.#isOfEarlierLife(entry)) this.#raiseGeneration(digest, nowMs);
      return;
    }
    const outcome = this.cluster.reportHeartbeat(key, id, heartbeat, nowMs);
    if (outcome === "arrived") this.#heartbeatArrived(key, id, nowMs);
    else if (outcome === "refused") {
      this.#nodesRefused++;
      this.retention?.noteRefused(key);
    }
    if (isHiddenBy(this.id, id)) this.#raiseGeneration(digest, nowMs);
  }

  #heartbeatArrived(key: string, id: ChitchatId, nowMs: number): void {
    this.detector.reportHeartbeat(key, nowMs);
    const own = this.id;
    if (id.nodeId !== own.nodeId) return;
    if (isSameAddress(id.gossipAdvertiseAddress, own.gossipAdvertiseAddress)) return;
    if (this.#namesakes.heard(id, nowMs)) this.#emit({ kind: "namesake-found", id });
  }

  /**
   * Whether a digest entry about this node stems from an earlier run. Otherwise, no peer could know
   * a higher heartbeat or version than this node itself.
   */
  #isOfEarlierLife({ heartbeat, maxVersion }: NodeDigest): boolean {
    const { self } = this.cluster;
    return heartbeat > self.heartbeat || maxVersion > self.maxVersion;
  }

  /**
   * Takes a new generation. Otherwise, what peers remember of an earlier run would hide this one.
   */
  #raiseGeneration(digest: Digest, nowMs: number): void {
    if (this.#raisedMs !== undefined && nowMs - this.#raisedMs < RAISE_INTERVAL_MS) return;
    this.#raisedMs = nowMs;
    const { self } = this.cluster;
    const previous = self.id;
    const known = [...digest.map(({ id }) => id), ...this.cluster.nodes().map((n) => n.state.id)];
    const id = { ...previous, generationId: nextGeneration(previous, known) };
    this.keys.moveTo(this.cluster.renameSelf(id), self);
    this.detector.remove(this.cluster.selfKey);
    this.#emit({ kind: "generation-raised", id, previous });
  }

  #apply(delta: Delta, nowMs: number): void {
    let hasNewsOfLeaving = false;
    for (const nodeDelta of delta) {
      const key = chitchatIdKey(nodeDelta.id);
      if (this.retention?.claimsReserve(key, nodeDelta)) {
        this.cluster.admitToReserve(key, nodeDelta.id, nowMs);
      }
      // G3: only the owner changes a node's state, so ignore what peers remember about this node.
      if (key === this.cluster.selfKey) continue;
      const outcome = this.cluster.apply(key, nodeDelta, nowMs);
      if (outcome?.kind !== "applied") continue;
      const { id } = nodeDelta;
      if (outcome.isReset) this.#emit({ kind: "node-reset", id });
      if (this.#noteChanges(key, id, outcome.changes, nowMs)) hasNewsOfLeaving = true;
    }
    if (hasNewsOfLeaving) this.#noticeLiveNodes();
  }

  /** Reports the updates as an event. Returns true if they show that a live node is leaving. */
  #noteChanges(
    key: string,
    id: ChitchatId,
    updates: readonly KeyValueUpdate[],
    nowMs: number,
  ): boolean {
    this.#emit({ kind: "keys-changed", id, updates });
    const isLeaving = updates.some(({ key: changed }) => changed === LEFT_KEY);
    if (!isLeaving || !this.detector.isLive(key)) return false;
    this.#evaluate(key, this.cluster.get(key) as NodeState, nowMs);
    return true;
  }

  #evaluate(key: string, state: NodeState, nowMs: number): void {
    const { hasLeft, id } = state;
    const change = this.detector.evaluate(key, nowMs, hasLeft);
    if (change === "same") return;
    if (change === "up") {
      this.cluster.markProven(key);
      this.#emit({ kind: "node-up", id });
    } else {
      this.#emit({ kind: "node-down", id, hasLeft });
    }
  }

  #noticeLiveNodes(): void {
    const versions = new Map<string, bigint>([
      [this.cluster.selfKey, this.cluster.self.maxVersion],
    ]);
    for (const key of this.detector.live()) {
      versions.set(key, this.cluster.get(key)?.maxVersion ?? 0n);
    }
    const previous = this.#liveVersions;
    const isSame =
      versions.size === previous.size &&
      [...versions].every(([key, version]) => previous.get(key) === version);
    if (isSame) return;
    this.#liveVersions = versions;
    this.#emit({ kind: "live-nodes-changed" });
  }

  /** Removes this node's own address, which earlier generations of this node also have. */
  #withoutOwn(addresses: readonly SocketAddress[]): SocketAddress[] {
    const own = this.id.gossipAdvertiseAddress;
    return addresses.filter((address) => !isSameAddress(address, own));
  }

  #addressesOf(states: readonly NodeState[]): SocketAddress[] {
    return this.#withoutOwn(states.map(({ id }) => id.gossipAdvertiseAddress));
  }

  #statesOf(keys: Iterable<string>): NodeState[] {
    const states: NodeState[] = [];
    for (const key of keys) {
      const state = this.cluster.get(key);
      if (state !== undefined) states.push(state);
    }
    return states;
  }

  #emit(event: GossipEvent): void {
    if (this.#events.length >= EVENTS_MAX) this.#events.splice(0, EVENTS_MAX / 2);
    this.#events.push(event);
  }
}
