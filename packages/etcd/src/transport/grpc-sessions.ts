/** The HTTP/2 connections of the port. */

import type { Socket } from "node:net";
import { MEMORY } from "@caucus/base";
import { type CallStream, GrpcConnection, type Headers } from "@caucus/grpc";
import { type Connections, drainOf, followQueue } from "@caucus/server";
import type { Method } from "../calls/method.ts";
import { Status } from "../calls/status.ts";
import { unserved } from "../services/methods.ts";
import { type GrpcClient, GrpcExchange } from "./grpc-exchange.ts";
import { plainCallOf, type ServePlain } from "./plain-http2.ts";
import type { PortParts } from "./port-parts.ts";
import { type RequestLimits, requestLimits } from "./request-reader.ts";

/**
 * A member that is cut off lets a new connection wait this long. Until then, clients use their other
 * endpoints; one that has none still gets its status and local reads.
 */
const CUT_OFF_WAIT_MS = 1_000;
/** A call that comes this soon has waited for the connection, so its client has no other. */
const NO_CHOICE_MS = 50;

interface Arrival {
  readonly exchange: GrpcExchange;
  readonly path: string;
}

export class GrpcSessions {
  readonly #parts: PortParts;
  readonly #clients: Connections;
  readonly #limits: RequestLimits;
  readonly #byPath: ReadonlyMap<string, Method>;
  readonly #connections = new Map<GrpcConnection, Socket>();
  readonly #ofClosed = { bytesRead: 0, bytesWritten: 0 };
  readonly #arrived: Arrival[] = [];
  readonly #servePlain: ServePlain;
  /** Each request that waits for memory has sent up to 64 KiB unasked. */
  readonly #backlog = { bytes: 0, bytesMax: MEMORY.backlog };
  #isDraining = false;

  constructor(parts: PortParts, servePlain: ServePlain) {
    this.#parts = parts;
    this.#clients = parts.connections;
    this.#servePlain = servePlain;
    this.#limits = requestLimits(parts);
    this.#byPath = new Map(
      parts.methods.map((each) => [`/${each.about.parent.typeName}/${each.about.name}`, each]),
    );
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

  /** Of all connections so far. */
  traffic(direction: "bytesRead" | "bytesWritten"): number {
    let bytes = this.#ofClosed[direction];
    for (const socket of this.#connections.values()) bytes += socket[direction];
    return bytes;
  }

  /** Sends GOAWAY: calls in progress are finished, and new ones go to other endpoints. */
  drain(): void {
    this.#isDraining = true;
    this.#dismissAll();
  }

  #dismissAll(): void {
    for (const connection of this.#connections.keys()) connection.drain();
  }

  #serve(socket: Socket): void {
    const servedMs = performance.now();
    const { patienceMs } = this.#limits;
    const client: GrpcClient = {
      socket,
      limits: this.#limits,
      callEnded: () => this.#clients.end(socket),
      dismiss() {
        connection.drain();
        return performance.now() - servedMs > NO_CHOICE_MS;
      },
    };
    const connection: GrpcConnection = new GrpcConnection(socket, {
      accept: (stream, headers) => this.#receive(stream, headers, client),
      acceptPlain: (stream, headers) => {
        const [request, response] = plainCallOf(stream, headers, socket);
        this.#clients.begin(socket);
        response.once("close", () => this.#clients.end(socket));
        this.#servePlain(request, response);
      },
      sharedBacklog: this.#backlog,
      backlogBytesMax: 0.75 * MEMORY.backlog,
      closed: () => {
        this.#connections.delete(connection);
        this.#ofClosed.bytesRead += socket.bytesRead;
        this.#ofClosed.bytesWritten += socket.bytesWritten;
      },
      keepAlive: { intervalMs: patienceMs, timeoutMs: patienceMs },
    });
    this.#connections.set(connection, socket);
    followQueue(socket, connection);
    if (this.#isDraining) connection.drain();
    drainOf(socket)?.on("drain", () => connection.drain());
  }

  /** A call waits until the rest of this read is processed, which nearly always has its request. */
  #receive(stream: CallStream, headers: Headers, client: GrpcClient): void {
    this.#clients.begin(client.socket);
    const exchange = new GrpcExchange(stream, headers, client);
    if (this.#arrived.push({ exchange, path: headers.get(":path") ?? "" }) > 1) return;
    queueMicrotask(() => {
      for (const call of this.#arrived.splice(0)) this.#dispatch(call);
    });
  }

  #dispatch({ exchange, path }: Arrival): void {
    if (!exchange.isOpen) return;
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
