/**
 * One gossip process on a simulated machine, running the real driver. After each event, it reports
 * to the checkers what has changed.
 */
import {
  type Chitchat,
  type ChitchatId,
  chitchatIdKey,
  createChitchat,
  type DatagramHandler,
  type DatagramPort,
  formatSocketAddress,
  type GossipTimers,
  LEFT_KEY,
  type MembershipEvent,
  type SealOptions,
  type SocketAddress,
} from "@caucus/chitchat";
import { decodeMessage, decodeSealHeader, type GossipMessage } from "@caucus/chitchat/wire";
import { type EventHost, EventLoop } from "../kernel/event-loop.ts";
import { addressOf, CLUSTER_ID, labelOf, nameOf } from "./addresses.ts";
import type { Cause, ObservedProcess, SentContent } from "./checkers/gossip-checker.ts";
import type { GossipRules } from "./gossip-options.ts";
import type { GossipWorld } from "./gossip-world.ts";
import { isAhead, type KnownState, viewOf } from "./known-state.ts";
import type { Sealed } from "./sealing.ts";

const LARGE_BYTES = 32 * 1024;

/** The machine, as its process sees it. */
export interface GossipHost extends EventHost {
  readonly label: number;
  readonly address: SocketAddress;
}

export class GossipProcess implements ObservedProcess {
  readonly label: number;
  readonly rules: GossipRules;
  readonly seal: SealOptions | undefined;
  readonly startedMs: number;
  readonly #world: GossipWorld;
  readonly #host: GossipHost;
  readonly #generation: bigint;
  readonly #views = new Map<string, KnownState>();
  readonly #dead = new Map<string, number>();
  readonly #events: MembershipEvent[] = [];
  #live: ReadonlySet<string> = new Set();
  #chitchat: Chitchat | undefined;
  #handler: DatagramHandler = () => {};
  readonly #loop: EventLoop;
  /** What caused the current event. */
  #cause: Cause = "start";
  #isLeaving = false;
  #hasRaised = false;
  #lastSealed: Sealed | undefined;
  /** The latest datagram, or its body if it was sealed. */
  #lastReceived: Uint8Array = new Uint8Array(0);
  /**
   * The last datagram sent and its decoded message. A round sends the same datagram to several
   * peers, so it need not be decoded again for each.
   */
  #lastSent:
    | { readonly datagram: Uint8Array; readonly message: GossipMessage | undefined }
    | undefined;

