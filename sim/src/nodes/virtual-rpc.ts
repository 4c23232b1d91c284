import { assert } from "@caucus/base";
import type { NodeRpc, NodeRpcOptions, NodeTransport } from "@caucus/node/testing";
import {
  type FrameHeader,
  type MemberKey,
  type Message,
  type PeerHandler,
  RaftDriver,
  type SnapshotHeader,
  type SnapshotOutcome,
  type SnapshotSource,
} from "@caucus/raft";
import type { LocalPeer, NodeCallHandler, ReceiptBook } from "@caucus/rpc";
import { SnapshotStream } from "../kernel/snapshot-stream.ts";
import { decodeFrame, framesByPeer, hasNoEntries } from "../raft/frames.ts";
import type { NodePeer, NodesWorld } from "./nodes-world.ts";
import { VirtualCalls } from "./virtual-calls.ts";
import { VirtualContacts } from "./virtual-contacts.ts";
import { type StreamEnd, VirtualStreams } from "./virtual-streams.ts";

/** The simulation has no limit on connections. */
const ENDLESS_ROOM = { open: 0, max: 1, evicted: 0, refused: 0 };

/** All traffic between one process and the others, with the handshake rules of real connections. */
export class VirtualRpc implements NodeRpc {
  readonly calls: VirtualCalls;
  readonly connectionsSlowed = 0;
  readonly connections: NodeRpc["connections"] = {
    counts: () => ({ grpc: ENDLESS_ROOM, peers: ENDLESS_ROOM }),
    setStrangersMax: () => {},
  };
  readonly handler: NodeCallHandler;
  readonly #world: NodesWorld;
  readonly #process: NodePeer;
  #peerHandler: PeerHandler | undefined;
  readonly #receipts: ReceiptBook;
  /** Set once the node belongs to a cluster. */
  streams: VirtualStreams | undefined;
  contacts: VirtualContacts | undefined;
  #outgoing: Message[] = [];

  constructor(world: NodesWorld, process: NodePeer, options: NodeRpcOptions) {
    this.#world = world;
    this.#process = process;
    this.#receipts = options.receipts;
    this.handler = options.handler;
    this.calls = new VirtualCalls(world, process, world.options.isSecured ? "proved" : "unproved");
  }

  openTransport(self: LocalPeer): NodeTransport {
    this.streams = new VirtualStreams(this.#world, this.#process, self, this.#receipts, this);
    const contacts = new VirtualContacts(this.#world, this.#process);
    this.contacts = contacts;
    return {
      setPeers: (members) => contacts.setPeers(members),
      suggest: (key, address) => contacts.suggest(key, address),
      addressOf: (key) => contacts.namedBy(key),
      silentMs: (key) => contacts.silentMs(key),
      takesAnnouncements: (key) => this.streams?.takesAnnouncements(key) === true,
      send: (message) => {
        this.#process.sent(message);
        this.#outgoing.push(message);
      },
      sendSnapshot: (header, source, done) => this.#sendSnapshot(header, source, done),
    };
  }

  setPeerHandler(handler: PeerHandler | undefined, driver?: PeerHandler): void {
    if (handler === undefined) return;
    assert(driver instanceof RaftDriver, "a peer handler without a driver");
    this.#peerHandler = handler;
    this.#process.begun(driver);
  }

  listen(): Promise<void> {
    this.#process.listener = this.handler;
    return Promise.resolve();
  }

  injectConnection(): void {}

  close(): Promise<void> {
    this.#process.listener = undefined;
    this.#peerHandler = undefined;
    return Promise.resolve();
  }

  /** Call at the end of an event. Sends all messages for the same peer together. */
  flush(): void {
    if (this.#outgoing.length === 0) return;
    const messages = this.#outgoing;
    this.#outgoing = [];
    for (const [to, frame] of framesByPeer(messages)) this.#sendFrame(to, frame);
  }

  #sendFrame(to: MemberKey, all: readonly Message[]): void {
    const target = this.#world.machineAt(this.contacts?.addressOf(to) ?? "")?.process;
    if (target === undefined) return;
    const messages = this.#world.network.isThrottled(target.label) ? all.filter(hasNoEntries) : all;
    if (messages.length > 0) this.streams?.send(target, to, messages);
  }

  receive(sender: StreamEnd, header: FrameHeader, bytes: Uint8Array, rpcAddress: string): void {
    const handler = this.#peerHandler;
    if (handler === undefined || this.streams?.receives(sender) !== true) return;
    this.contacts?.called(header.from, rpcAddress);
    const messages = decodeFrame(bytes, header);
    const { trace } = this.#world;
    trace.record("deliver", this.#process.label, sender.label, messages.length);
    // Messages from a removed key have no effect, so nodes need not recognize old copies of its
    // directory.
    const { removed } = this.#process.status.configuration;
    if (!removed.includes(header.from)) this.#world.suite.counts(this.#process, sender);
    this.#process.heard(header.from, messages);
    handler.receive(messages);
  }

  #sendSnapshot(
    header: SnapshotHeader,
    source: SnapshotSource,
    done: (outcome: SnapshotOutcome) => void,
  ): void {
    new SnapshotStream(this.#world, this.#process, { header, source, done }).open();
  }
}
