import { createServer, type Server, type Socket } from "node:net";
import { type Connections, listenOn, type ProbeLane } from "@caucus/server";
import { problemOf, sendProblem } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { HttpAddress } from "../options.ts";

const NOT_SERVED = "this port serves only health checks and metrics";

/**
 * H38: a second port, which serves only health checks and metrics. The operating system queues new
 * connections by port, and Node.js accepts one per turn of the event loop. So on the main port a
 * health check waits for all who connected before it, and on this port for other health checks
 * only.
 */
export class HealthPort {
  readonly #connections: Pick<Connections, "arrivedForHealth">;
  readonly #lane: Pick<ProbeLane, "exempt">;
  readonly #sockets = new WeakSet<Socket>();
  readonly #lost: (error: Error) => void;
  #server: Server | undefined;

  /** `lost` is called when a connection could not be accepted. */
  constructor(
    connections: Pick<Connections, "arrivedForHealth">,
    lane: Pick<ProbeLane, "exempt">,
    lost: (error: Error) => void,
  ) {
    this.#connections = connections;
    this.#lane = lane;
    this.#lost = lost;
  }

  /** Answers a request on this port that is no health check. */
  refuseOthers(request: FastifyRequest, reply: FastifyReply): FastifyReply | undefined {
    if (!this.has(request) || request.context.route.kind === "probe") return undefined;
    // Node.js leaves a connection open after a WebSocket handshake, even a refused one.
    reply.raw.once("finish", () => request.raw.socket.destroySoon());
    return sendProblem(reply.header("connection", "close"), problemOf("not_found", NOT_SERVED));
  }

  /** Whether the request came over this port. */
  has({ raw }: FastifyRequest): boolean {
    return this.#server !== undefined && this.#sockets.has(raw.socket);
  }

  get address(): HttpAddress | undefined {
    const address = this.#server?.address() ?? undefined;
    if (address === undefined || typeof address === "string") return undefined;
    return { host: address.address, port: address.port };
  }

  /** `serve` treats a socket like a new connection of the HTTP server. */
  async listen(address: HttpAddress, serve: (socket: Socket) => void): Promise<void> {
    // With the options that the HTTP server gives its own sockets.
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      if (!this.#connections.arrivedForHealth(socket)) {
        socket.destroy();
        return;
      }
      this.#sockets.add(socket);
      this.#lane.exempt(socket);
      serve(socket);
    });
    await listenOn(this.#server, address, "--health-addr", this.#lost);
  }

  /** Accepts no further connections. */
  close(): void {
    this.#server?.close();
  }
}
