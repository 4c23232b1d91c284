/** The port of the etcd API: gRPC, and the gateway over both versions of HTTP. */
import type { Server as Http } from "node:http";
import { createServer, type Server } from "node:net";
import type { Address, RoomCounts } from "@caucus/base";
import { refusalOfConnection } from "@caucus/grpc/internal";
import { parseInTurns } from "@caucus/server";
import { type Connections, Listener, listenOn, type Newcomer } from "@caucus/server/internal";
import { createGateway, createHttp1Server } from "./gateway.ts";
import { GrpcSessions } from "./grpc-sessions.ts";
import type { PortParts } from "./port-parts.ts";

/** For how long a client can read why it is refused. */
const LINGER_MS = 5_000;
/** A client that has vanished would keep its watches for ever. */
const KEEP_ALIVE_MS = 60_000;

export class Port {
  readonly grpc: GrpcSessions;
  readonly #parts: PortParts;
  readonly #tcp: Server;
  readonly #gateway: Http;
  readonly #connections: Connections;
  #isClosing = false;

  constructor(parts: PortParts) {
    const { config, lane, metrics } = parts.server;
    const { security, slices } = config;
    const { connections } = parts;
    this.#parts = parts;
    this.#connections = connections;
    this.setMax(parts.config.connectionsMax);
    const servePlain = createGateway(parts);
    this.grpc = new GrpcSessions(parts, servePlain);
    this.#gateway = createHttp1Server(servePlain);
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
    const listener = new Listener(
      { connections, lane, security, slices, handshake, sniffTimeoutMs: timeoutMs },
      { serve: (newcomer) => this.#serve(newcomer), refuse },
    );
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    this.#tcp = createServer(options, (socket) => listener.accept(socket));
    metrics.countConnections(() => ({ etcd: this.counts() }));
  }

  counts(): RoomCounts {
    const { http: clients, undecided } = this.#connections.counts();
    return { ...clients, open: clients.open + undecided.open };
  }

  setMax(max: number): void {
    const newcomers = Math.ceil(max / 8);
    this.#connections.setMax({ clients: max, newcomers, limit: "connections_max" });
  }

  async listen(address: Address): Promise<Address> {
    const { logger } = this.#parts.server.config;
    const lost = ({ message }: Error): void => logger.warn(`connection lost: ${message}`);
    const bound = await listenOn(this.#tcp, address, "--etcd-addr", lost);
    // This starts the timer with which Node enforces its timeouts.
    this.#gateway.emit("listening");
    return bound;
  }

  /** Lets calls in progress finish, for `graceMs` at most. */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    const closed = new Promise((resolve) => this.#tcp.close(resolve));
    this.#connections.cutNewcomers();
    this.grpc.drain();
    this.#gateway.close();
    const cut = setTimeout(() => this.#connections.cut(Number.POSITIVE_INFINITY), graceMs);
    await closed;
    clearTimeout(cut);
  }

  #serve({ isHttp2, socket }: Newcomer): void {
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
function refuse({ isHttp2, socket }: Newcomer, limit: string | undefined): void {
  const status = limit === undefined ? "400 Bad Request" : "503 Service Unavailable";
  const text = `caucus: ${limit === undefined ? "this node requires TLS; use https://" : "all connections are in use"}`;
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-length: ${text.length}\r\n\r\n`;
  socket
    .on("error", () => {})
    .end(isHttp2 ? Buffer.concat(refusalOfConnection(text)) : head + text)
    .resume();
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}
