/**
 * The service that a node advertises, stored in gossip under one key. The value is JSON in the
 * format of the `service-registry` program, `{"Searcher":{"host":"10.0.0.1:8080","shard":1}}`, so
 * that its nodes and ours can read each other's values.
 */
import { CaucusError, parseAddress } from "@caucus/base";

export interface ServiceKind {
  /** The name in flags and queries. */
  readonly type: ServiceType;
  /** The name in gossip and in the responses of `service-registry`. */
  readonly name: string;
  readonly isSharded: boolean;
  readonly description: string;
}

export type ServiceType =
  | "searcher"
  | "api_gateway"
  | "data_processor"
  | "storage"
  | "load_balancer"
  | "analytics";

export const SERVICE_KINDS: readonly ServiceKind[] = [
  kind("searcher", "Searcher", true, "Search query processing"),
  kind("api_gateway", "ApiGateway", false, "API request routing"),
  kind("data_processor", "DataProcessor", true, "Data processing and analytics"),
  kind("storage", "Storage", true, "Data storage and retrieval"),
  kind("load_balancer", "LoadBalancer", false, "Load balancing and routing"),
  kind("analytics", "Analytics", true, "Analytics and reporting"),
];

export const SERVICE_TYPES: readonly ServiceType[] = SERVICE_KINDS.map(({ type }) => type);

export interface ServiceInfo {
  readonly type: ServiceType;
  /** `host:port` where the service can be reached. */
  readonly host: string;
  /** 0 for a service without shards. */
  readonly shard: number;
}

/** Longer values from other nodes are ignored: no service needs them. */
const VALUE_LENGTH_MAX = 1_000;

/** @throws CaucusError `invalid_argument`, which names the field, its value and what is allowed */
export function checkServiceInfo(type: string, host: string, shard: number): ServiceInfo {
  const known = SERVICE_KINDS.find((candidate) => candidate.type === type);
  if (known === undefined) {
    const given = JSON.stringify(type.slice(0, 60));
    throw invalid(`Unknown service type: ${given}; it must be one of ${SERVICE_TYPES.join(", ")}`);
  }
  if (parseAddress(host) === undefined) {
    const given = JSON.stringify(host.slice(0, 60));
    throw invalid(
      `Invalid host format: host must be host:port with a port from 1 to 65535, not ${given}`,
    );
  }
  if (!isShard(shard)) {
    throw invalid(`Invalid shard: shard must be a non-negative integer, not ${shard}`);
  }
  if (!known.isSharded && shard !== 0) {
    const sharded = SERVICE_KINDS.filter((candidate) => candidate.isSharded);
    const names = sharded.map((candidate) => candidate.type).join(", ");
    throw invalid(`Invalid shard: ${shard}; ${type} has no shards, only ${names} have them`);
  }
  return { type: known.type, host, shard };
}

export function serviceKind(type: ServiceType): ServiceKind {
  const found = SERVICE_KINDS.find((candidate) => candidate.type === type);
  if (found === undefined) throw invalid(`Unknown service type: ${type}`);
  return found;
}

/** The service as it appears in gossip and in the responses of `service-registry`. */
export function serviceObject(service: ServiceInfo): object {
  const { name, isSharded } = serviceKind(service.type);
  const { host, shard } = service;
  return { [name]: isSharded ? { host, shard } : { host } };
}

/** Returns undefined for anything that is not a service: other nodes may send any value. */
export function readService(value: string | undefined): ServiceInfo | undefined {
  if (value === undefined || value.length > VALUE_LENGTH_MAX) return undefined;
  let parsed: unknown;
  try {
    parsed = JSON.parse(value);
  } catch {
    return undefined;
  }
  if (typeof parsed !== "object" || parsed === null) return undefined;
  const [entry, ...more] = Object.entries(parsed);
  const found = SERVICE_KINDS.find(({ name }) => name === entry?.[0]);
  if (entry === undefined || found === undefined || more.length > 0) return undefined;
  const { host, shard = 0 } = (entry[1] ?? {}) as { host?: unknown; shard?: unknown };
  if (typeof host !== "string" || parseAddress(host) === undefined) return undefined;
  if (typeof shard !== "number" || !isShard(shard)) return undefined;
  return { type: found.type, host, shard: found.isSharded ? shard : 0 };
}

function isShard(shard: number): boolean {
  return Number.isSafeInteger(shard) && shard >= 0;
}

function kind(
  type: ServiceType,
  name: string,
  isSharded: boolean,
  description: string,
): ServiceKind {
  return { type, name, isSharded, description };
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}
