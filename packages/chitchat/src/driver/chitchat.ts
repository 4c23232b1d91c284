/**
 * A running gossip node, as programs use it. Sends and receives datagrams for a GossipNode, and
 * drives its rounds.
 */
import { assertNever } from "@caucus/base";
import { type ChitchatId, chitchatIdKey } from "../core/chitchat-id.ts";
import { checkType, copyAddress } from "../core/given-values.ts";
import type { GossipEvent } from "../core/gossip-event.ts";
import { GossipNode } from "../core/gossip-node.ts";
import type { ReadonlyNodeState } from "../core/node-state.ts";
import type { NodeStateUpdate, NodeStateUpdateOutcome } from "../core/node-state-update.ts";
import type { OtherCluster } from "../core/other-clusters.ts";
import type { KeyMismatch } from "../core/seal/key-mismatches.ts";
import { formatSocketAddress, type SocketAddress } from "../core/socket-address.ts";
import {
  type ClusterStateSnapshot,
  snapshotId,
  snapshotNodes,
  stringifySnapshot,
} from "../core/state-snapshot.ts";
import { DATAGRAM_BYTES_MAX } from "../wire/limits.ts";
import { SEAL_BYTES } from "../wire/seal-codec.ts";
import { zstd } from "../zstd.ts";
import {
  type ChitchatOptions,
  type ChitchatSetup,
  resolveChitchatOptions,
} from "./chitchat-options.ts";
import type { ChitchatStats } from "./chitchat-stats.ts";
import { Farewell } from "./farewell.ts";
import { Inbox } from "./inbox.ts";
import { type KeyListener, KeyListeners } from "./key-listeners.ts";
import { LatestValue } from "./latest-value.ts";
import { MessagePort, type Reply } from "./message-port.ts";
import type { DatagramPort } from "./ports.ts";
import { UdpTransport } from "./udp-transport.ts";

/** Events about members, as opposed to keys. */
export type MembershipEvent = Exclude<GossipEvent, { kind: "keys-changed" | "live-nodes-changed" }>;

type SeedListener = (nodes: readonly (ReadonlyNodeState | undefined)[]) => void;

/**
 * If this many rounds were missed, this process must have been asleep, so the silence of other
 * nodes proves nothing.
 */
const MISSED_ROUNDS_MAX = 3;

/** Starts a node. Rejects with CaucusError if an option is wrong or the address is taken. */
export async function createChitchat(options: ChitchatOptions): Promise<Chitchat> {
  const setup = resolveChitchatOptions(options);
  if (setup.seeds.hasNames) await setup.seeds.refresh();
  // No datagram can arrive before the node exists, because the node is created in the same turn of
  // the event loop.
  let chitchat: Chitchat | undefined;
  const port = await setup.transport.open(setup.listen, (datagram, from) =>
    chitchat?.receive(datagram, from),
  );
  try {
    chitchat = new Chitchat(setup, port);
  } catch (error) {
    await port.close();
    throw error;
  }
  return chitchat;
}

