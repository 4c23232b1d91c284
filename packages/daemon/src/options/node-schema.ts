/** The options of `caucus node` in groups, as `--help` and the documentation show them. */

import { LOG_LEVELS, type LogLevel } from "@caucus/base";
import { FULL_MEMORY_MB, MEMORY_MB_MIN } from "@caucus/base/internal";
import {
  type AnySchema,
  declared,
  HELD_LEVELS,
  type OptionGroup,
  type OptionSchema,
} from "@caucus/cli-base/internal";
import type { LogFormat } from "@caucus/cli-base/internal/logger";
import {
  AUTOPILOT_OPTIONS,
  type AutopilotConfig,
  NODE_OPTIONS,
  RAFT_DRIVER_OPTIONS,
  RAFT_OPTIONS,
} from "@caucus/node/defaults";
import { AUDIT_SCHEMA, type AuditFlags } from "./audit-schema.ts";
import { BACKUP_SCHEMA, type BackupFlags } from "./backup-schema.ts";
import { CONSUL_SCHEMA, type ConsulFlags } from "./consul-schema.ts";
import { DNS_SCHEMA, type DnsFlags } from "./dns-schema.ts";
import { ETCD_SCHEMA, type EtcdFlags } from "./etcd-schema.ts";
import { GOSSIP_SCHEMA, type GossipFlags } from "./gossip-schema.ts";
import { HTTP_SCHEMA, type HttpFlags } from "./http-schema.ts";
import { JWT_SCHEMA, type JwtFlags } from "./jwt-schema.ts";
import { REGISTRY_SCHEMA, type RegistryFlags } from "./registry-schema.ts";
import { SECURITY_SCHEMA, type SecurityFlags } from "./security-schema.ts";

