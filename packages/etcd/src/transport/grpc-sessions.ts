/** The HTTP/2 connections of the port. */
import {
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import type { Connections } from "@caucus/server/internal";
import type { Method } from "../calls/method.ts";
import { Status } from "../calls/status.ts";
import { unserved } from "../services/methods.ts";
import { type GrpcConnection, GrpcExchange } from "./grpc-exchange.ts";
import type { PortParts } from "./port-parts.ts";
import { type RequestLimits, requestLimits } from "./request-reader.ts";

const STREAMS_MAX = 1_000;
/** In MB. Node refuses new streams of a connection that has this much waiting. */
const SESSION_MEMORY_MAX = 100;
/** How much a client may send on a connection before it waits. Each stream has 64 KiB. */
const WINDOW_BYTES: number = 1_024 * 1_024;

/**
 * A member that is cut off lets a new connection wait this long. Until then, clients use their other
 * endpoints; one that has none still gets its status and local reads.
 */
const CUT_OFF_WAIT_MS = 1_000;
/** A call that comes this soon has waited for the connection, so its client has no other. */
const NO_CHOICE_MS = 50;

export class GrpcSessions {
  readonly #parts: PortParts;
  readonly #clients: Connections;
  readonly #limits: RequestLimits;
  readonly #http2: Http2Server;
  readonly #byPath: ReadonlyMap<string, Method>;
  readonly #sessions = new Set<ServerHttp2Session>();
  #isDraining = false;

  constructor(parts: PortParts, clients: Connections) {
    this.#parts = parts;
    this.#clients = clients;
    this.#limits = requestLimits(parts);
    this.#byPath = new Map(
      parts.methods.map((each) => [`/${each.about.parent.typeName}/${each.about.name}`, each]),
    );
    this.#http2 = createServer({
      settings: { maxConcurrentStreams: STREAMS_MAX },
      maxSessionMemory: SESSION_MEMORY_MAX,
    });
    parts.member.onChange(() => {
      if (parts.member.isCutOff) this.#dismissAll();
    });
  }

  accept(socket: Socket): void {
    const { member } = this.#parts;
    if (!member.isCutOff) {
      this.#serve(socket);
      return;
    }
    const serve = (): void => {
      clearTimeout(timer);
      if (forget() && !socket.destroyed) this.#serve(socket);
    };
    const timer = setTimeout(serve, CUT_OFF_WAIT_MS).unref();
    const forget = member.onChange(serve);
  }

  /** Sends GOAWAY: calls in progress are finished, and new ones go to other endpoints. */
  drain(): void {
    this.#isDraining = true;
    this.#dismissAll();
  }

  #dismissAll(): void {
    for (const session of this.#sessions) session.close();
  }

  #serve(socket: Socket): void {
    const servedMs = performance.now();
    const begin = (session: ServerHttp2Session): void => {
      const connection: GrpcConnection = {
        socket,
        limits: this.#limits,
        dismiss() {
          session.close();
          return performance.now() - servedMs > NO_CHOICE_MS;
        },
      };
      this.#sessions.add(session);
      session.on("close", () => this.#sessions.delete(session));
      session.on("stream", (stream, headers) => this.#receive(stream, headers, connection));
      session.setLocalWindowSize(WINDOW_BYTES);
      closeWhenDeaf(session, socket, this.#limits.patienceMs);
      if (this.#isDraining) session.close();
    };
    const known = socket.listenerCount("close");
    // Node hides the socket of a session behind a proxy, so the two are paired here.
    this.#http2.once("session", begin).emit("connection", socket);
    this.#http2.off("session", begin);
    // Thousands of connections can close at once, and ending all their sessions would cost a term.
    for (const ended of socket.listeners("close").slice(known) as (() => void)[]) {
      const inTurn = (): void =>
        this.#parts.server.config.slices.run("long", () => ended.call(socket));
      socket.off("close", ended).once("close", inTurn);
    }
  }

  #receive(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: GrpcConnection,
  ): void {
    // The stream closes after an error, which is all that its call needs to know.
    stream.on("error", ignore);
    if (stream.destroyed || stream.closed) return;
    const isGrpc = /^application\/grpc($|\+proto|;)/.test(headers["content-type"] ?? "");
    if (!isGrpc || headers[":method"] !== "POST") {
      stream.respond({ ":status": 415, "content-type": "text/plain" });
      if (!stream.writableEnded) stream.end("HTTP/2 is only for gRPC here; use HTTP/1.1\n");
      return;
    }
    const exchange = new GrpcExchange(stream, headers, connection);
    this.#clients.begin(connection.socket);
    exchange.onClose(() => this.#clients.end(connection.socket));
    const path = headers[":path"] ?? "";
    const method = this.#byPath.get(path);
    if (method !== undefined) this.#parts.dispatcher.dispatch(method, exchange);
    else exchange.end(unserved(path) ?? this.#unknown(path));
  }

  #unknown(path: string): Status {
    const [, service = "", name = ""] = path.slice(0, 200).split("/");
    const isKnown = this.#parts.methods.some(({ about }) => about.parent.typeName === service);
    const what = isKnown ? `method ${name} for service` : "service";
    return new Status("unimplemented", `unknown ${what} ${service}`);
  }
}

function ignore(): void {}

/**
 * After a broken frame, Node sends GOAWAY and stops reading, but says nothing and keeps the socket and
 * its streams for ever. Only a ping reveals that. It also finds a client that reads nothing at all.
 */
function closeWhenDeaf(session: ServerHttp2Session, socket: Socket, patienceMs: number): void {
  let isAwaited = false;
  const timer = setInterval(() => {
    if (isAwaited || session.destroyed) socket.destroy();
    else {
      isAwaited = true;
      session.ping(() => {
        isAwaited = false;
      });
    }
  }, patienceMs).unref();
  socket.once("close", () => clearInterval(timer));
}
