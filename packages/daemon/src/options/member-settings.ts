/** Turns the flags of `caucus node` into the settings of a node. */
import { resolve } from "node:path";
import { CaucusError, parseAddress, pickDeclared } from "@caucus/base";
import { optionName } from "@caucus/cli-base/internal";
import { HTTP_OPTIONS } from "@caucus/http/defaults";
import type { GossipOptions } from "@caucus/node";
import {
  AUTOPILOT_OPTIONS,
  checkServiceInfo,
  GOSSIP_OPTIONS,
  NODE_OPTIONS,
  RAFT_DRIVER_OPTIONS,
  RAFT_OPTIONS,
} from "@caucus/node/defaults";
import { auditSettings } from "./audit-schema.ts";
import { backupSettings } from "./backup-schema.ts";
import { type ConsulFlags, consulSettings } from "./consul-schema.ts";
import { dnsSettings } from "./dns-schema.ts";
import { cutOffMsOf, etcdSettings } from "./etcd-schema.ts";
import { GOSSIP_SCHEMA, type GossipFlags } from "./gossip-schema.ts";
import { type HttpFlags, RATE_LIMIT_WINDOW_MS } from "./http-schema.ts";
import { jwtSettings } from "./jwt-schema.ts";
import type { NodeFlags } from "./node-schema.ts";
import { registrySettings } from "./registry-schema.ts";
import { type Addresses, resolveAddresses } from "./resolve-addresses.ts";
import type { AgentSettings, HttpSettings, MemberSettings } from "./settings.ts";

/** The default data directory of `caucus node`, relative to the working directory. */
export function defaultDataDir(label: number): string {
  return `caucus-data/node-${label}`;
}

/** Flags that a node without Raft refuses, because they would have no effect. */
const MEMBER_FLAGS = [
  "zone",
  "standby",
  "rpcAddr",
  "dataDir",
  "join",
  "bootstrap",
  "bootstrapExpect",
  "jwtKeysFile",
  "auditFile",
  "auditRequired",
  "backupDir",
  "backupCommand",
  "holdStateLevel",
  "etcdAddr",
] as const;

const GOSSIP_ONLY_FLAGS = [
  "clusterId",
  "gossipSeal",
  "intervalMs",
  "phiThreshold",
  "deadNodeGraceMs",
  "markedForDeletionGraceMs",
  "service",
  "shard",
] as const;

/** Throws CaucusError `invalid_argument`, also for flags that only a member can use. */
export function resolveAgentSettings(flags: NodeFlags, version: string): AgentSettings {
  for (const field of MEMBER_FLAGS) {
    const value = flags[field];
    if (value === undefined || value === false || (Array.isArray(value) && value.length === 0)) {
      continue;
    }
    throw new CaucusError(
      "invalid_argument",
      `--${optionName(field)} needs --id N: without an id, a node is an agent`,
    );
  }
  etcdSettings(flags);
  const addresses = addressesOf(flags);
  const gossip = gossipOptions(flags, addresses);
  const registry = registrySettings(flags);
  if (flags.noGossip) checkWithoutGossip(flags);
  return {
    ...(flags.noGossip && { isWithoutGossip: true }),
    addresses,
    version,
    gossip,
    registry,
    dns: dnsSettings(flags),
    http: httpSettings(flags, addresses),
  };
}

function checkWithoutGossip(flags: NodeFlags): void {
  const refuse = (message: string): never => {
    throw new CaucusError("invalid_argument", message);
  };
  if (flags.seed.length === 0)
    refuse("--no-gossip needs --seed with the HTTP addresses of members");
  if (flags.gossipAddr !== undefined)
    refuse(
      "--gossip-addr has no effect with --no-gossip; --public-addr names the address of this machine",
    );
  for (const field of GOSSIP_ONLY_FLAGS) {
    if (flags[field] !== Object(GOSSIP_SCHEMA[field]).default)
      refuse(`--${optionName(field)} has no effect with --no-gossip`);
  }
}

/**
 * Applies the defaults for a node with this label. Throws CaucusError `invalid_argument` if the
 * options do not fit together.
 */
