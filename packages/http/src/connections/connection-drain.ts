/**
 * Closes connections when the server stops. A client with a keep-alive connection may send its next
 * request at any time. If the connection were cut at that moment, the client could not know whether
 * the request was executed. So requests that still arrive are answered, with `Connection: close`,
 * and a connection is cut only after it has been idle for a moment.
 */
import { Server as TcpServer } from "node:net";
import { setImmediate as endOfTurn, setTimeout as sleep } from "node:timers/promises";
import { type Connections, QUIET_MS } from "@caucus/server";
import type { FastifyInstance } from "fastify";

/** How often a stopping server checks its connections, in ms. */
const LOOK_MS = 10;

/** The server stops listening once no client has connected for this long, in ms. */
const LULL_MS = 5;

/** The server stops listening after this time in any case, in ms. */
const LISTEN_MS_MAX = 100;

export class ConnectionDrain {
  /** The servers of further addresses, which pass their connections to the app's. */
  readonly further: TcpServer[] = [];
  readonly #app: FastifyInstance;
  readonly #connections: Connections;
  /** Set when the server begins to stop; resolves when it no longer listens. */
  #listeningEnds: Promise<void> | undefined;

  constructor(app: FastifyInstance, connections: Connections) {
    this.#app = app;
    this.#connections = connections;
    app.addHook("onSend", (request, reply, _payload, done) => {
      if (this.#listeningEnds === undefined) {
        done();
        return;
      }
      void this.#listeningEnds.then(() => {
        const isLast = connections.openRequests(request.raw.socket) === 1;
        if (isLast) reply.header("connection", "close");
        done();
      });
    });
  }

  /**
   * Stops accepting connections; from then on, every answer is the last one on its connection. When
   * a server stops listening, the operating system resets the connections that it has not accepted
   * yet. So this first waits until no new connections arrive. Answers are held back until then,
   * because many clients reconnect as soon as they have received their answer.
   */
  stopListening(): Promise<void> {
    this.#listeningEnds ??= this.#stopListening();
    return this.#listeningEnds;
  }

  async #stopListening(): Promise<void> {
    const { server } = this.#app;
    const endMs = performance.now() + LISTEN_MS_MAX;
    let isLull = false;
    server.on("connection", () => {
      isLull = false;
    });
    while (!isLull && performance.now() < endMs) {
      isLull = true;
      await sleep(LULL_MS);
      // Let the event loop look for new connections before the next check.
      await endOfTurn();
    }
    // The `close` of an HTTP server would also cut all idle connections.
    for (const each of [server, ...this.further]) TcpServer.prototype.close.call(each);
  }

  /**
   * Call this once the server has stopped accepting connections. Cuts each connection as soon as it
   * is quiet. After `graceMs`, cuts all that are left. Resolves when all are closed. Idle
   * connections are kept for a moment too: clients that another node has just turned away may use
   * them next.
   */
  async finish(graceMs: number): Promise<void> {
    const beginMs = performance.now();
    const endMs = beginMs + graceMs;
    for (;;) {
      const sockets = this.#connections.all();
      if (sockets.length === 0) return;
      // Check only after the event loop has read everything that has arrived.
      await endOfTurn();
      const nowMs = performance.now();
      const mayCutQuiet = nowMs >= beginMs + QUIET_MS;
      for (const socket of sockets) {
        const isQuiet = mayCutQuiet && this.#connections.isQuiet(socket);
        if (isQuiet || nowMs >= endMs) socket.destroy();
      }
      await sleep(LOOK_MS);
    }
  }
}
