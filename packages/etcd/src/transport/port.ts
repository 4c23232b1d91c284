/** The port of the etcd API: gRPC, and the gateway over both versions of HTTP. */
import type { Server as Http } from "node:http";
import { createServer, type Server } from "node:net";
import type { Address, RoomCounts } from "@caucus/base";
import { GrpcConnection, refusalOfConnection, trailersOf } from "@caucus/grpc";
import { identityOf } from "@caucus/security";
import {
  type Connections,
  clientAddress,
  drainHttp1,
  Listener,
  listenOn,
  type Newcomer,
  parseInTurns,
} from "@caucus/server";
import { Status } from "../calls/status.ts";
import { createGateway, createHttp1Server } from "./gateway.ts";
import { GrpcSessions } from "./grpc-sessions.ts";
import type { PortParts } from "./port-parts.ts";

/** For how long a client can read why it is refused. */
const LINGER_MS = 5_000;
/** A client that has vanished would keep its watches for ever. */
const KEEP_ALIVE_MS = 60_000;

const NEEDS_TLS = "this node requires TLS; use https://";
const NEEDS_CERTIFICATE = "this port requires a client certificate";
const FULL = new Status("unavailable", "caucus: all connections are in use");

export class Port {
  readonly grpc: GrpcSessions;
  readonly #parts: PortParts;
  readonly #servers: Server[] = [];
  readonly #listener: Listener;
  readonly #gateway: Http;
  readonly #connections: Connections;
  #isClosing = false;

  constructor(parts: PortParts) {
    const { config, lane, metrics } = parts.server;
    const { access, security, slices } = config;
    const { connections } = parts;
    this.#parts = parts;
    this.#connections = connections;
    this.setMax(parts.config.connectionsMax);
    const servePlain = createGateway(parts);
    this.grpc = new GrpcSessions(parts, servePlain);
    this.#gateway = createHttp1Server(servePlain);
    drainHttp1(this.#gateway);
    this.#gateway.prependListener("request", ({ socket }, response) => {
      connections.begin(socket);
      response.on("close", () => {
        connections.end(socket);
        if (this.#isClosing) socket.destroySoon();
      });
    });
    // Python's client looks at a new connection only every 5 s, so it gets the time of a request.
    const timeoutMs = parts.config.patienceMs;
    const handshake = { prefersHttp2: true, timeoutMs };
    this.#listener = new Listener(
      { access, connections, lane, security, slices, handshake, sniffTimeoutMs: timeoutMs },
      {
        serve: (newcomer) => this.#serve(newcomer),
        refuse: (newcomer, limit) =>
          limit === undefined ? this.#deny(newcomer, NEEDS_TLS) : refuse(newcomer, FULL),
      },
    );
    metrics.countConnections(() => ({ etcd: this.counts() }));
  }

  counts(): RoomCounts {
    const { http: clients, undecided } = this.#connections.counts();
    return { ...clients, open: clients.open + undecided.open };
  }

  setMax(max: number, newcomers: number = Number.POSITIVE_INFINITY): void {
    this.#connections.setMax({ clients: max, newcomers, limit: "connections_max" });
  }

  async listen(address: Address): Promise<Address> {
    const { logger } = this.#parts.server.config;
    const lost = ({ message }: Error): void => logger.warn(`connection lost: ${message}`);
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    const tcp = createServer(options, (socket) => this.#listener.accept(socket));
    this.#servers.push(tcp);
    const bound = await listenOn(tcp, address, "--etcd-addr", lost);
    this.#parts.server.hostNames.listensOn(bound);
    // This starts the timer with which Node enforces its timeouts.
    this.#gateway.emit("listening");
    return bound;
  }

  /** Lets calls in progress finish, for `graceMs` at most. */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    const closed = this.#servers.map((tcp) => new Promise((resolve) => tcp.close(resolve)));
    this.#connections.cutNewcomers();
    this.grpc.drain();
    this.#gateway.close();
    const cut = setTimeout(() => this.#connections.cut(Number.POSITIVE_INFINITY), graceMs);
    await Promise.all(closed);
    clearTimeout(cut);
  }

  #deny(newcomer: Newcomer, why: string): void {
    const address = clientAddress(newcomer.socket.remoteAddress) ?? "";
    const client = { address, user: undefined, why };
    this.#parts.server.refusals.clients.note(client, "a connection to the etcd port");
    refuse(newcomer, new Status("failedPrecondition", `caucus: ${why}`));
  }

  #serve(newcomer: Newcomer): void {
    const { isHttp2, socket } = newcomer;
    const identity = identityOf(socket);
    if (this.#parts.config.requiresCertificate === true && identity.kind === "none") {
      this.#deny(newcomer, identity.refusal?.message ?? NEEDS_CERTIFICATE);
      return;
    }
    socket.on("error", () => socket.destroy());
    if (isHttp2) this.grpc.accept(socket);
    else {
      this.#gateway.emit("connection", socket);
      // H34: also what is dropped after a refusal is read in turns.
      parseInTurns(socket, this.#parts.server.config.slices);
      socket.resume();
    }
  }
}

/** Says why, in the protocol of the client. */
function refuse({ isHttp2, socket }: Newcomer, status: Status): void {
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.on("error", () => {});
  if (isHttp2 && status !== FULL) {
    // Clients do not show the text of a GOAWAY, and would try again until their deadline.
    const connection: GrpcConnection = new GrpcConnection(socket, {
      accept: (stream) => {
        stream.finish(trailersOf(status));
        connection.drain();
      },
    });
    return;
  }
  const { message } = status;
  const line = status === FULL ? "503 Service Unavailable" : "400 Bad Request";
  const head = `HTTP/1.1 ${line}\r\nconnection: close\r\ncontent-length: ${Buffer.byteLength(message)}\r\n\r\n`;
  socket.end(isHttp2 ? Buffer.concat(refusalOfConnection(message)) : head + message).resume();
}