/** Created by {@link createChitchat}. */
export class Chitchat {
  readonly #setup: ChitchatSetup;
  readonly #port: DatagramPort;
  readonly #messages: MessagePort;
  readonly #node: GossipNode;
  readonly #keyListeners: KeyListeners;
  readonly #membershipListeners = new Set<(event: MembershipEvent) => void>();
  readonly #live: LatestValue<readonly ReadonlyNodeState[]>;
  readonly #counts = {
    rounds: 0,
    datagramsReceived: 0,
    bytesReceived: 0,
    malformed: 0,
    wrongCluster: 0,
  };
  readonly #inbox: Inbox;
  #nextRoundMs: number;
  #cancelRound: () => void = () => {};
  #cancelRefresh: () => void = () => {};
  #isStopping = false;
  #farewell: Farewell | undefined;
  #seedListener: SeedListener | undefined;

  /** Applications use `createChitchat`. */
  constructor(setup: ChitchatSetup, port: DatagramPort) {
    this.#setup = setup;
    this.#port = port;
    const { nodeId, generationId, advertise, clusterId, config, rng, timers } = setup;
    const gossipAdvertiseAddress = advertise ?? port.localAddress;
    const id = { nodeId, generationId, gossipAdvertiseAddress };
    const messageBytesMax = DATAGRAM_BYTES_MAX - (setup.seal === undefined ? 0 : SEAL_BYTES);
    this.#node = new GossipNode({
      id,
      clusterId,
      config,
      compression: zstd,
      rng,
      messageBytesMax,
      retention: setup.retention,
    });
    this.#messages = new MessagePort(setup, port, {
      message: (message, from, reply, nowMs) => this.#handle(message, from, reply, nowMs),
      greeted: (address, nowMs) => this.#sendSyn(address, nowMs),
    });
    this.#keyListeners = new KeyListeners(setup.logger);
    const sharedMs = config.gossipIntervalMs * config.receiveShareMax;
    const reserveMs = Math.max(0, config.gossipIntervalMs - sharedMs) / 2;
    this.#inbox = new Inbox({
      limits: { sharedMs, reserveMs },
      isMember: (from) => this.#node.addresses.isProved(from, this.#nowMs()),
      timers,
      read: (datagram, from, nowMs) => {
        this.#messages.read(datagram, from, nowMs);
        this.#dispatchEvents();
      },
    });
    for (const [key, value] of Object.entries(setup.keyValues)) this.set(key, value);
    this.#live = new LatestValue(this.#publishedNodes());
    this.#nextRoundMs = timers.monotonicMs();
    this.#startRoundTimer();
    if (setup.seeds.hasNames) this.#startRefreshTimer();
  }

  /** Changes only if peers remember an earlier run of this node. */
  get id(): ChitchatId {
    return this.#node.id;
  }

  get clusterId(): string {
    return this.#setup.clusterId;
  }

  /** Where this node listens. Other nodes may send to a different address. */
  get listenAddress(): SocketAddress {
    return this.#port.localAddress;
  }

  /** The visible value of a key of this node. For other nodes, see {@link nodeStates}. */
  get(key: string): string | undefined {
    return this.#node.keys.get(key);
  }

  /** @throws CaucusError `invalid_argument` or `overloaded` if peers could not accept it */
  set(key: string, value: string): void {
    this.#node.keys.set(key, value, this.#nowMs());
    this.#dispatchEvents();
  }

  /** Like `set`, but every node drops the key after `markedForDeletionGraceMs`. */
  setWithTtl(key: string, value: string): void {
    this.#node.keys.setWithTtl(key, value, this.#nowMs());
    this.#dispatchEvents();
  }

  /** Hides the key at once. Returns false if there is no such key. */
  delete(key: string): boolean {
    return this.#node.keys.delete(key, this.#nowMs());
  }

  /** Deletes the key after `markedForDeletionGraceMs`. Returns false if there is no such key. */
  deleteAfterTtl(key: string): boolean {
    return this.#node.keys.deleteAfterTtl(key, this.#nowMs());
  }

  /** All known nodes, including dead ones and this one, ordered by ID. */
  nodeStates(): readonly ReadonlyNodeState[] {
    return this.#node.cluster.nodes().map(({ state }) => state);
  }

  /** This node comes first. */
  liveNodes(): readonly ChitchatId[] {
    return this.#node.liveNodes().map(({ id }) => id);
  }

  /** A newly discovered node counts as dead until its heartbeat has increased. */
  deadNodes(): readonly ChitchatId[] {
    return this.#node.deadNodes().map(({ id }) => id);
  }

  /**
   * Whether a dead node was never seen live, but has been known too briefly to be sure that it is
   * dead.
   */
  isUndecided(id: ChitchatId): boolean {
    return this.#node.isUndecided(chitchatIdKey(id), this.#nowMs());
  }

  /**
   * Whether a node has been silent for `phiThreshold` rounds. The failure detector waits much longer
   * for a node that it has not known for long.
   */
  isOverdue(id: ChitchatId): boolean {
    return this.#node.isOverdue(chitchatIdKey(id), this.#nowMs());
  }

  /** Other processes that use this node's name at other addresses. Lists only confirmed ones. */
  namesakes(): readonly ChitchatId[] {
    return this.#node.namesakes();
  }

  /**
   * Nodes of other clusters from which a message arrived in the last minute. Their cluster names
   * are not authenticated.
   */
  otherClusters(): readonly OtherCluster[] {
    return this.#node.otherClusters.recent(this.#nowMs());
  }

  /** Nodes whose gossip was refused in the last minute, because it was plain or had another key. */
  keyMismatches(): readonly KeyMismatch[] {
    return this.#messages.seal?.mismatches.recent(this.#nowMs()) ?? [];
  }

  /**
   * Calls `listener` for each value that any node, including this one, sets for a key with the
   * prefix. "" matches all keys. Returns a function that ends the subscription.
   */
  subscribe(prefix: string, listener: KeyListener): () => void {
    checkType("prefix", prefix, "string");
    checkType("listener", listener, "function");
    return this.#keyListeners.add(prefix, listener);
  }

  /**
   * Calls `listener` when nodes come, go, are forgotten or restart. Returns a function that ends
   * the subscription.
   */
  subscribeMembership(listener: (event: MembershipEvent) => void): () => void {
    checkType("listener", listener, "function");
    const own = (event: MembershipEvent): void => listener(event);
    this.#membershipListeners.add(own);
    return () => this.#membershipListeners.delete(own);
  }

  /**
   * Applies the state of another node that was fetched by other means than gossip, for example
   * after `node-reset`. Newer values win, and keys that are not listed are removed.
   * @throws CaucusError `invalid_argument` for versions or values that could not be passed on
   */
  resetNodeState(update: NodeStateUpdate): NodeStateUpdateOutcome {
    const outcome = this.#node.resetNodeState(update, this.#nowMs());
    this.#dispatchEvents();
    return outcome;
  }

  /**
   * Yields the live nodes now and whenever members or versions change. Ends when this node closes.
   */
  liveNodeChanges(): AsyncIterableIterator<readonly ReadonlyNodeState[]> {
    return this.#live.changes();
  }

  /** Current addresses of the configured seeds. */
  seedAddresses(): readonly string[] {
    return this.#setup.seeds.addresses().map(formatSocketAddress);
  }

  /**
   * Asks the seeds who they are, and calls `listener` after each round, in place of an earlier one. It
   * gets the node that last replied at each seed other than this node, or undefined if none has.
   */
  watchSeeds(listener: SeedListener): void {
    checkType("listener", listener, "function");
    this.#seedListener = listener;
  }

  snapshot(): ClusterStateSnapshot {
    return {
      cluster_id: this.#setup.clusterId,
      cluster_state: {
        node_states: snapshotNodes(this.nodeStates()),
        seed_addrs: this.seedAddresses(),
      },
      live_nodes: this.liveNodes().map(snapshotId),
      dead_nodes: this.deadNodes().map(snapshotId),
    };
  }

  /** The snapshot as JSON, with u64 values as exact numbers. */
  stateJson(indent = 0): string {
    return stringifySnapshot(this.snapshot(), indent);
  }

  stats(): ChitchatStats {
    const [, ...others] = this.liveNodes();
    return {
      ...this.#counts,
      ...this.#messages.counts,
      datagramsDropped: this.#inbox.dropped,
      datagramsUnsent: this.#port.unsent,
      answersCut: this.#node.answersCut,
      nodesRefused: this.#node.nodesRefused,
      seal: this.#messages.seal?.stats(others.map((id) => id.gossipAdvertiseAddress)),
    };
  }

  /** @internal The share of the table of nodes, from 0 to 1, that can't be evicted. */
  tableUsage(): number {
    const { cluster, retention } = this.#node;
    return retention?.usage() ?? cluster.digestBytes / cluster.unreservedBytes;
  }

  /** Starts a handshake with this address now. */
  gossip(to: SocketAddress): void {
    if (!this.#isStopping) this.#sendSyn(copyAddress("to", to), this.#nowMs());
  }

  /**
   * Tells peers in a last round that this node is leaving, then closes. Peers that use this library
   * count the node as dead at once.
   */
  async leave(): Promise<void> {
    if (this.#isStopping) return;
    this.#stopTimers();
    const nowMs = this.#nowMs();
    const farewell = this.#node.leave(nowMs);
    this.#dispatchEvents();
    const farewells = this.#node.farewells(this.#reachableSeeds(), nowMs);
    this.#farewell = new Farewell(farewells, this.#setup.timers, (target) => {
      this.#messages.send(farewell, target, this.#nowMs());
      this.#sendSyn(target, this.#nowMs());
    });
    await this.#farewell.done;
    await this.close();
  }

  /** Closes without telling any peer. Peers will notice the silence. */
  async close(): Promise<void> {
    this.#stopTimers();
    this.#live.close();
    this.#inbox.close();
    await this.#port.close();
  }

  /** `await using` leaves the cluster. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  /** Call this when a datagram has arrived. */
  receive(datagram: Uint8Array, from: SocketAddress): void {
    this.#counts.datagramsReceived++;
    this.#counts.bytesReceived += datagram.length;
    // A datagram may wait for its turn, while the application's transport fills its buffer again.
    if (this.#setup.transport instanceof UdpTransport) this.#inbox.receive(datagram, from);
    else this.#inbox.receive(new Uint8Array(datagram), from);
  }

  #handle(message: Uint8Array, from: SocketAddress, reply: Reply, nowMs: number): void {
    const outcome = this.#node.handle(message, from, nowMs);
    switch (outcome.kind) {
      case "reply":
        reply(outcome.datagram);
        if (outcome.probe !== undefined) reply(outcome.probe);
        if (outcome.isUpToDate === true) this.#farewell?.confirm(from);
        break;
      case "wrong-cluster":
        this.#counts.wrongCluster++;
        if (outcome.introduction !== undefined) reply(outcome.introduction);
        if (outcome.datagram !== undefined) reply(outcome.datagram);
        if (outcome.met !== undefined) {
          this.#setup.logger.warn("ignoring a node of another gossip cluster", {
            address: formatSocketAddress(from),
            cluster: outcome.met.clusterId ?? "(unknown)",
            ownCluster: this.clusterId,
          });
        }
        break;
      case "malformed":
        this.#counts.malformed++;
        this.#setup.logger.debug("malformed gossip datagram", {
          from: from.host,
          reason: outcome.reason,
        });
        break;
      case "no-reply":
        break;
      default:
        assertNever(outcome);
    }
  }

  #round(): void {
    const { config } = this.#setup;
    const nowMs = this.#nowMs();
    const missed = (nowMs - this.#nextRoundMs) / config.gossipIntervalMs;
    this.#counts.rounds++;
    if (this.#inbox.renew()) {
      this.#setup.logger.warn(
        "dropping gossip messages, because processing them takes too much time",
        {
          dropped: this.#inbox.dropped,
        },
      );
    }
    if (this.#seedListener !== undefined) this.#probeSeeds(nowMs);
    const targets = this.#node.beginRound(this.#reachableSeeds(), nowMs);
    for (const target of targets) this.#sendSyn(target, nowMs);
    // If this process was asleep, datagrams are still waiting to be read. In that case, decide in
    // the next round which nodes are live.
    if (missed < MISSED_ROUNDS_MAX) this.#node.endRound(nowMs);
    this.#dispatchEvents();
    // Do not catch up on missed rounds.
    this.#nextRoundMs = Math.max(this.#nextRoundMs, nowMs - config.gossipIntervalMs);
    this.#nextRoundMs += config.gossipIntervalMs;
    if (this.#isStopping) return;
    this.#startRoundTimer();
    this.#seedListener?.(this.#seedNodes());
  }

  #reachableSeeds(): readonly SocketAddress[] {
    return this.#setup.seeds.reachableFrom(this.#port.localAddress).flat();
  }

  #probeSeeds(nowMs: number): void {
    for (const seed of this.#node.seeds.beginRound(this.#reachableSeeds(), nowMs)) {
      this.#messages.send(this.#node.seedProbe(seed, nowMs), seed, nowMs);
    }
  }

  #seedNodes(): readonly (ReadonlyNodeState | undefined)[] {
    const seeds = this.#setup.seeds.reachableFrom(this.#port.localAddress);
    const withoutAddress = seeds.filter(({ length }) => length === 0);
    return [...this.#node.seeds.nodes(), ...withoutAddress.map(() => undefined)];
  }

  #startRoundTimer(): void {
    const delayMs = Math.max(0, this.#nextRoundMs - this.#nowMs());
    this.#cancelRound = this.#setup.timers.startTimer(delayMs, () => this.#round());
  }

  #startRefreshTimer(): void {
    this.#cancelRefresh = this.#setup.timers.startTimer(this.#setup.seeds.refreshMs, () => {
      void this.#setup.seeds.refresh();
      this.#startRefreshTimer();
    });
  }

  #stopTimers(): void {
    this.#isStopping = true;
    this.#cancelRound();
    this.#cancelRefresh();
  }

  #dispatchEvents(): void {
    for (const event of this.#node.takeEvents()) {
      if (event.kind === "keys-changed") this.#keyListeners.call(event);
      else if (event.kind === "live-nodes-changed") this.#live.set(this.#publishedNodes());
      else this.#callMembershipListeners(event);
    }
  }

  #callMembershipListeners(event: MembershipEvent): void {
    for (const listener of [...this.#membershipListeners]) {
      try {
        listener(event);
      } catch (error) {
        this.#setup.logger.error("a membership listener threw an error", { error: String(error) });
      }
    }
  }

  #publishedNodes(): readonly ReadonlyNodeState[] {
    return this.#node.liveNodes().filter((node) => this.#setup.livenessFilter(node));
  }

  #sendSyn(to: SocketAddress, nowMs: number): void {
    this.#messages.send(this.#node.syn(to, nowMs), to, nowMs);
  }

  #nowMs(): number {
    return this.#setup.timers.monotonicMs();
  }
}
