/** The keys by which a node describes itself in gossip, and the checks on what other nodes send. */
import { parseAddress } from "@caucus/base";
import { formatKeyId, type SecurityMode } from "@caucus/security";
import { readService, type ServiceInfo, serviceObject } from "../api/service-info.ts";
import type { GossipSecurity } from "./gossip-security.ts";

/**
 * Prefix of the keys that are reserved for the program, such as the one that announces a departure.
 */
export const RESERVED_PREFIX = "__caucus_";

/** The `service-registry` program uses the same name. */
export const SERVICE_KEY = "service";

/** The Raft cluster to which a node without Raft passes requests on. */
export const SERVES_KEY: string = `${RESERVED_PREFIX}serves`;

/** Names instances of the registry whose checks fail. */
export const FAILING_KEY: string = `${RESERVED_PREFIX}failing`;
const FAILING_LENGTH_MAX = 1_000;

const KEYS = {
  seeds: `${RESERVED_PREFIX}seeds`,
  apiAddress: `${RESERVED_PREFIX}api_addr`,
  etcdAddress: `${RESERVED_PREFIX}etcd_addr`,
  version: `${RESERVED_PREFIX}version`,
  label: `${RESERVED_PREFIX}id`,
  key: `${RESERVED_PREFIX}key`,
  rpcAddress: `${RESERVED_PREFIX}rpc_addr`,
  cluster: `${RESERVED_PREFIX}cluster`,
  yieldsTo: `${RESERVED_PREFIX}yields_to`,
  removed: `${RESERVED_PREFIX}removed`,
  securityMode: `${RESERVED_PREFIX}security_mode`,
  secretIds: `${RESERVED_PREFIX}secret_ids`,
} as const;

/** How others find and identify a node that takes part in Raft. */
export interface RaftAdvertisement {
  readonly label: number;
  readonly key: string;
  readonly rpcAddress: string;
  /**
   * The Raft cluster that the node serves; undefined if it has none, or if its cluster has yielded.
   */
  readonly cluster: string | undefined;
}

export interface Advertisement {
  readonly service: ServiceInfo;
  /** Where clients reach the node's HTTP API. */
  readonly apiAddress: string;
  readonly etcdAddress?: string | undefined;
  readonly version: string;
  /** Undefined for a node that takes part in gossip only. */
  readonly raft: RaftAdvertisement | undefined;
}

/** Whether the key belongs to the node itself, so that users can't write it. */
export function isReservedKey(key: string): boolean {
  return key === SERVICE_KEY || key.startsWith(RESERVED_PREFIX);
}

export function advertisedKeys(advertisement: Advertisement): Readonly<Record<string, string>> {
  const { apiAddress, etcdAddress, raft, service, version } = advertisement;
  return {
    [KEYS.apiAddress]: apiAddress,
    ...(etcdAddress === undefined ? {} : { [KEYS.etcdAddress]: etcdAddress }),
    [KEYS.version]: version,
    [SERVICE_KEY]: serviceText(service),
    ...(raft === undefined
      ? {}
      : {
          [KEYS.label]: String(raft.label),
          [KEYS.key]: raft.key,
          [KEYS.rpcAddress]: raft.rpcAddress,
          ...(raft.cluster === undefined ? {} : advertisedCluster(raft.cluster)),
        }),
  };
}

/** The key that a node adds once it belongs to a Raft cluster. */
export function advertisedCluster(cluster: string): Readonly<Record<string, string>> {
  return { [KEYS.cluster]: cluster };
}

/** N48: the key that a member adds once it knows of its removal. */
export const ADVERTISED_REMOVAL: Readonly<Record<string, string>> = { [KEYS.removed]: "true" };

/**
 * N44: the key that a node deletes, and those that it sets, once its cluster yields to `cluster`.
 */
export function advertisedYield(cluster: string): {
  readonly gone: string;
  readonly said: Readonly<Record<string, string>>;
} {
  return { gone: KEYS.cluster, said: { [KEYS.yieldsTo]: cluster } };
}

/** The keys of a node with a secret. They let an operator check agents, which may be out of reach. */
export function advertisedSecurity({
  mode,
  ring,
}: GossipSecurity): Readonly<Record<string, string>> {
  return {
    [KEYS.securityMode]: mode,
    [KEYS.secretIds]: ring.map(({ keyId }) => formatKeyId(keyId)).join(),
  };
}

/** Stands for seeds at which no node has answered, and for those beyond SEEDS_TOLD_MAX. */
const UNKNOWN_SEED = "?";
const SEEDS_TOLD_MAX = 5;