  constructor(world: GossipWorld, host: GossipHost, generation: bigint) {
    this.#world = world;
    this.#host = host;
    this.#generation = generation;
    this.#loop = new EventLoop(world, host, {
      failed: (thrown) => this.#failed(thrown),
      settled: () => this.#observe(),
    });
    this.label = host.label;
    this.rules = world.options.rules;
    this.seal = world.sealing.drawSeal(host.label);
    this.startedMs = this.nowMs;
  }

  get nowMs(): number {
    return this.#host.clock.monotonicMs();
  }

  get chitchat(): Chitchat {
    return this.#chitchat as Chitchat;
  }

  get id(): ChitchatId {
    return this.chitchat.id;
  }

  get idKey(): string {
    return chitchatIdKey(this.id);
  }

  get views(): ReadonlyMap<string, KnownState> {
    return this.#views;
  }

  get live(): ReadonlySet<string> {
    return this.#live;
  }

  get dead(): ReadonlyMap<string, number> {
    return this.#dead;
  }

  /** Whether the driver is running; it takes a moment to start. */
  get isStarted(): boolean {
    return this.#chitchat !== undefined;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether the process has raised its generation. It does so at most once in ten minutes. */
  get hasRaised(): boolean {
    return this.#hasRaised;
  }

  /** Calls `onStarted` unless the driver fails to start. */
  async start(onStarted: () => void): Promise<void> {
    const world = this.#world;
    try {
      this.#chitchat = await createChitchat({
        ...this.rules,
        nodeId: nameOf(this.label),
        clusterId: CLUSTER_ID,
        listenAddress: formatSocketAddress(this.#host.address),
        seeds: Array.from({ length: world.options.seedNodes }, (_, at) =>
          formatSocketAddress(addressOf(at + 1)),
        ),
        generationId: this.#generation,
        rng: world.dice,
        seal: this.seal,
        crypto: world.sealing.observedCrypto(
          (sealed) => {
            this.#lastSealed = sealed;
            world.suite.sealed(this, sealed);
          },
          (body) => {
            this.#lastReceived = body;
          },
        ),
        timers: this.#timers(),
        transport: { open: (_, onDatagram) => this.#open(onDatagram) },
      });
    } catch (thrown) {
      this.#failed(thrown);
      return;
    }
    this.chitchat.subscribeMembership((event) => this.#events.push(event));
    world.owners.started(this.idKey);
    world.suite.started(this);
    this.#observe();
    onStarted();
  }

  /** Runs one event of this process. Drops the event if the driver has not started yet. */
  enter(cause: Cause, event: () => void): void {
    if (this.#chitchat === undefined) return;
    this.#loop.run(() => {
      this.#cause = cause;
      event();
    });
  }

  /** Only if the node at `from` has really sent the datagram does it show what that node knows. */
  receive(datagram: Uint8Array, from: SocketAddress, isGenuine = false): void {
    this.enter("datagram", () => {
      this.#world.trace.record("deliver", this.label, labelOf(from), datagram.length);
      this.#world.suite.received(this, datagram, from);
      const theirs = isGenuine ? this.#world.viewAt(labelOf(from), this.idKey) : undefined;
      if (isAhead(theirs, this.#views.get(this.idKey))) this.#world.owners.told(this.idKey);
      this.#lastReceived = datagram;
      this.#handler(datagram, from);
    });
  }

  /** Leaves the cluster gracefully; calls `onLeft` once the driver has finished. */
  leave(onLeft: () => void): void {
    this.enter("leave", () => {
      this.#isLeaving = true;
      const { barrier, owners, suite } = this.#world;
      barrier.leaves(this);
      const version = this.#views.get(this.idKey)?.maxVersion ?? 0n;
      const left = this.chitchat.leave();
      const farewell = { key: LEFT_KEY, value: "1", status: "set" } as const;
      owners.wrote(this.idKey, version + 1n, farewell);
      suite.wrote(this, farewell);
      left.then(
        () => {
          this.#world.barrier.left(this);
          if (!this.isEnded) onLeft();
        },
        (thrown) => this.#failed(thrown),
      );
    });
  }

  /** Ends the process: nothing more happens in it. */
  end(): void {
    this.#loop.end();
    this.#world.barrier.left(this);
    this.#world.suite.ended(this);
  }

  get isEnded(): boolean {
    return this.#loop.isOver;
  }

  #failed(thrown: unknown): void {
    const message = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
    this.#world.suite.report("No Exception", `node ${this.label}: ${message}`);
  }

  #timers(): GossipTimers {
    const { clock } = this.#host;
    return {
      monotonicMs: () => clock.monotonicMs(),
      startTimer: (delayMs, run) =>
        this.#loop.after(delayMs, () => {
          this.#cause = this.#isLeaving ? "leave" : "round";
          run();
        }),
    };
  }

  #open(onDatagram: DatagramHandler): Promise<DatagramPort> {
    this.#handler = onDatagram;
    return Promise.resolve({
      localAddress: this.#host.address,
      unsent: 0,
      send: (datagram, to) => this.#send(datagram, to),
      close: () => Promise.resolve(),
    });
  }

  #send(datagram: Uint8Array, to: SocketAddress): void {
    if (this.isEnded) return;
    const { trace, network, suite, counters } = this.#world;
    const message = this.#contentOf(datagram);
    const label = labelOf(to);
    const text = trace.readable ? `${message?.kind} of ${datagram.length} bytes to ${label}` : "";
    trace.record("send", this.label, label, datagram.length, text);
    suite.sent(this, message, datagram.length, to);
    if (datagram.length > LARGE_BYTES) counters.add("datagram above 32 KiB");
    if (label < 1 || label > this.#world.options.nodes) {
      this.#world.strayed(datagram, to);
      return;
    }
    // The sender may reuse its buffer.
    const copy = new Uint8Array(datagram);
    this.#world.overheard(copy, this.#host.address, to);
    network.send(this.label, label, () => this.#world.deliver(label, copy, this.#host.address));
  }

  #contentOf(datagram: Uint8Array): SentContent | undefined {
    if (this.#lastSealed?.datagram !== datagram) {
      // G27: to the peers of such a node, a plain message is as good as garbage.
      return this.seal?.mode() === "required" ? undefined : this.#decoded(datagram);
    }
    const kind = decodeSealHeader(datagram)?.kind;
    return kind === "message" ? this.#decoded(this.#lastSealed.body) : kind && { kind };
  }

  #decoded(datagram: Uint8Array): GossipMessage | undefined {
    if (this.#lastSent?.datagram === datagram) return this.#lastSent.message;
    let message: GossipMessage | undefined;
    try {
      message = decodeMessage(datagram);
    } catch {
      message = undefined;
    }
    this.#lastSent = { datagram, message };
    return message;
  }

  /** Reports to the checkers what has changed since the last event. */
  #observe(): void {
    const { suite } = this.#world;
    const cause = this.#cause;
    const resets = this.#takeEvents();
    const isDeep = cause !== "datagram";
    const known = new Set<string>();
    for (const state of this.chitchat.nodeStates()) {
      const id = chitchatIdKey(state.id);
      known.add(id);
      const before = this.#views.get(id);
      const after = viewOf(state, before, isDeep);
      if (after === before) continue;
      this.#views.set(id, after);
      const isReset = resets.has(id);
      const erasedHeartbeat = isReset ? this.#receivedHeartbeat(id) : undefined;
      suite.changed(this, { id, before, after, isReset, erasedHeartbeat }, cause);
    }
    for (const [id, before] of this.#views) {
      if (known.has(id)) continue;
      this.#views.delete(id);
      suite.changed(this, { id, before, after: undefined, isReset: false }, cause);
    }
    this.#observeMembers(cause);
  }

  #receivedHeartbeat(id: string): bigint | undefined {
    const message = this.#decoded(this.#lastReceived);
    if (message?.kind !== "syn-ack") return undefined;
    return message.digest.findLast((entry) => chitchatIdKey(entry.id) === id)?.heartbeat;
  }

  #observeMembers(cause: Cause): void {
    const wasLive = this.#live;
    this.#live = new Set(this.chitchat.liveNodes().map(chitchatIdKey));
    const dead = new Set(this.chitchat.deadNodes().map(chitchatIdKey));
    for (const id of this.#dead.keys()) if (!dead.has(id)) this.#dead.delete(id);
    for (const id of dead) if (!this.#dead.has(id)) this.#dead.set(id, this.nowMs);
    this.#world.suite.stepped(this, cause, wasLive);
  }

  /**
   * Reports the membership events of this step. Returns the ids of the nodes whose state was reset.
   */
  #takeEvents(): ReadonlySet<string> {
    const { suite, counters, trace } = this.#world;
    const resets = new Set<string>();
    for (const event of this.#events.splice(0)) {
      const id = chitchatIdKey(event.id);
      trace.record(
        "membership",
        this.label,
        event.kind.length,
        0,
        `${event.kind} ${event.id.nodeId}`,
      );
      if (event.kind === "node-up") counters.add("node up");
      else if (event.kind === "node-down") counters.add("node down");
      else if (event.kind === "node-forgotten") counters.add("node forgotten");
      else if (event.kind === "node-reset") {
        counters.add("state reset");
        resets.add(id);
      } else if (event.kind === "generation-raised") {
        counters.add("generation raised");
        this.#hasRaised = true;
        // A peer may have mentioned the new id before this process adopted it.
        this.#views.delete(id);
        this.#recordOwn(id);
      }
      suite.membership(this, event);
    }
    return resets;
  }

  /** A process that takes a new id keeps its keys. Records them as written under that id. */
  #recordOwn(idKey: string): void {
    const { owners } = this.#world;
    owners.started(idKey);
    const own = this.chitchat.nodeStates().find(({ id }) => chitchatIdKey(id) === idKey);
    for (const [key, { version, value, status }] of own?.entries() ?? []) {
      owners.wrote(idKey, version, { key, value, status });
    }
  }
}
