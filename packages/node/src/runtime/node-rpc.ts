import type { Duplex } from "node:stream";
import type { Logger, Rng } from "@caucus/base";
import type { Member, MemberKey, PeerHandler, PeerTransport } from "@caucus/raft";
import {
  createRpcServer,
  GrpcNodeCalls,
  GrpcPeerTransport,
  type LocalPeer,
  type NodeCallHandler,
  type NodeCalls,
  PeerRegistry,
  type PeerReleases,
  type ReceiptBook,
  RPC_DEFAULTS,
  type RpcConfig,
  type RpcConnections,
  type RpcServer,
} from "@caucus/rpc";
import type { NodeSecurity } from "@caucus/security";
import { stretchedMs } from "./deadlines.ts";

export interface NodeRpcOptions {
  /** Handles calls from other nodes. */
  readonly handler: NodeCallHandler;
  readonly receipts: ReceiptBook;
  readonly releases: PeerReleases;
  readonly rng: Rng;
  readonly logger: Logger;
  /** Undefined on a node without a secret. */
  readonly security?: NodeSecurity | undefined;
  /** Called after messages from a peer have woken the process, so that other work can share the wake-up. */
  readonly woken?: () => void;
}

/**
 * Raft's transport. `setPeers` names the peers; the transport tracks their addresses and whether
 * they respond.
 */
export interface NodeTransport extends PeerTransport, Partial<Pick<GrpcPeerTransport, "traffic">> {
  setPeers(members: readonly Member[]): void;
  /** Suggests an address for a member, to be tried while the member can't be reached. */
  suggest(key: MemberKey, address: string): void;
  /**
   * The peer's address according to the latest handshake: the one at which this node reached it, or
   * the one that the peer reported. Undefined if there was no handshake.
   */
  addressOf(key: MemberKey): string | undefined;
  /** Time since the peer was last reachable, in ms; 0 while it is. */
  silentMs(key: MemberKey): number;
}

export type NodeConnections = Pick<RpcConnections, "counts" | "setStrangersMax">;

/** Connects one node with the others: both ends of every call, stream and snapshot. */
export interface NodeRpc {
  readonly calls: NodeCalls;
  /** Number of connections that were slowed down or closed because they sent too much. */
  readonly connectionsSlowed: number;
  /** Connections that others have opened to this node. */
  readonly connections: NodeConnections;
  /** Call once, as soon as the node belongs to a cluster. `down`: nobody listens at a member's address. */
  openTransport(self: LocalPeer, down: (key: MemberKey) => void): NodeTransport;
  /**
   * Messages from peers are refused until a handler is set, and again once it is set to undefined.
   */
  /** `driver` is what the handler passes messages on to. Only a simulation looks at it. */
  setPeerHandler(handler: PeerHandler | undefined, driver?: PeerHandler): void;
  /** @throws CaucusError `unavailable`, which names the address and the `option` that changes it */
  listen(address: string, option: string): Promise<unknown>;
  /** Takes over a connection that began with the HTTP/2 preface. */
  injectConnection(socket: Duplex): void;
  /** Gives running calls `graceMs` to finish, then closes all connections. */
  close(graceMs: number): Promise<void>;
}

/** {@link NodeRpc} over gRPC. */
export class GrpcNodeRpc implements NodeRpc {
  readonly calls: GrpcNodeCalls;
  readonly #options: NodeRpcOptions;
  readonly #config: RpcConfig;
  readonly #registry: PeerRegistry;
  readonly #server: RpcServer;
  #transport: GrpcPeerTransport | undefined;

  /** Without `electionTimeoutMs`, the limits suit a fast network. */
  constructor(options: NodeRpcOptions, electionTimeoutMs: number = 0) {
    const { handler, logger, receipts, security } = options;
    const config = {
      ...RPC_DEFAULTS,
      handshakeTimeoutMs: stretchedMs(RPC_DEFAULTS.handshakeTimeoutMs, electionTimeoutMs),
      keepAliveTimeoutMs: stretchedMs(RPC_DEFAULTS.keepAliveTimeoutMs, electionTimeoutMs),
    };
    const registry = new PeerRegistry(receipts);
    registry.releases = options.releases;
    this.calls = new GrpcNodeCalls(config, security, registry.reach);
    this.#options = options;
    this.#config = config;
    this.#registry = registry;
    this.#server = createRpcServer({ handler, registry, config, logger, security });
  }

  get connectionsSlowed(): number {
    return this.#server.connectionsSlowed;
  }

  get connections(): NodeConnections {
    return this.#server.connections;
  }

  openTransport(self: LocalPeer, down: (key: MemberKey) => void): NodeTransport {
    const { logger, rng, security } = this.#options;
    this.#transport = new GrpcPeerTransport({
      self,
      down,
      config: this.#config,
      registry: this.#registry,
      rng,
      logger,
      security,
    });
    return this.#transport;
  }

  setPeerHandler(handler: PeerHandler | undefined): void {
    const { woken } = this.#options;
    this.#server.setPeerHandler(handler && woken ? withWakeUps(handler, woken) : handler);
  }

  listen(address: string, option: string): Promise<string> {
    return this.#server.listen(address, option);
  }

  injectConnection(socket: Duplex): void {
    this.#server.injectConnection(socket);
  }

  async close(graceMs: number): Promise<void> {
    await this.#server.close(graceMs);
    this.#transport?.close();
    this.calls.close();
  }
}

function withWakeUps(handler: PeerHandler, woken: () => void): PeerHandler {
  return {
    receive(messages) {
      handler.receive(messages);
      woken();
    },
    refused: (from, why) => handler.refused(from, why),
    receiveSnapshot: (header) => handler.receiveSnapshot(header),
    snapshotReceived: (header, install) => handler.snapshotReceived(header, install),
  };
}