/** The key with the gossip addresses of the nodes that have answered at this node's seeds. */
export function advertisedSeeds(
  addresses: readonly (string | undefined)[],
): Readonly<Record<string, string>> {
  const known = [...new Set(addresses.filter((address) => address !== undefined))].sort();
  const hasMore = addresses.includes(undefined) || known.length > SEEDS_TOLD_MAX;
  const told = [...known.slice(0, SEEDS_TOLD_MAX), ...(hasMore ? [UNKNOWN_SEED] : [])];
  return { [KEYS.seeds]: told.join() };
}

export function serviceText(service: ServiceInfo): string {
  return JSON.stringify(serviceObject(service));
}

export interface ReadAdvertisement {
  readonly service: ServiceInfo | undefined;
  readonly apiAddress: string | undefined;
  readonly etcdAddress?: string;
  readonly failing?: string;
  readonly isRemoved?: true;
  readonly version: string | undefined;
  readonly label: number | undefined;
  readonly key: string | undefined;
  readonly rpcAddress: string | undefined;
  readonly cluster: string | undefined;
  readonly yieldsTo: string | undefined;
  readonly securityMode: SecurityMode | undefined;
  readonly secretIds: readonly string[] | undefined;
}

/** Longer values from other nodes are ignored. */
const TEXT_LENGTH_MAX = 300;

const CLUSTER_ID = /^[0-9a-f]{32}$/;

/** What a node means to those that have it as a seed. */
export interface SeedAdvertisement {
  /** Whether it takes part in Raft, or waits to. */
  readonly isMember: boolean;
  /** The cluster of a member, or the one to which that has yielded. */
  readonly cluster: string | undefined;
  readonly serves: string | undefined;
  /** See {@link advertisedSeeds}. Undefined for a node of another program. */
  readonly seeds: readonly (string | undefined)[] | undefined;
}

export function isMemberAdvertised(get: (key: string) => string | undefined): boolean {
  return get(KEYS.label) !== undefined;
}

export function readSeedAdvertisement(get: (key: string) => string | undefined): SeedAdvertisement {
  const cluster = (key: string): string | undefined => CLUSTER_ID.exec(get(key) ?? "")?.[0];
  return {
    isMember: isMemberAdvertised(get),
    cluster: cluster(KEYS.cluster) ?? cluster(KEYS.yieldsTo),
    serves: cluster(SERVES_KEY),
    seeds: get(KEYS.seeds)
      ?.slice(0, TEXT_LENGTH_MAX)
      .split(",")
      .filter((seed) => seed !== "")
      .map((seed) => (seed === UNKNOWN_SEED ? undefined : seed)),
  };
}

type Get = (key: string) => string | undefined;

/** Any node can gossip anything, so malformed values are ignored. */
function matching(value: string | undefined, pattern: RegExp): string | undefined {
  const isGood = value !== undefined && value.length <= TEXT_LENGTH_MAX && pattern.test(value);
  return isGood ? value : undefined;
}

/** The part of an advertisement that each round of gossip needs. It parses no address or JSON. */
export function readIdentity(
  get: Get,
): Pick<ReadAdvertisement, "label" | "key" | "cluster" | "yieldsTo"> {
  const label = Number(matching(get(KEYS.label), /^[1-9]\d{0,15}$/));
  return {
    label: Number.isSafeInteger(label) ? label : undefined,
    key: matching(get(KEYS.key), /^[0-9a-f]{32}$/),
    cluster: matching(get(KEYS.cluster), CLUSTER_ID),
    yieldsTo: matching(get(KEYS.yieldsTo), CLUSTER_ID),
  };
}

export function readAdvertisement(get: Get): ReadAdvertisement {
  const address = (key: string): string | undefined => {
    const value = get(key);
    return value !== undefined && parseAddress(value) !== undefined ? value : undefined;
  };
  const { cluster, key, label, yieldsTo } = readIdentity(get);
  const etcdAddress = address(KEYS.etcdAddress);
  const failing = get(FAILING_KEY)?.slice(0, FAILING_LENGTH_MAX);
  return {
    ...(failing ? { failing } : {}),
    ...(get(KEYS.removed) === "true" ? { isRemoved: true } : {}),
    ...(etcdAddress === undefined ? {} : { etcdAddress }),
    service: readService(get(SERVICE_KEY)),
    apiAddress: address(KEYS.apiAddress),
    version: matching(get(KEYS.version), /^[\w.+-]+$/),
    label,
    key,
    rpcAddress: address(KEYS.rpcAddress),
    cluster,
    securityMode: (["mixed", "required"] as const).find((mode) => mode === get(KEYS.securityMode)),
    secretIds: matching(get(KEYS.secretIds), /^[0-9a-f]{8}(,[0-9a-f]{8})*$/)?.split(","),
    yieldsTo,
  };
}
