/** The listening socket: TLS, the limits on connections, and whether one is gRPC or HTTP/1.1. */
import { once } from "node:events";
import type { Server as Http } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { ConnectionRoom, formatAddress, listenError, type RoomCounts } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import { beginsTls, type NodeSecurity } from "@caucus/security";
import { ClientShares, parseInTurns, sniff } from "@caucus/server";
import { createGateway } from "./gateway.ts";
import { GrpcSessions } from "./grpc-sessions.ts";
import type { PortParts } from "./port-parts.ts";

/** Connections whose protocol is not known yet, and the time that they have to show it. */
const NEWCOMERS_MAX = 1_024;
const SNIFF_TIMEOUT_MS = 5_000;
/** A connection without a call can be replaced after this long. */
const QUIET_MS = 500;
const BACKLOG = 4_096;
/** A client that has vanished would keep its watches for ever. */
const KEEP_ALIVE_MS = 60_000;

export class Port {
  readonly #parts: PortParts;
  readonly #listener: Server;
  readonly #gateway: Http;
  readonly #grpc: GrpcSessions;
  readonly #newcomers: ConnectionRoom<Socket>;
  readonly #clients: ConnectionRoom<Socket>;
  readonly #shares: ClientShares;
  #isClosing = false;

  constructor(parts: PortParts) {
    const { config, server } = parts;
    const nowMs = (): number => performance.now();
    this.#parts = parts;
    this.#newcomers = new ConnectionRoom({ max: NEWCOMERS_MAX, quietMs: 0, nowMs });
    this.#clients = new ConnectionRoom({ max: config.connectionsMax, quietMs: QUIET_MS, nowMs });
    this.#shares = new ClientShares(this.#clients);
    this.setMax(config.connectionsMax);
    this.#grpc = new GrpcSessions(parts, this.#clients);
    this.#gateway = createGateway(parts);
    this.#gateway.prependListener("request", ({ socket }, response) => {
      this.#clients.begin(socket);
      response.on("close", () => {
        this.#clients.end(socket);
        if (this.#isClosing) socket.destroySoon();
      });
    });
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    this.#listener = createServer(options, (socket) => {
      server.config.slices.connectionCame();
      this.#receive(socket, server.config.security);
    });
    server.metrics.countConnections(() => ({ etcd: this.counts() }));
  }

  counts(): RoomCounts {
    const counts = this.#clients.counts();
    return { ...counts, open: counts.open + this.#newcomers.size };
  }

  /** Newcomers can take the places that clients leave free, and a few more. */
  setMax(max: number): void {
    this.#clients.setMax(max);
    const extra = Math.min(NEWCOMERS_MAX, Math.ceil(max / 8));
    this.#newcomers.setMax(extra + Math.max(0, max - this.#clients.size));
  }

  async listen(host: string, port: number): Promise<AddressInfo> {
    try {
      this.#listener.listen({ host: (await resolveHost(host))[0], port, backlog: BACKLOG });
      await once(this.#listener, "listening");
    } catch (thrown) {
      throw listenError(thrown, formatAddress({ host, port }), "--etcd-addr");
    }
    const { logger } = this.#parts.server.config;
    this.#listener.on("error", ({ message }) => logger.warn(`connection lost: ${message}`));
    // This starts the timer with which Node enforces its timeouts.
    this.#gateway.emit("listening");
    return this.#listener.address() as AddressInfo;
  }

  /** Lets calls in progress finish, for `graceMs` at most. */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    const closed = new Promise((resolve) => this.#listener.close(resolve));
    for (const socket of [...this.#newcomers]) socket.destroy();
    this.#grpc.drain();
    this.#gateway.close();
    const cut = setTimeout(() => this.#clients.cut(this.#clients.size), graceMs);
    await closed;
    clearTimeout(cut);
  }

  /** `security` is undefined inside of TLS, and on a node without a secret. */
  #receive(socket: Socket, security: NodeSecurity | undefined): void {
    socket.on("error", () => socket.destroy());
    this.setMax(this.#clients.counts().max);
    // A connection that was reset has no address. Node remembers one that was read once.
    if (socket.remoteAddress === undefined || this.#isClosing || !this.#newcomers.enter(socket)) {
      socket.destroy();
      return;
    }
    socket.once("close", () => this.#newcomers.leave(socket));
    sniff(socket, SNIFF_TIMEOUT_MS, (isHttp2, bytes, handOver) => {
      this.#parts.server.lane.run(socket, "connecting", (busy) => {
        if (!handOver()) return;
        if (security !== undefined && beginsTls(bytes)) {
          security.accept(socket, (secured) => {
            this.#newcomers.leave(socket);
            this.#receive(secured, undefined);
          });
        } else if (security?.admitPlain(socket) === false) {
          refuse(socket, isHttp2, "400 Bad Request", "this node requires TLS; use https://");
        } else if (busy !== undefined || !this.#admit(socket)) {
          refuse(socket, isHttp2, "503 Service Unavailable", "all connections are in use");
        } else if (isHttp2) this.#grpc.accept(socket);
        else this.#serveGateway(socket);
      });
    });
  }

  /** H34: also what is dropped after a refusal is read in turns. In gRPC, the windows see to that. */
  #serveGateway(socket: Socket): void {
    this.#gateway.emit("connection", socket);
    parseInTurns(socket, this.#parts.server.config.slices);
    socket.resume();
  }

  #admit(socket: Socket): boolean {
    const isAdmitted = this.#shares.enter(socket);
    if (isAdmitted) this.#newcomers.leave(socket);
    return isAdmitted;
  }
}

/** An empty SETTINGS frame, which must come before GOAWAY. */
const SETTINGS = Buffer.from("000000040000000000", "hex");
const GOAWAY = 7;
const REFUSED_STREAM = 7;

/** Says why, in the protocol of the client. */
function refuse(socket: Socket, isHttp2: boolean, status: string, reason: string): void {
  const text = `caucus: ${reason}`;
  const goAway = Buffer.alloc(17);
  goAway.writeUIntBE(8 + text.length, 0, 3);
  goAway[3] = GOAWAY;
  goAway[16] = REFUSED_STREAM;
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-length: ${text.length}\r\n\r\n`;
  socket.write(isHttp2 ? Buffer.concat([SETTINGS, goAway]) : head);
  socket.end(text).resume();
  setTimeout(() => socket.destroy(), SNIFF_TIMEOUT_MS).unref();
}