/** The level and the format of log lines; the same flags for every command that runs nodes. */
export interface LogFlags {
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

export interface TimingFlags {
  readonly electionTimeoutMs: number;
  readonly heartbeatMs: number;
}

/** When to compact the Raft log, and how much a member keeps in memory before it refuses more. */
export interface RaftLimitFlags {
  readonly compactionEntries: number;
  readonly compactionBytes: number;
  readonly compactionKeepEntries: number;
  readonly streamLogBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly proposalsMax: number;
  readonly readersMax: number;
}

/** The identity and the addresses of the node. */
export interface IdentityFlags {
  readonly conf: string | undefined;
  readonly id: number | undefined;
  readonly listen: string | undefined;
  readonly apiAddr: string | undefined;
  readonly rpcAddr: string | undefined;
  readonly publicAddr: string | undefined;
}

/** Where the data is, and which cluster it belongs to. */
export interface ClusterFlags extends AutopilotConfig {
  readonly dataDir: string | undefined;
  readonly storage: "auto" | "rocksdb" | "lmdb" | "memory";
  readonly holdStateLevel: number | undefined;
  readonly maxOpenFiles: number | undefined;
  readonly zone: string | undefined;
  readonly standby: boolean;
  /** Undefined: not set. Empty: there is no node to join. */
  readonly join: readonly string[] | undefined;
  readonly bootstrap: boolean | undefined;
  readonly bootstrapExpect: number | undefined;
  readonly gossipLookMs: number;
  readonly watchesMax: number;
  readonly diskReserveBytes: number;
}

export interface ProcessFlags {
  readonly memoryMb: number | undefined;
  readonly logFile: string | undefined;
  readonly exitWithParent: boolean;
}

/** All flags of `caucus node`. */
export type NodeFlags = IdentityFlags &
  ClusterFlags &
  GossipFlags &
  HttpFlags &
  EtcdFlags &
  ConsulFlags &
  RegistryFlags &
  DnsFlags &
  SecurityFlags &
  JwtFlags &
  AuditFlags &
  BackupFlags &
  TimingFlags &
  RaftLimitFlags &
  LogFlags &
  ProcessFlags;

export const LOG_SCHEMA: OptionSchema<LogFlags> = {
  logLevel: {
    type: "choice",
    choices: LOG_LEVELS,
    default: "info",
    doc: "The least severe level to log. CAUCUS_LOG also sets it, and so does the default level in RUST_LOG.",
  },
  logFormat: {
    type: "choice",
    choices: ["auto", "pretty", "json"],
    default: "auto",
    doc: "The format of log lines. auto means pretty on a terminal and one JSON object per line elsewhere. NO_COLOR turns colours off.",
  },
};

/** Election and heartbeat timing; the same for every member of a cluster. */
const TIMING_SCHEMA: OptionSchema<TimingFlags> = {
  electionTimeoutMs: declared(
    RAFT_OPTIONS.electionTimeoutMs,
    "How long a follower waits for a leader before it starts an election. The actual time is random, between this and twice as long.",
  ),
  heartbeatMs: declared(
    RAFT_OPTIONS.heartbeatIntervalMs,
    "How often an idle leader sends heartbeats. At most a third of the election timeout.",
  ),
};

const IDENTITY_SCHEMA: OptionSchema<IdentityFlags> = {
  conf: {
    type: "path",
    settableBy: "flag-or-environment",
    aliases: ["config"],
    placeholder: "FILE",
    doc: "A configuration file in TOML. Its keys are these options with underscores. Flags and environment variables override it.",
  },
  id: {
    type: "integer",
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    doc: "The label of this node, unique in its cluster; node_id in a configuration file. Without a label the node is an agent: it stores nothing, has no vote, forwards requests to a member, and runs health checks.",
  },
  listen: {
    type: "address",
    aliases: ["listen-addr"],
    defaultText: "127.0.0.1:10000, unless --api-addr or --rpc-addr is given",
    doc: "The address for HTTP, gRPC (both TCP) and gossip (UDP), all on one port number. [::] means all addresses of IPv4 and IPv6, even if the system has only one of them.",
  },
  apiAddr: {
    type: "address",
    aliases: ["http-addr"],
    defaultText: "the address of --listen, or 127.0.0.1:8080 when --rpc-addr is given without it",
    doc: "The address for HTTP. Also for gRPC and gossip if neither --rpc-addr nor --listen is given.",
  },
  rpcAddr: {
    type: "address",
    aliases: ["raft-addr"],
    defaultText: "the address of --listen, else of --api-addr",
    doc: "The address on which gRPC listens for other nodes.",
  },
  publicAddr: {
    type: "text",
    placeholder: "HOST[:PORT]",
    defaultText: "the addresses on which the node listens",
    doc: "The address at which others reach this node, if it differs from the one on which it listens. Required with 0.0.0.0 and [::]. Use a DNS name if addresses change. You can add a port if HTTP and gRPC share one; gossip keeps its own port if that is different.",
  },
};

const CLUSTER_SCHEMA: OptionSchema<ClusterFlags> = {
  dataDir: {
    type: "path",
    aliases: ["data-path"],
    placeholder: "DIR",
    defaultText: "./caucus-data/node-ID",
    doc: "The directory for this node's data; created if missing. Not used with --storage memory.",
  },
  storage: {
    type: "choice",
    choices: ["auto", "rocksdb", "lmdb", "memory"],
    default: "auto",
    doc: "Where to keep the log and the data. auto is the engine of the data directory; for a new one, rocksdb where it can run and sync fully, otherwise lmdb. memory loses everything when the process ends.",
  },
  holdStateLevel: {
    type: "integer",
    ...HELD_LEVELS,
    defaultText: "the level rises once all members know a higher one",
    doc: "Keeps the state level of the cluster from rising above this, so that all members can return to their previous version: 11 for 0.5.0. Give it to every member, from its first start with the new version.",
  },
  diskReserveBytes: declared(
    NODE_OPTIONS.diskReserveBytes,
    "Room that the node sets aside, so that deletes and compaction still work when its disk is full. 0 means an eighth of the file system, from 16 to 256 MiB.",
  ),
  maxOpenFiles: {
    type: "integer",
    min: 1,
    max: 1_000_000,
    unit: "files",
    defaultText: "no limit",
    doc: "Refuses to open a database with more table files than this. RocksDB keeps all of them open; each holds 8 MiB or more, or 4 with little memory.",
  },
  join: {
    type: "address-list",
    defaultText: "none",
    doc: "gRPC addresses of the other nodes of a new cluster, or of any member of an existing one. The node joins an existing cluster if there is one. Otherwise the node with the lowest address creates a cluster once all nodes have agreed.",
  },
  bootstrap: {
    type: "flag",
    aliases: ["single"],
    defaultText:
      "true without --seed when --rpc-addr and --gossip-addr are given without --join, or a file has join = []; else false",
    doc: "Creates a cluster of this node alone, unless its data directory belongs to a cluster or gossip shows one. If --seed names other nodes, most of them must first confirm that they belong to no cluster. Without --seed the node can't tell a first start from a lost disk; --bootstrap-expect is safer.",
  },
  bootstrapExpect: {
    type: "integer",
    min: 1,
    max: 64,
    unit: "nodes",
    defaultText: "none",
    doc: "Creates a cluster once this many nodes see each other by gossip. The node with the lowest id asks the others. Must be more than half of the nodes that start together. Safe to use again after a node has lost its disk.",
  },
  gossipLookMs: declared(
    NODE_OPTIONS.gossipLookMs,
    "How long --bootstrap and --bootstrap-expect look for an existing cluster in gossip before they create one.",
  ),
  watchesMax: declared(
    NODE_OPTIONS.watchesMax,
    "The most watches of keys that can be open at once. Further clients must wait or use another node.",
  ),
  replaceAfterMs: declared(
    AUTOPILOT_OPTIONS.replaceAfterMs,
    "How long the leader must not have heard from a member before a node with an empty disk can take over its label.",
  ),
  zone: {
    type: "text",
    placeholder: "NAME",
    defaultText: "none",
    doc: "Names what can fail together with this member, such as eu-west-1a or a rack. Autopilot spreads the voters over the zones.",
  },
  standby: {
    type: "flag",
    doc: "The member receives all data, but never votes. A cluster that has lost its voters can be recovered from it.",
  },
  deadVoterAfterMs: declared(
    AUTOPILOT_OPTIONS.deadVoterAfterMs,
    "With automatic membership: how long a voter must be silent, in gossip and in Raft, before a spare learner replaces it.",
  ),
  settleMs: declared(
    AUTOPILOT_OPTIONS.settleMs,
    "With automatic membership: the minimum time between two changes of the voters.",
  ),
};

const RAFT_LIMIT_SCHEMA: OptionSchema<RaftLimitFlags> = {
  compactionEntries: declared(
    RAFT_DRIVER_OPTIONS.compactionEntries,
    "Compacts the log when it holds more applied entries than this.",
  ),
  compactionBytes: declared(
    RAFT_DRIVER_OPTIONS.compactionBytes,
    "Compacts the log when its applied entries take more than this.",
  ),
  compactionKeepEntries: declared(
    RAFT_DRIVER_OPTIONS.compactionKeepEntries,
    "How many applied entries a compaction keeps, for followers that are slightly behind.",
  ),
  streamLogBytesMax: declared(
    RAFT_DRIVER_OPTIONS.streamLogBytesMax,
    "While a snapshot is sent to a follower, the log is not compacted until it grows beyond this.",
  ),
  uncommittedBytesMax: declared(
    RAFT_OPTIONS.uncommittedBytesMax,
    "A leader refuses writes as overloaded when more than this is uncommitted or not yet on its own disk. The default shrinks with --memory-mb.",
  ),
  proposalsMax: declared(
    RAFT_DRIVER_OPTIONS.proposalsMax,
    "The most writes that can wait on this node at once; more are refused as overloaded.",
  ),
  readersMax: declared(
    RAFT_DRIVER_OPTIONS.readersMax,
    "The most linearizable reads that can wait on this node at once; more are refused as overloaded.",
  ),
};

const PROCESS_SCHEMA: OptionSchema<ProcessFlags> = {
  memoryMb: {
    type: "integer",
    min: 1,
    max: 10_000_000,
    unit: "MB",
    defaultText: "the limit of the container, if there is one",
    doc: `The memory for which the node sizes its budgets, caches and threads: at least ${MEMORY_MB_MIN.member} for a member, and ${MEMORY_MB_MIN.agent} for an agent. All have their full size from ${FULL_MEMORY_MB} on, and without a limit. Half of what you give beyond that enlarges RocksDB's cache.`,
  },
  logFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "standard output",
    doc: "Appends log lines to this file instead of writing them to standard output. Creates its directory if missing. SIGHUP opens it again, as logrotate needs.",
  },
  exitWithParent: {
    type: "flag",
    settableBy: "flag",
    doc: "Stops the node when its standard input closes, so that it can't outlive the program that started it.",
  },
};

