/** The options of `caucus node` in groups, as `--help` and the documentation show them. */

import { CaucusError, FULL_MEMORY_MB, LOG_LEVELS, MEMORY_MB_MIN } from "@caucus/base";
import {
  type AnySchema,
  checkRules,
  declared,
  type FlagsOf,
  flagsOfTable,
  HELD_LEVELS,
  type OptionGroup,
  type OptionSpec,
  optionName,
  schemaOfGroups,
  setOptions,
} from "@caucus/cli-base";
import {
  AUTOPILOT_OPTIONS,
  NODE_OPTIONS,
  RAFT_DRIVER_OPTIONS,
  RAFT_OPTIONS,
} from "@caucus/node/defaults";
import { AUDIT_SCHEMA } from "./audit-schema.ts";
import { BACKUP_SCHEMA } from "./backup-schema.ts";
import { COMPATIBILITY_ABOUT, COMPATIBILITY_SCHEMA } from "./compatibility-schema.ts";
import { CONSUL_SCHEMA } from "./consul-schema.ts";
import { DNS_SCHEMA } from "./dns-schema.ts";
import { ETCD_SCHEMA } from "./etcd-schema.ts";
import { GOSSIP_SCHEMA } from "./gossip-schema.ts";
import { HTTP_SCHEMA } from "./http-schema.ts";
import { JWT_SCHEMA } from "./jwt-schema.ts";
import { REGISTRY_SCHEMA } from "./registry-schema.ts";
import { SECURITY_SCHEMA } from "./security-schema.ts";

export const LOG_SCHEMA = {
  logLevel: {
    type: "choice",
    choices: LOG_LEVELS,
    default: "info",
    doc: "The least severe level to log. CAUCUS_LOG also sets it.",
  },
  logFormat: {
    type: "choice",
    choices: ["auto", "pretty", "json"],
    default: "auto",
    doc: "The format of log lines. auto means pretty on a terminal and one JSON object per line elsewhere. NO_COLOR turns colours off.",
  },
} as const satisfies AnySchema;

const CONSENSUS_SCHEMA = {
  heartbeatMs: declared(
    RAFT_OPTIONS.heartbeatIntervalMs,
    "How often an idle leader sends heartbeats. At most a third of the election timeout.",
  ),
  ...flagsOfTable(RAFT_OPTIONS),
  ...flagsOfTable(RAFT_DRIVER_OPTIONS),
} as const satisfies AnySchema;

const IDENTITY_SCHEMA = {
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
    doc: "The node id, unique in its cluster; node_id in a configuration file. Without an id the node is an agent: it stores nothing, has no vote, forwards requests to a member, and runs health checks.",
  },
  listen: {
    type: "address",
    takesSeveral: true,
    aliases: ["listen-addr"],
    defaultText: "127.0.0.1:10000, unless --api-addr or --rpc-addr is given",
    doc: "The address for HTTP, gRPC (both TCP) and gossip (UDP), all on one port number. [::] means all addresses of IPv4 and IPv6, even if the system has only one of them. Of several addresses, the first is advertised, and only it has gossip.",
  },
  apiAddr: {
    type: "address",
    takesSeveral: true,
    aliases: ["http-addr"],
    defaultText: "the address of --listen, or 127.0.0.1:8080 when --rpc-addr is given without it",
    doc: "The address for HTTP. Also for gRPC and gossip if neither --rpc-addr nor --listen is given. Of several addresses, the first is advertised.",
  },
  rpcAddr: {
    type: "address",
    aliases: ["raft-addr"],
    defaultText: "the address of --listen, else of --api-addr",
    appliesTo: "member",
    doc: "The address on which gRPC listens for other nodes.",
  },
  publicAddr: {
    type: "text",
    placeholder: "HOST[:PORT]",
    defaultText: "the addresses on which the node listens",
    doc: "The address at which others reach this node, if it differs from the one on which it listens. Required with 0.0.0.0 and [::]. Use a DNS name if addresses change. An interface or a network may stand for the host. You can add a port if HTTP and gRPC share one; gossip keeps its own port if that is different.",
  },
} as const satisfies AnySchema;

