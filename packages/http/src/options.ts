/** The options of the HTTP server, with their defaults and checks. */

import type { Duplex } from "node:stream";
import {
  isInRange,
  type Logger,
  type LogLevelSwitch,
  OptionProblems,
  type Partially,
  pickDeclared,
  rangeText,
  silentLogger,
} from "@caucus/base";
import {
  type AccessControl,
  type Backups,
  type GossipService,
  type KvService,
  type NodeInspection,
  type NodeMetrics,
  REFUSED_WITHOUT_RAFT,
  TimeSlices,
} from "@caucus/node";
import type { JwtVerifier, NodeSecurity } from "@caucus/security";
import type { Audit } from "./auth/audit-requests.ts";
import { HTTP_OPTIONS, type HttpLimits } from "./defaults.ts";
import type { RateLimit } from "./hooks/rate-limit.ts";
import { DIALECTS, type DialectName } from "./schemas/dialect-names.ts";

/** Takes over connections that turn out to be gRPC (HTTP/2). The rpc server implements this. */
export interface GrpcConnections {
  /** The first bytes of `socket` have been put back, so it reads like a new connection. */
  injectConnection(socket: Duplex): void;
  /** Waits up to `graceMs` for calls in progress, then cuts them. Resolves when all have ended. */
  close(graceMs?: number): Promise<void>;
}

export interface HttpAddress {
  readonly host: string;
  readonly port: number;
}

export interface HttpServerOptions extends Partially<HttpLimits> {
  /** The service of a member, or the status of a node without Raft. */
  readonly service: KvService | NodeInspection;
  /** If absent, the node does not gossip, and the gossip dialects are not served. */
  readonly gossip?: GossipService | undefined;
  /**
   * If absent, the Prometheus metrics lack the node's own counters, such as proposals and fsyncs.
   */
  readonly metrics?: NodeMetrics | undefined;
  /**
   * The node's own time slices, so that its reads and all other work share each event-loop turn.
   * Default: separate ones.
   */
  readonly slices?: TimeSlices;
  /** If absent, the port serves only HTTP/1.1 and answers an HTTP/2 preface with 400. */
  readonly grpc?: GrpcConnections;
  /** If absent, the port speaks no TLS, and asks for no credential. */
  readonly security?: NodeSecurity | undefined;
  /** That of the node. A member with `security` needs it. */
  readonly access?: AccessControl | undefined;
  /** If absent, the routes for backups answer 503. */
  readonly backups?: Backups | undefined;
  /** If absent, nothing is recorded. */
  readonly audit?: Audit | undefined;
  /** If absent, no JWT is accepted. */
  readonly jwt?: JwtVerifier | undefined;
  /** Whether the node can be reached beyond loopback without a secret. Default false. */
  readonly isInsecure?: boolean;
  readonly logger?: Logger;
  /** That of `logger`. If absent, the level can't be read or changed over HTTP. */
  readonly logLevel?: LogLevelSwitch | undefined;
  /**
   * Where a second port listens that serves only health checks and metrics. Default: there is none.
   */
  readonly healthAddress?: HttpAddress | undefined;
  /** Host names of this server, in addition to `localhost` and IP addresses. Default none. */
  readonly hosts?: readonly string[];
  /** Origins whose pages may call this API; `*` allows all. Default none. */
  readonly corsOrigins?: readonly string[];
  /** Default all of {@link DIALECTS}. */
  readonly dialects?: readonly DialectName[];
  /**
   * Whether a follower forwards writes. If not, they fail with `not_leader`, as with
   * `?forward=false`. Default true.
   */
  readonly forwardWrites?: boolean;
  /**
   * Limits the requests of each client, except for health checks and metrics. Default: no limit.
   */
  readonly rateLimit?: RateLimit | undefined;
  /** Returns warnings about the process, for `/readyz`. Default none. */
  readonly warnings?: () => readonly string[];
  /** The option that the error names when listening fails. Default `--listen`. */
  readonly listenOption?: string;
}

/** Options without a default. */
type Optional =
  | "grpc"
  | "healthAddress"
  | "gossip"
  | "logLevel"
  | "metrics"
  | "rateLimit"
  | "security"
  | "access"
  | "audit"
  | "backups"
  | "jwt";

export type HttpServerConfig = HttpLimits &
  Required<Omit<HttpServerOptions, keyof HttpLimits | Optional>> &
  Pick<HttpServerOptions, Optional>;

export function hasRaft(service: KvService | NodeInspection): service is KvService {
  return service.status().state !== "gossip-only";
}

/** On a node without Raft, the result refuses every call. It checks no rights. */
export function raftServiceOf(service: KvService | NodeInspection): typeof REFUSED_WITHOUT_RAFT {
  return hasRaft(service) ? service : REFUSED_WITHOUT_RAFT;
}

/** Throws CaucusError `invalid_argument`, which lists each problem and what is allowed. */
export function resolveHttpServerConfig(options: HttpServerOptions): HttpServerConfig {
  const problems = new OptionProblems();
  const { dialects = DIALECTS, rateLimit } = options;
  for (const dialect of dialects) {
    if (!DIALECTS.includes(dialect)) {
      problems.add("dialect", dialect, `one of ${DIALECTS.join(", ")}`);
    }
  }
  for (const [name, value] of Object.entries(rateLimit ?? {})) {
    if (!isInRange({}, value)) problems.add(`rateLimit.${name}`, value, rangeText({}));
  }
  const limits = problems.numbers(HTTP_OPTIONS, pickDeclared(HTTP_OPTIONS, options));
  problems.refuse();
  return {
    slices: new TimeSlices({ monotonicMs: () => performance.now() }, setImmediate),
    logger: silentLogger,
    isInsecure: false,
    hosts: [],
    corsOrigins: [],
    dialects,
    forwardWrites: true,
    warnings: () => [],
    listenOption: "--listen",
    ...options,
    ...limits,
  };
}
