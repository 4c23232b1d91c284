/** What Consul has and Caucus leaves out, and what to use in its place. */
import { invalid } from "@caucus/server/http";

export const NO_TOKEN_IN_URL =
  "a token in the URL is accepted only by a node with --consul-token-in-url; send it as X-Consul-Token";
export const NO_CONNECT = "Connect, Consul's service mesh, is not supported";
export const NO_SCOPES =
  "namespaces, partitions, segments and peers are not supported; give roles rights to prefixes of names";

const LEFT_OUT: readonly (readonly [path: RegExp, why: string])[] = [
  [/^((agent|catalog|health)\/)?connect\b|^(discovery-chain|health\/ingress)\//, NO_CONNECT],
  [/^(config\b|catalog\/gateway-services\/)/, "config entries are not supported, nor is Connect"],
  [
    /^acl\//,
    "of Consul's ACL routes, only those of tokens, policies, roles, auth methods, binding rules, login and bootstrap are served",
  ],
  [
    /^agent\/token\//,
    "an agent reads its tokens from --agent-token-file and --consul-default-token-file",
  ],
  [/^query\b/, "prepared queries are not supported; use /v1/health/service/NAME with a filter"],
  [/^event\//, "Consul's events are not supported; write a key, and watch it with /api/watch"],
  [/^coordinate\//, "network coordinates are not supported"],
  [
    /^snapshot$/,
    "a running cluster can only save a snapshot; `caucus restore` makes a new cluster of it",
  ],
  [
    /^operator\//,
    "of Consul's operator routes, only raft/configuration and autopilot/health are served; use `caucus members`",
  ],
  [/^(namespace|partition|peering|exported-service)s?\b/, NO_SCOPES],
  [/^agent\/join\//, "agent/join is not supported; start the node with --seed"],
  [/^agent\/metrics\b/, "agent/metrics is not supported; use /metrics/prometheus"],
  [/^agent\/monitor$/, "agent/monitor is not supported; read the node's log"],
  [/^internal\//, "Consul's internal routes are not supported"],
];

/** For a path below `/v1/`. Undefined if Consul has no such route either. */
export function whyLeftOut(path: string): string | undefined {
  return LEFT_OUT.find(([pattern]) => pattern.test(path))?.[1];
}

/** @throws CaucusError `invalid_argument` for any namespace, partition or peer but the default */
export function refuseScopes(scopes: readonly unknown[]): void {
  if (scopes.some((scope) => scope && scope !== "default" && scope !== "_all"))
    throw invalid(NO_SCOPES);
}

/** A refusal that clients know by its status and its first words, so both are those of Consul. */
export class KnownRefusal extends Error {
  readonly statusCode: number;

  constructor(statusCode: number, message: string) {
    super(message);
    this.statusCode = statusCode;
  }
}
