import { once } from "node:events";
import { type AddressInfo, createServer, type Server as NetServer } from "node:net";
import type { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import {
  type Address,
  CaucusError,
  formatAddress,
  type Logger,
  listenError,
  parseAddress,
  peerTimeout,
  silentLogger,
} from "@caucus/base";
import type { MemberKey } from "@caucus/raft";
import { beginsTls, HANDSHAKE_MS, identityOf, type NodeSecurity } from "@caucus/security";
import { CallGuard } from "./calls/call-guard.ts";
import { GrpcNodeCalls } from "./calls/grpc-node-calls.ts";
import { type NodeCallServing, serveNodeCalls } from "./calls/node-call-service.ts";
import type { NodeCallHandler } from "./calls/node-calls.ts";
import { type GrpcServer, route } from "./grpc/grpc-server.ts";
import type { ServerCall } from "./grpc/server-call.ts";
import { ConnectionPacer, PacedConnection } from "./limits/connection-pacer.ts";
import { RpcConnections } from "./limits/rpc-connections.ts";
import type { PeerAnswerMessage, PeerMessage } from "./messages/proto-types.ts";
import { peerService } from "./messages/service-definitions.ts";
import { IncomingStream } from "./peers/incoming-stream.ts";
import type { ServedPeer, ServerContext } from "./peers/server-context.ts";
import { receiveSnapshot } from "./peers/snapshot-service.ts";
import type { PeerRegistry } from "./receipts/peer-registry.ts";
import { RPC_DEFAULTS, type RpcConfig } from "./rpc-config.ts";

/**
 * Limit on connections waiting to be accepted. Beyond it, a member's attempt gets no answer, and
 * the member's system retries only after a second.
 */
const BACKLOG = 4_096;

/** However short the grace is, the last replies have this long to leave the sockets, in ms. */
const FLUSH_MS = 100;

/** A caller that is not a member keeps its connection just long enough to be told so, in ms. */
const REFUSED_MS = 5_000;

export interface RpcServerOptions {
  /** Handles calls from other nodes. Also supplies this node's identity at each handshake. */
  readonly handler: NodeCallHandler;
  /** Shared with the transport of this node. */
  readonly registry: PeerRegistry;
  /** Default: RPC_DEFAULTS. */
  readonly config?: RpcConfig;
  /** Default: none, so all connections are plain and anybody may call. */
  readonly security?: NodeSecurity | undefined;
  readonly logger?: Logger;
}

/** The gRPC server of a node. It serves its own port, sockets that are passed to it, or both. */
export interface RpcServer {
  /** Without a handler, peers are refused. */
  setPeerHandler(handler: ServedPeer | undefined): void;
  /**
   * Listens on `host:port`, and resolves to the address with the actual port. Rejects with
   * CaucusError `unavailable`, which names the address and the `option` that changes it.
   */
  listen(address: string, option?: string): Promise<string>;
  /** Connections on all ports. */
  readonly connections: Pick<RpcConnections, "counts" | "setStrangersMax">;
  /** Takes over a connection that started with the HTTP/2 preface, or with a TLS handshake. */
  injectConnection(socket: Duplex): void;
  /** Number of connections that were slowed down or closed because they sent too much. */
  readonly connectionsSlowed: number;
  /** Gives open calls `graceMs` (default 1,000) to finish, then ends them. */
  close(graceMs?: number): Promise<void>;
}

export function createRpcServer(options: RpcServerOptions): RpcServer {
  return new NodeServer(options);
}

/** All connections come in through `injectConnection`, so every socket is known when the server closes. */
class NodeServer implements RpcServer {
  readonly #logger: Logger;
  readonly #security: NodeSecurity | undefined;
  readonly #server: GrpcServer;
  readonly #pacer: ConnectionPacer;
  /** For calling a member back, to check that a call in its name really came from it. */
  readonly #calls: GrpcNodeCalls;
  readonly #streams: PeerStreams;
  readonly #serving: NodeCallServing;
  readonly #listeners: Set<NetServer> = new Set();
  readonly connections: RpcConnections = new RpcConnections();
  #peerHandler: ServedPeer | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: RpcServerOptions) {
    const { handler, registry, security, config = RPC_DEFAULTS, logger = silentLogger } = options;
    this.#logger = logger;
    this.#calls = new GrpcNodeCalls(config, security, registry.reach);
    this.#security = security;
    const guard = new CallGuard(security, this.connections);
    const context: ServerContext = {
      config,
      registry,
      logger,
      guard,
      calls: this.#calls,
      connections: this.connections,
      identify: () => handler.identify(),
      mistakenFor: (expectedKey, caller) => handler.mistakenFor?.(expectedKey, caller),
      peerHandler: () => this.#peerHandler,
    };
    this.#pacer = new ConnectionPacer(logger, (socket) =>
      this.connections.isPeer(socket) ? config.grpcMessageBytesMax : undefined,
    );
    this.#streams = new PeerStreams(context);
    this.#serving = serveNodeCalls(handler, guard, (why) =>
      this.#peerHandler?.refused?.(undefined, why),
    );
    this.#server = guard.createServer(config, [
      route(peerService.Messages, (call) => this.#streams.serve(call)),
      route(peerService.Snapshot, (call) => receiveSnapshot(context, call)),
      ...this.#serving.routes,
    ]);
  }

  get connectionsSlowed(): number {
    return this.#pacer.slowed;
  }

  setPeerHandler(handler: ServedPeer | undefined): void {
    this.#peerHandler = handler;
    if (handler === undefined) this.#streams.close();
  }

  async listen(address: string, option = "the rpc address"): Promise<string> {
    const { host, port } = addressOf(address);
    const listener = createServer({ noDelay: true }, (socket) => this.injectConnection(socket));
    listener.listen({ port, host, backlog: BACKLOG });
    try {
      await once(listener, "listening");
    } catch (cause) {
      throw listenError(cause, address, option);
    }
    this.#listeners.add(listener);
    // A connection could not be accepted, most likely because no file descriptor was left.
    listener.on("error", ({ message }) => this.#logger.warn(`connection lost: ${message}`));
    const bound = listener.address() as AddressInfo;
    return formatAddress({ host, port: bound.port });
  }

  injectConnection(socket: Duplex): void {
    // The calls on a connection handle its failure.
    socket.on("error", () => {});
    if (this.#closing !== undefined || socket.destroyed || !this.connections.enter(socket)) {
      socket.destroy();
    } else if (this.#security === undefined) this.#serve(socket);
    else if (socket instanceof TLSSocket) {
      if (identityOf(socket).kind !== "member") closeAfter(REFUSED_MS, socket);
      this.#serve(socket);
    } else this.#secure(socket, this.#security);
  }

  /** The first byte tells whether a connection begins TLS. */
  #secure(socket: Duplex, security: NodeSecurity): void {
    const cancel = closeAfter(HANDSHAKE_MS, socket);
    socket.resume().once("data", (bytes: Buffer) => {
      cancel();
      socket.pause().unshift(bytes);
      if (beginsTls(bytes)) {
        security.accept(socket, (secured) => {
          this.connections.leave(socket);
          this.injectConnection(secured);
        });
      } else if (this.#closing === undefined && security.admitPlain(socket)) this.#serve(socket);
      else socket.destroy();
    });
  }

  #serve(socket: Duplex): void {
    this.#server.serve(socket, new PacedConnection(socket, this.#pacer));
  }

  close(graceMs = 1_000): Promise<void> {
    this.#closing ??= this.#close(graceMs);
    return this.#closing;
  }

  async #close(graceMs: number): Promise<void> {
    this.setPeerHandler(undefined);
    this.#calls.close();
    const released = [...this.#listeners].map(
      (listener) => new Promise((resolve) => listener.close(resolve)),
    );
    this.#serving.drain();
    await within(Math.max(graceMs, FLUSH_MS), this.#server.drain());
    for (const socket of this.connections.all()) socket.destroy();
    this.connections.close();
    await Promise.all(released);
  }
}

