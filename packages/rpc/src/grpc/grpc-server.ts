import type { Duplex } from "node:stream";
import { CaucusError } from "@caucus/base";
import { GrpcConnection, type Pacer } from "@caucus/grpc";
import type { MethodDefinition } from "../messages/method-definition.ts";
import type { RpcConfig } from "../rpc-config.ts";
import { trailersOfError } from "./grpc-status.ts";
import { type Arrival, type MessageMemory, ServerCall } from "./server-call.ts";
import { connectionOptions } from "./wire-rules.ts";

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

/** Passes the calls on the connections that it is given to their routes. */
export class GrpcServer {
  readonly #config: RpcConfig;
  readonly #routes: ReadonlyMap<string, Route>;
  readonly #gate: Gate;
  readonly #connections: Set<GrpcConnection> = new Set();
  #drained: (() => void) | undefined;

  constructor(config: RpcConfig, routes: readonly Route[], gate: Gate) {
    this.#config = config;
    this.#routes = new Map(routes.map((one) => [one.path, one]));
    this.#gate = gate;
  }

  serve(connection: Duplex, pacer: Pacer & MessageMemory): void {
    const { grpcMessageBytesMax: messageBytesMax } = this.#config;
    const output: GrpcConnection = new GrpcConnection(connection, {
      ...connectionOptions(this.#config),
      pacer,
      accept: (stream, headers) => {
        const arrival = { stream, connection, output, memory: pacer, messageBytesMax };
        this.#dispatch(arrival, headers.get(":path") ?? "");
      },
      closed: () => {
        this.#connections.delete(output);
        if (this.#connections.size === 0) this.#drained?.();
      },
    });
    this.#connections.add(output);
  }

  /** Takes no new calls. Resolves once the open ones have ended, and all connections are closed. */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#drained = resolve;
      if (this.#connections.size === 0) resolve();
      for (const connection of this.#connections) connection.drain();
    });
  }

  #dispatch(arrival: Arrival, path: string): void {
    const found = this.#routes.get(path);
    const refusal =
      found === undefined
        ? new CaucusError("unsupported", whyUnknown(path))
        : this.#gate(arrival, path);
    if (refusal === undefined) found?.serve(arrival);
    else arrival.stream.finish(trailersOfError(refusal));
  }
}

function whyUnknown(path: string): string {
  return /^\/(etcdserver|v3lock|v3election)pb\./.test(path)
    ? "this port does not serve the etcd API; use the port of --etcd-addr"
    : "this node does not support the call";
}
