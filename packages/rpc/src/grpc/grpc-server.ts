import {
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
} from "node:http2";
import type { Duplex } from "node:stream";
import { CaucusError } from "@caucus/base";
import type { MethodDefinition } from "../messages/method-definition.ts";
import type { RpcConfig } from "../rpc-config.ts";
import { GRPC_TYPE } from "./grpc-status.ts";
import { type Arrival, endStream, ServerCall } from "./server-call.ts";
import { keepAlive, sessionOptions } from "./sessions.ts";

export interface Route {
  readonly path: string;
  readonly serve: (arrival: Arrival) => void;
}

export function route<Request, Reply>(
  method: MethodDefinition<Request, Reply>,
  serve: (call: ServerCall<Request, Reply>) => void,
): Route {
  return { path: method.path, serve: (arrival) => serve(new ServerCall(method, arrival)) };
}

/** Why a caller may not call `path`, if it may not. It is asked before any message is read. */
export type Gate = (arrival: Arrival, path: string) => CaucusError | undefined;

/** gRPC on the connections that it is given, on bare sessions of `node:http2`. */
export class GrpcServer {
  readonly #config: RpcConfig;
  readonly #routes: ReadonlyMap<string, Route>;
  readonly #gate: Gate;
  readonly #sessions: Set<ServerHttp2Session> = new Set();

  constructor(config: RpcConfig, routes: readonly Route[], gate: Gate) {
    this.#config = config;
    this.#routes = new Map(routes.map((one) => [one.path, one]));
    this.#gate = gate;
  }

  serve(connection: Duplex): void {
    if (connection.destroyed) return;
    const session = performServerHandshake(connection, sessionOptions(this.#config));
    const { grpcMessageBytesMax: messageBytesMax } = this.#config;
    this.#sessions.add(session);
    // The calls of a session hear of its failure by their end.
    session.on("error", () => {}).on("close", () => this.#sessions.delete(session));
    session.on("stream", (stream, headers) => {
      stream.on("error", () => {});
      this.#dispatch({ stream, connection, messageBytesMax }, headers);
    });
    keepAlive(session, this.#config);
  }

  /** Takes no new calls. Resolves once the open ones have ended. */
  drain(): Promise<unknown> {
    const closing = [...this.#sessions].map(
      (session) => new Promise((resolve) => session.once("close", resolve).close()),
    );
    return Promise.all(closing);
  }

  destroy(): void {
    for (const session of this.#sessions) session.destroy();
  }

  #dispatch(arrival: Arrival, headers: IncomingHttpHeaders): void {
    const { stream } = arrival;
    // A reset or a broken frame came together with the headers.
    if (stream.closed || stream.destroyed) {
      stream.resume();
      return;
    }
    if (headers[":method"] !== "POST" || !headers["content-type"]?.startsWith(GRPC_TYPE)) {
      stream.respond({ ":status": 415 }, { endStream: true });
      endStream(stream, undefined);
      return;
    }
    const found = this.#routes.get(headers[":path"] ?? "");
    const refusal =
      found === undefined
        ? new CaucusError("unsupported", whyUnknown(headers[":path"] ?? ""))
        : this.#gate(arrival, found.path);
    if (refusal === undefined) found?.serve(arrival);
    else endStream(stream, refusal);
  }
}

function whyUnknown(path: string): string {
  return /^\/(etcdserver|v3lock|v3election)pb\./.test(path)
    ? "this port does not serve the etcd API; use the port of --etcd-addr"
    : "this node does not support the call";
}
