import type { Forwarder } from "@caucus/agent";
import type { ClusterAdministration, NodeInspection } from "@caucus/node";
import type { Connections, Server } from "@caucus/server";
import type { Problem } from "@caucus/server/http";
import type { FastifyReply } from "fastify";
import type { Gate } from "./auth/gate.ts";
import type { HttpServerConfig } from "./options.ts";
import type { DialectName } from "./schemas/dialect-names.ts";
import type { TypedApp } from "./schemas/schema-types.ts";

/** The services and settings that the routes use. */
export interface RouteContext {
  /** The dialects that this server serves. */
  readonly dialects: readonly Dialect[];
  /** On a node without Raft, it refuses every call. Keys and leases are in `request.caller`. */
  readonly administration: ClusterAdministration;
  readonly node: NodeInspection;
  /** Undefined on a node with Raft, which answers everything itself. */
  readonly forwarder: Forwarder | undefined;
  readonly config: HttpServerConfig;
  readonly connections: Pick<Connections, "warnings">;
  readonly server: Server;
  readonly gate: Gate;
}

/** The API of another program, which this server offers in addition to its own. */
export interface Dialect {
  readonly name: DialectName;
  /** A sentence for the OpenAPI document, without the full stop. Absent if that leaves it out. */
  readonly summary?: string;
  /**
   * Whether only nodes that gossip serve this dialect. If so, `/` also shows the state of gossip.
   */
  readonly isOfGossip: boolean;
  /** Called twice: with an empty prefix, for the root, and with the dialect's own prefix. */
  register(app: TypedApp, context: RouteContext, prefix: string): void;
  /**
   * Refuses an unknown path or a wrong method in the format of this dialect. Returns undefined if
   * `path` does not belong to the dialect.
   */
  refuse?(path: string, problem: Problem, reply: FastifyReply): FastifyReply | undefined;
}