/** All options of `caucus node`. */
export const NODE_SCHEMA: OptionSchema<NodeFlags> = {
  ...IDENTITY_SCHEMA,
  ...CLUSTER_SCHEMA,
  ...GOSSIP_SCHEMA,
  ...HTTP_SCHEMA,
  ...ETCD_SCHEMA,
  ...CONSUL_SCHEMA,
  ...REGISTRY_SCHEMA,
  ...DNS_SCHEMA,
  ...SECURITY_SCHEMA,
  ...JWT_SCHEMA,
  ...AUDIT_SCHEMA,
  ...BACKUP_SCHEMA,
  ...TIMING_SCHEMA,
  ...RAFT_LIMIT_SCHEMA,
  ...LOG_SCHEMA,
  ...PROCESS_SCHEMA,
};

/** The same options, grouped under headings. */
export const NODE_GROUPS: readonly OptionGroup[] = [
  group("The node", IDENTITY_SCHEMA),
  group("Data and cluster", CLUSTER_SCHEMA),
  group("Gossip and services", GOSSIP_SCHEMA),
  group("HTTP", HTTP_SCHEMA),
  group("The etcd API", ETCD_SCHEMA),
  group("Consul's API", CONSUL_SCHEMA),
  group("The service registry", REGISTRY_SCHEMA),
  group("DNS", DNS_SCHEMA),
  group("Security", SECURITY_SCHEMA),
  group("JSON Web Tokens", JWT_SCHEMA),
  group("Audit log", AUDIT_SCHEMA),
  group("Scheduled backups", BACKUP_SCHEMA),
  group("Consensus", { ...TIMING_SCHEMA, ...RAFT_LIMIT_SCHEMA }),
  group<LogFlags & ProcessFlags>("Log and process", { ...LOG_SCHEMA, ...PROCESS_SCHEMA }),
];

function group<Values>(title: string, schema: OptionSchema<Values>): OptionGroup {
  return { title, schema: schema as AnySchema };
}
