/** The options of the HTTP server, with their defaults and checks. */

import type { Duplex } from "node:stream";
import {
  isInRange,
  type LogLevelSwitch,
  OptionProblems,
  type Partially,
  pickDeclared,
  rangeText,
} from "@caucus/base";
import { CONSUL_DEFAULTS, type ConsulOptions, consulProblem } from "@caucus/consul/options";
import type { RateLimit, Server, ServerOptions } from "@caucus/server";
import { HTTP_OPTIONS, type HttpLimits } from "./defaults.ts";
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

export interface HttpServerOptions extends ServerOptions, Partially<HttpLimits> {
  /** If absent, the port serves only HTTP/1.1 and answers an HTTP/2 preface with 400. */
  readonly grpc?: GrpcConnections;
  /** That of `logger`. If absent, the level can't be read or changed over HTTP. */
  readonly logLevel?: LogLevelSwitch | undefined;
  /**
   * Where a second port listens that serves only health checks and metrics. Default: there is none.
   */
  readonly healthAddress?: HttpAddress | undefined;
  /** The health checks of the node's etcd port, if it has one. */
  readonly etcdProbes?: EtcdProbes | undefined;
  /** The folder with the built files of the dashboard. Default: `/ui` is not served. */
  readonly dashboard?: URL | undefined;
  /** Origins whose pages may call this API; `*` allows all. Default none. */
  readonly corsOrigins?: readonly string[];
  /** Default all of {@link DIALECTS}. */
  readonly dialects?: readonly DialectName[];
  readonly consul?: ConsulOptions;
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

interface EtcdProbes {
  readonly paths: readonly string[];
  answer(
    path: string,
    query: URLSearchParams,
  ): Promise<{ readonly status: number; readonly text: string }>;
}

/** Options without a default. */
type Optional = "dashboard" | "etcdProbes" | "grpc" | "healthAddress" | "logLevel" | "rateLimit";

/** Those of HTTP alone. */
type OwnConfig = HttpLimits &
  Required<Omit<HttpServerOptions, keyof HttpLimits | keyof ServerOptions | Optional>> &
  Pick<HttpServerOptions, Optional & keyof HttpServerOptions> & {
    readonly consul: Required<ConsulOptions>;
  };

export type HttpServerConfig = OwnConfig & Server["config"];

/** Throws CaucusError `invalid_argument`, which lists each problem and what is allowed. */
export function resolveHttpServerConfig(options: HttpServerOptions): OwnConfig {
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
  const consul = { ...CONSUL_DEFAULTS, ...options.consul };
  const wrong = consulProblem(consul);
  if (wrong) problems.add(`consul.${wrong.option}`, consul[wrong.option], wrong.allowed);
  const limits = problems.numbers(HTTP_OPTIONS, pickDeclared(HTTP_OPTIONS, options));
  problems.refuse();
  return {
    corsOrigins: [],
    dialects,
    forwardWrites: true,
    warnings: () => [],
    listenOption: "--listen",
    ...options,
    ...limits,
    consul,
  };
}