export function resolveMemberSettings(
  flags: NodeFlags,
  label: number,
  version: string,
): MemberSettings {
  const { join = [] } = flags;
  const addresses = addressesOf(flags);
  if (flags.heartbeatMs * 3 > flags.electionTimeoutMs) {
    throw new CaucusError(
      "invalid_argument",
      `--heartbeat-ms must be at most a third of --election-timeout-ms, which is ${flags.electionTimeoutMs}, not ${flags.heartbeatMs}`,
    );
  }
  if (flags.bootstrap === true && flags.bootstrapExpect !== undefined) {
    throw new CaucusError(
      "invalid_argument",
      "--bootstrap creates a cluster of one node, and --bootstrap-expect one of several; use only one of them",
    );
  }
  if (flags.bootstrap === true && join.length > 0) {
    throw new CaucusError(
      "invalid_argument",
      "'single' mode cannot be used together with 'join' configuration: --bootstrap (single = true) creates a cluster of one node, and --join joins other nodes; use only one of them",
    );
  }
  for (const field of ["agentTokenFile", "consulDefaultTokenFile"] as const) {
    if (flags[field] !== undefined)
      throw new CaucusError("invalid_argument", `--${optionName(field)} is for nodes without --id`);
  }
  if (flags.noGossip)
    throw new CaucusError("invalid_argument", "--no-gossip is for nodes without --id");
  const { storage } = flags;
  return {
    addresses,
    gossip: gossipOptions(flags, addresses),
    http: { ...httpSettings(flags, addresses), cutOffMs: cutOffMsOf(flags) },
    registry: registrySettings(flags),
    dns: dnsSettings(flags),
    etcd: etcdSettings(flags),
    jwt: jwtSettings(flags),
    audit: auditSettings(flags),
    backup: backupSettings(flags),
    namedPaths: Object.entries(flags).flatMap(([name, value]) =>
      /(File|Dir|^conf)$/.test(name) && typeof value === "string" ? resolve(value) : [],
    ),
    maxOpenFiles: flags.maxOpenFiles,
    node: {
      label,
      version,
      // On a shared port, the HTTP server listens and passes gRPC connections on.
      rpcListenAddress: addresses.api === addresses.rpc ? undefined : addresses.rpc,
      rpcAddress: addresses.publicRpc,
      apiAddress: addresses.publicApi,
      storage,
      dataDirectory:
        storage === "memory" ? undefined : resolve(flags.dataDir ?? defaultDataDir(label)),
      join,
      zone: flags.zone,
      standby: flags.standby,
      bootstrap: flags.bootstrap ?? (!flags.standby && isFirst(flags)),
      bootstrapExpect: flags.bootstrapExpect,
      heldLevel: flags.holdStateLevel,
      ...pickDeclared(NODE_OPTIONS, flags),
      autopilot: pickDeclared(AUTOPILOT_OPTIONS, flags),
      raft: { ...pickDeclared(RAFT_OPTIONS, flags), heartbeatIntervalMs: flags.heartbeatMs },
      raftDriver: pickDeclared(RAFT_DRIVER_OPTIONS, flags),
    },
  };
}

/**
 * Whether to create a cluster when `--bootstrap` is not given. Two ancestors of Caucus do so on a
 * first node that knows no other node: `gossip-and-raft` if the node has a Raft and a gossip
 * address, `raft-cluster` if it has `join = []`.
 */
function isFirst({ bootstrapExpect, gossipAddr, join, rpcAddr, seed }: NodeFlags): boolean {
  if (bootstrapExpect !== undefined || seed.length > 0) return false;
  if (join !== undefined) return join.length === 0;
  return rpcAddr !== undefined && gossipAddr !== undefined;
}

function addressesOf(flags: NodeFlags): Addresses {
  return resolveAddresses({
    listen: flags.listen,
    api: flags.apiAddr,
    rpc: flags.rpcAddr,
    gossip: flags.gossipAddr,
    public: flags.publicAddr,
    dns: flags.dnsAddr,
    etcd: flags.etcdAddr,
    publicEtcd: flags.etcdPublicAddr,
  });
}

function gossipOptions(flags: NodeFlags, addresses: Addresses): GossipOptions {
  const { api, gossip, publicApi, publicGossip, rpc } = addresses;
  // If everything shares one port, the address of a member is also its gossip address.
  const isOnePort = api === rpc && api === gossip;
  const fallback = isOnePort ? (flags.join ?? []) : [];
  const service = checkServiceInfo(flags.service ?? "api_gateway", publicApi, flags.shard);
  return {
    ...gossipRules(flags),
    listenAddress: gossip,
    advertiseAddress: publicGossip,
    etcdAddress: addresses.publicEtcd,
    nodeName: flags.nodeName,
    sealMode: flags.gossipSeal,
    seeds: flags.seed.length > 0 ? flags.seed : fallback,
    service: flags.service && service,
  };
}

/**
 * The gossip options except those of a single node, such as its name. Also used by the gossip demo.
 */
export function gossipRules(flags: GossipFlags): Partial<GossipOptions> {
  const { clusterId, intervalMs } = flags;
  return { ...pickDeclared(GOSSIP_OPTIONS, flags), gossipIntervalMs: intervalMs, clusterId };
}

/** The settings of the HTTP server. Also used by the gossip demo. */
export function httpSettings(flags: HttpFlags & ConsulFlags, addresses: Addresses): HttpSettings {
  return {
    ...pickDeclared(HTTP_OPTIONS, flags),
    dialects: flags.dialects,
    consul: consulSettings(flags),
    forwardWrites: flags.forwardWrites,
    healthAddress: parseAddress(flags.healthAddr ?? ""),
    hosts: [...flags.httpHosts, ...ownHosts({ ...addresses, health: flags.healthAddr ?? "" })],
    corsOrigins: flags.corsOrigins,
    rateLimit: rateLimitOf(flags),
  };
}

/** The names and IP addresses that this node listens on or tells others to use. */
function ownHosts(addresses: Addresses & { readonly health: string }): string[] {
  const hosts = Object.values(addresses).map((address: string) => parseAddress(address)?.host);
  return [...new Set(hosts.filter((host) => host !== undefined))];
}

function rateLimitOf({ rateLimitMax, rateLimitWindowMs }: HttpFlags): HttpSettings["rateLimit"] {
  if (rateLimitMax !== undefined) {
    return { max: rateLimitMax, windowMs: rateLimitWindowMs ?? RATE_LIMIT_WINDOW_MS };
  }
  if (rateLimitWindowMs === undefined) return undefined;
  throw new CaucusError(
    "invalid_argument",
    `--rate-limit-window-ms has no effect without --rate-limit-max`,
  );
}