function closeAfter(limitMs: number, socket: Duplex): () => void {
  const cancel = peerTimeout(limitMs, () => socket.destroy());
  socket.once("close", cancel);
  return cancel;
}

/** Resolves when `work` has resolved, or after `limitMs`. */
function within(limitMs: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs);
    void work.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}

/** @throws CaucusError `invalid_argument` unless `text` is `host:port` or `[ipv6]:port` */
function addressOf(text: string): Address {
  const address = parseAddress(text, 0);
  if (address !== undefined) return address;
  const message = `address must be host:port with a port from 0 to 65535, not ${JSON.stringify(text)}`;
  throw new CaucusError("invalid_argument", message);
}

/** Open streams, by the key that the handshake proved. A newer stream ends the older one. */
class PeerStreams {
  readonly #context: ServerContext;
  readonly #streams: Map<MemberKey, IncomingStream> = new Map();

  constructor(context: ServerContext) {
    this.#context = context;
  }

  serve(call: ServerCall<PeerMessage, PeerAnswerMessage>): void {
    new IncomingStream(call, this.#context, this.#streams).begin();
  }

  /** Ends all streams, so that the callers see that this node is leaving. */
  close(): void {
    for (const stream of this.#streams.values()) stream.end();
    this.#streams.clear();
  }
}
