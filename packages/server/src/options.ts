import { type Logger, processScheduler, type Scheduler, silentLogger } from "@caucus/base";
import type {
  AccessControl,
  Backups,
  GossipService,
  MemberApi,
  NodeApi,
  NodeMetrics,
} from "@caucus/node";
import type { RunningRegistry } from "@caucus/registry";
import type { JwtVerifier, NodeSecurity } from "@caucus/security";
import type { Audit } from "./audit/auditor.ts";

export interface ServerOptions {
  readonly service: NodeApi;
  /** If absent, the node does not gossip, and the gossip dialects are not served. */
  readonly gossip?: GossipService | undefined;
  /**
   * If absent, the Prometheus metrics lack the node's own counters, such as proposals and fsyncs.
   */
  readonly metrics?: NodeMetrics | undefined;
  /**
   * The node's scheduler, so that its reads and all other work share each turn of the event loop.
   * Default: that of the process.
   */
  readonly slices?: Scheduler;
  /** If absent, no port speaks TLS or asks for a credential. */
  readonly security?: NodeSecurity | undefined;
  /** That of the node. A member with `security` needs it. */
  readonly access?: AccessControl | undefined;
  /** If absent, the routes for backups answer 503. */
  readonly backups?: Backups | undefined;
  /** If absent, the routes of the service registry answer 503. */
  readonly registry?: RunningRegistry | undefined;
  /** If absent, nothing is recorded. */
  readonly audit?: Audit | undefined;
  /** If absent, no JWT is accepted. */
  readonly jwt?: JwtVerifier | undefined;
  /** Whether the node can be reached beyond loopback without a secret. Default false. */
  readonly isInsecure?: boolean;
  readonly logger?: Logger;
  /** Host names of this server, in addition to `localhost` and IP addresses. Default none. */
  readonly hosts?: readonly string[];
  /** A member that has had no leader for this long is cut off, and ends waits. Default 2,000. */
  readonly cutOffMs?: number | undefined;
  /** A request on any port that takes longer is logged. Default 500. */
  readonly slowRequestMs?: number | undefined;
  /** Largest request. Default 10 MiB. */
  readonly bodyLimitBytes?: number | undefined;
}

export type ServerConfig = ServerOptions &
  Required<Pick<ServerOptions, "slices" | "isInsecure" | "logger">>;

export function hasRaft(service: NodeApi): service is MemberApi {
  return service.status().state !== "gossip-only";
}

export function resolveServerConfig(options: ServerOptions): ServerConfig {
  return {
    slices: processScheduler,
    logger: silentLogger,
    isInsecure: false,
    ...options,
  };
}