const CLUSTER_SCHEMA = {
  dataDir: {
    type: "path",
    aliases: ["data-path"],
    placeholder: "DIR",
    defaultText: "./caucus-data/node-ID",
    appliesTo: "member",
    doc: "The directory for this node's data; created if missing. Not used with --storage memory.",
  },
  storage: {
    type: "choice",
    choices: ["auto", "rocksdb", "lmdb", "memory"],
    default: "auto",
    doc: "Where to keep the log and the data. auto keeps the engine of an existing data directory. For a new one, it chooses rocksdb where that can run and sync fully, and otherwise lmdb. memory loses everything when the process ends.",
  },
  holdStateLevel: {
    type: "integer",
    ...HELD_LEVELS,
    defaultText: "the level rises once all members know a higher one",
    appliesTo: "member",
    doc: "Keeps the state level (cluster version) from rising above this, so that an upgrade can be rolled back. Give the level of the previous release to every member, from its first start with the new version.",
  },
  join: {
    type: "address-list",
    defaultText: "none",
    appliesTo: "member",
    doc: "gRPC addresses of the other nodes of a new cluster, or of any member of an existing one. If a cluster exists, the node joins it. Otherwise the node with the lowest address creates one, once all have agreed.",
  },
  bootstrap: {
    type: "flag",
    aliases: ["single"],
    defaultText:
      "true without --seed when --rpc-addr and --gossip-addr are given without --join, or a file has join = []; else false",
    appliesTo: "member",
    doc: "Creates a cluster of this node alone, unless its data directory belongs to a cluster or gossip shows one. If --seed names other nodes, most of them must first confirm that they belong to no cluster. Without --seed the node can't tell a first start from a lost disk; --bootstrap-expect is safer.",
  },
  bootstrapExpect: {
    type: "integer",
    min: 1,
    max: 64,
    unit: "nodes",
    defaultText: "none",
    appliesTo: "member",
    excludes: ["bootstrap"],
    hint: "the first creates a cluster of several nodes, and the second one of a single node",
    doc: "Once this many nodes see each other by gossip, the one with the lowest id creates a cluster. Choose more than half of the nodes that start together. The option is safe to use again after a node has lost its disk.",
  },
  zone: {
    type: "text",
    placeholder: "NAME",
    defaultText: "none",
    appliesTo: "member",
    doc: "The failure domain of this member, such as eu-west-1a or a rack. Autopilot spreads the voters over the zones.",
  },
  standby: {
    type: "flag",
    appliesTo: "member",
    doc: "The member receives all data, but never votes. A cluster that has lost its voters can be recovered from it.",
  },
  ...flagsOfTable(NODE_OPTIONS),
  ...flagsOfTable(AUTOPILOT_OPTIONS),
} as const satisfies AnySchema;

const PROCESS_SCHEMA = {
  memoryMb: {
    type: "integer",
    min: 1,
    max: 10_000_000,
    unit: "MB",
    defaultText: "the limit of its container or cgroup, if there is one",
    doc: `The memory within which the node stays, on Linux. Its budgets, caches and threads scale with it, and near it, large requests wait. It must be at least ${MEMORY_MB_MIN.member} for a member, and ${MEMORY_MB_MIN.agent} for an agent. All budgets reach their full size at ${FULL_MEMORY_MB}, and half of any excess enlarges RocksDB's cache.`,
  },
  logFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "standard output",
    doc: "Appends the log to this file instead of standard output, and creates its directory if needed. SIGHUP reopens the file, for logrotate.",
  },
  exitWithParent: {
    type: "flag",
    settableBy: "flag",
    doc: "Stops the node when its standard input closes, so that it can't outlive the program that started it.",
  },
} as const satisfies AnySchema;

/** The options of `caucus node` under their headings. */
const GROUPS = [
  { title: "The node", schema: IDENTITY_SCHEMA },
  { title: "Data and cluster", schema: CLUSTER_SCHEMA },
  { title: "Gossip", schema: GOSSIP_SCHEMA },
  { title: "HTTP", schema: HTTP_SCHEMA },
  { title: "The etcd API", schema: ETCD_SCHEMA },
  { title: "Consul's API", schema: CONSUL_SCHEMA },
  { title: "The service registry", schema: REGISTRY_SCHEMA },
  { title: "DNS", schema: DNS_SCHEMA },
  { title: "Security", schema: SECURITY_SCHEMA },
  { title: "JSON Web Tokens", schema: JWT_SCHEMA },
  { title: "Audit log", schema: AUDIT_SCHEMA },
  { title: "Scheduled backups", schema: BACKUP_SCHEMA },
  { title: "Consensus", schema: CONSENSUS_SCHEMA },
  { title: "Log and process", schema: { ...LOG_SCHEMA, ...PROCESS_SCHEMA } },
  {
    title: "For the five original systems",
    about: COMPATIBILITY_ABOUT,
    schema: COMPATIBILITY_SCHEMA,
  },
] as const;

export const NODE_GROUPS: readonly OptionGroup[] = GROUPS;

/** All options of `caucus node`. */
export const NODE_SCHEMA = schemaOfGroups(GROUPS);

export type NodeFlags = FlagsOf<typeof NODE_SCHEMA>;

/** @throws CaucusError `invalid_argument` if an option breaks a rule of its declaration */
export function checkNodeOptions(flags: NodeFlags): void {
  const kind = flags.id === undefined ? "agent" : "member";
  const applies = ({ appliesTo = kind }: OptionSpec): boolean => flags.demo || appliesTo === kind;
  for (const [field, spec] of setOptions(NODE_SCHEMA, flags)) {
    if (applies(spec)) continue;
    const problem =
      kind === "agent"
        ? "needs --id N: without an id, a node is an agent"
        : "is for nodes without --id";
    throw new CaucusError("invalid_argument", `--${optionName(field)} ${problem}`);
  }
  // Members and agents may share variables, so an agent is not asked for an option that it would refuse.
  const own = Object.entries<OptionSpec>(NODE_SCHEMA).filter(([, spec]) => applies(spec));
  checkRules(Object.fromEntries(own), flags);
}

/** The fields and values of all paths, or of all single addresses, that a node was given. */
export function givenOfType(flags: object, type: "path" | "address"): [string, string][] {
  const schema: AnySchema = NODE_SCHEMA;
  return Object.entries(flags).flatMap(([field, value]) =>
    schema[field]?.type === type && typeof value === "string" ? [[field, value]] : [],
  );
}
