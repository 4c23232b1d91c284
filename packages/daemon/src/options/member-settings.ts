/** Turns the flags of `caucus node` into the settings of a node. */
import { resolve } from "node:path";
import { CaucusError, parseAddress } from "@caucus/base";
import { valuesOfTable } from "@caucus/cli-base";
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
import { consulSettings } from "./consul-schema.ts";
import { dnsSettings } from "./dns-schema.ts";
import { cutOffMsOf, etcdSettings } from "./etcd-schema.ts";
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

/** Throws CaucusError `invalid_argument`. */
export function resolveAgentSettings(flags: NodeFlags, version: string): AgentSettings {
  const addresses = addressesOf(flags);
  const gossip = gossipOptions(flags, addresses);
  const registry = registrySettings(flags);
  return {
    flags,
    addresses,
    version,
    gossip,
    registry,
    dns: dnsSettings(flags),
    http: httpSettings(flags, addresses),
  };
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
  if (flags.bootstrap === true && join.length > 0) {
    throw new CaucusError(
      "invalid_argument",
      "'single' mode cannot be used together with 'join' configuration: --bootstrap (single = true) creates a cluster of one node, and --join joins other nodes; use only one of them",
    );
  }
  const { storage } = flags;
  return {
    flags,
    addresses,
    gossip: gossipOptions(flags, addresses),
    http: { ...httpSettings(flags, addresses), cutOffMs: cutOffMsOf(flags) },
    registry: registrySettings(flags),
    dns: dnsSettings(flags),
    etcd: etcdSettings(flags),
    jwt: jwtSettings(flags),
    audit: auditSettings(flags),
    backup: backupSettings(flags),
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
      ...valuesOfTable(NODE_OPTIONS, flags),
      autopilot: valuesOfTable(AUTOPILOT_OPTIONS, flags),
      raft: { ...valuesOfTable(RAFT_OPTIONS, flags), heartbeatIntervalMs: flags.heartbeatMs },
      raftDriver: valuesOfTable(RAFT_DRIVER_OPTIONS, flags),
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
export function gossipRules(flags: NodeFlags): Partial<GossipOptions> {
  const { clusterId, intervalMs } = flags;
  return { ...valuesOfTable(GOSSIP_OPTIONS, flags), gossipIntervalMs: intervalMs, clusterId };
}

/** The settings of the HTTP server. Also used by the gossip demo. */
export function httpSettings(flags: NodeFlags, addresses: Addresses): HttpSettings {
  return {
    ...valuesOfTable(HTTP_OPTIONS, flags),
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
  const hosts = Object.values(addresses)
    .flat()
    .map((address: string) => parseAddress(address)?.host);
  return [...new Set(hosts.filter((host) => host !== undefined))];
}

function rateLimitOf({ rateLimitMax, rateLimitWindowMs }: HttpFlags): HttpSettings["rateLimit"] {
  if (rateLimitMax === undefined) return undefined;
  return { max: rateLimitMax, windowMs: rateLimitWindowMs ?? RATE_LIMIT_WINDOW_MS };
}
