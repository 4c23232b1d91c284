/** Written by `npm run fix` from the schemas of @caucus/api: do not edit. */
import {
  boolean,
  listOf,
  number,
  objectOf,
  oneOf,
  optional,
  type Read,
  recordOf,
  text,
} from "./json.ts";

/** The node that sent this response. */
export interface NodeView {
  /** The number given as --id. */
  readonly id: number;
  /** Identity of its data directory. */
  readonly key: string;
  /** host:port of its HTTP API. */
  readonly apiAddress: string;
  /** host:port for Raft. */
  readonly rpcAddress: string;
  readonly version: string;
  readonly storage: "rocksdb" | "lmdb" | "memory";
  readonly state: "waiting" | "running" | "poisoned" | "stopping";
  readonly role: "follower" | "pre-candidate" | "candidate" | "leader" | "learner";
}
export const readNodeView: Read<NodeView> = objectOf({
  id: ["id", number],
  key: ["key", text],
  apiAddress: ["api_addr", text],
  rpcAddress: ["rpc_addr", text],
  version: ["version", text],
  storage: ["storage", oneOf("rocksdb", "lmdb", "memory")],
  state: ["state", oneOf("waiting", "running", "poisoned", "stopping")],
  role: ["role", oneOf("follower", "pre-candidate", "candidate", "leader", "learner")],
});

/** A member, as seen by one node. */
export interface MemberView {
  /** The number given as --id. */
  readonly id: number;
  /** Identity of its data directory. */
  readonly key: string;
  /** host:port of its HTTP API. */
  readonly apiAddress: string;
  /** host:port for Raft. */
  readonly rpcAddress: string;
  readonly role: "voter" | "learner";
  readonly isSelf: boolean;
  readonly isLeader: boolean;
  /** Newest state level that its build supports, as last reported. */
  readonly knownStateLevel: number | undefined;
  /** Its state according to gossip; undefined if gossip does not know it. */
  readonly gossip:
    | {
        readonly live: boolean;
        /** The node announced that it is leaving. */
        readonly left: boolean;
      }
    | undefined;
  /** Replication state: probe, replicate or snapshot. Known only to the leader. */
  readonly progress: string | undefined;
  /** Last log index that the member is known to have. Known only to the leader. */
  readonly matchIndex: number | undefined;
  /** Time since Raft last heard from it, in ms. Known only to the leader. */
  readonly lastContactMs: number | undefined;
  /** Its --zone. */
  readonly zone: string | undefined;
  /** True if it never votes; otherwise absent. */
  readonly isStandby: boolean | undefined;
}
export const readMemberView: Read<MemberView> = objectOf({
  id: ["id", number],
  key: ["key", text],
  apiAddress: ["api_addr", text],
  rpcAddress: ["rpc_addr", text],
  role: ["role", oneOf("voter", "learner")],
  isSelf: ["is_self", boolean],
  isLeader: ["is_leader", boolean],
  knownStateLevel: ["known_state_level", optional(number)],
  gossip: [
    "gossip",
    optional(
      objectOf({
        live: ["live", boolean],
        left: ["left", boolean],
      }),
    ),
  ],
  progress: ["progress", optional(text)],
  matchIndex: ["match_index", optional(number)],
  lastContactMs: ["last_contact_ms", optional(number)],
  zone: ["zone", optional(text)],
  isStandby: ["is_standby", optional(boolean)],
});

export interface MembershipPolicy {
  /** Whether to admit nodes that find the cluster through gossip, and to replace voters that have long been dead. */
  readonly automatic: boolean;
  /** Ids that autopilot does not change. */
  readonly paused: readonly number[];
}
export const readMembershipPolicy: Read<MembershipPolicy> = objectOf({
  automatic: ["automatic", boolean],
  paused: ["paused", listOf(number)],
});

export interface MembershipDecision {
  /** ISO 8601, according to this node's clock. */
  readonly time: string;
  readonly decision: string;
  readonly reason: string;
}
export const readMembershipDecision: Read<MembershipDecision> = objectOf({
  time: ["time", text],
  decision: ["decision", text],
  reason: ["reason", text],
});

export interface Nominee {
  /** The number given as --id. */
  readonly id: number;
  readonly key: string;
  /** host:port for Raft. */
  readonly rpcAddress: string;
  readonly waitsFor: string;
}
export const readNominee: Read<Nominee> = objectOf({
  id: ["id", number],
  key: ["key", text],
  rpcAddress: ["rpc_addr", text],
  waitsFor: ["waits_for", text],
});

/** The cluster, as seen by one node. */
export interface ClusterAnswer {
  /** Undefined until the node belongs to a cluster. */
  readonly clusterId: string | undefined;
  /** The node that sent this response. */
  readonly node: NodeView;
  readonly term: number;
  /** The current leader; undefined if none is known. */
  readonly leader:
    | {
        /** The number given as --id. */
        readonly id: number;
        /** host:port of its HTTP API. */
        readonly apiAddress: string;
        /** host:port for Raft. */
        readonly rpcAddress: string;
      }
    | undefined;
  /** A membership change is in progress. */
  readonly joint: boolean;
  readonly configurationIndex: number;
  /** Version of the rules for applying commands; increases once every member supports the next one. */
  readonly stateLevel: number;
  readonly policy: MembershipPolicy;
  /** What autopilot decided while this node was the leader: at most 32 decisions, newest last. */
  readonly decisions: readonly MembershipDecision[];
  readonly members: readonly MemberView[];
  /** Nodes found through gossip that are not members. Known only to the leader. */
  readonly nominees: readonly Nominee[];
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastLogIndex: number;
  readonly compactedIndex: number;
  /** Revision of the whole store; increases by one with each write. */
  readonly revision: number;
  /** The policy: whether a leader that limps hands over. */
  readonly handOver: boolean;
}
export const readClusterAnswer: Read<ClusterAnswer> = objectOf({
  clusterId: ["cluster_id", optional(text)],
  node: ["node", readNodeView],
  term: ["term", number],
  leader: [
    "leader",
    optional(
      objectOf({
        id: ["id", number],
        apiAddress: ["api_addr", text],
        rpcAddress: ["rpc_addr", text],
      }),
    ),
  ],
  joint: ["joint", boolean],
  configurationIndex: ["configuration_index", number],
  stateLevel: ["state_level", number],
  policy: ["policy", readMembershipPolicy],
  decisions: ["decisions", listOf(readMembershipDecision)],
  members: ["members", listOf(readMemberView)],
  nominees: ["nominees", listOf(readNominee)],
  commitIndex: ["commit_index", number],
  appliedIndex: ["applied_index", number],
  lastLogIndex: ["last_log_index", number],
  compactedIndex: ["compacted_index", number],
  revision: ["revision", number],
  handOver: ["hand_over", boolean],
});

/** The cluster, as seen by this node; undefined on a node that only gossips. */
export interface ClusterState {
  /** Undefined until the node belongs to a cluster. */
  readonly clusterId: string | undefined;
  /** The node that sent this response. */
  readonly node: NodeView;
  readonly term: number;
  /** The current leader; undefined if none is known. */
  readonly leader:
    | {
        /** The number given as --id. */
        readonly id: number;
        /** host:port of its HTTP API. */
        readonly apiAddress: string;
        /** host:port for Raft. */
        readonly rpcAddress: string;
      }
    | undefined;
  /** A membership change is in progress. */
  readonly joint: boolean;
  readonly configurationIndex: number;
  /** Version of the rules for applying commands; increases once every member supports the next one. */
  readonly stateLevel: number;
  readonly policy: MembershipPolicy;
  /** What autopilot decided while this node was the leader: at most 32 decisions, newest last. */
  readonly decisions: readonly MembershipDecision[];
  readonly members: readonly {
    /** The number given as --id. */
    readonly id: number;
    /** Identity of its data directory. */
    readonly key: string;
    /** host:port of its HTTP API. */
    readonly apiAddress: string;
    /** host:port for Raft. */
    readonly rpcAddress: string;
    readonly role: "voter" | "learner";
    readonly isSelf: boolean;
    readonly isLeader: boolean;
    /** Newest state level that its build supports, as last reported. */
    readonly knownStateLevel: number | undefined;
    /** Its state according to gossip; undefined if gossip does not know it. */
    readonly gossip:
      | {
          readonly live: boolean;
          /** The node announced that it is leaving. */
          readonly left: boolean;
        }
      | undefined;
  }[];
  /** Nodes found through gossip that are not members. Known only to the leader. */
  readonly nominees: readonly {
    /** The number given as --id. */
    readonly id: number;
    readonly key: string;
    /** host:port for Raft. */
    readonly rpcAddress: string;
  }[];
}
export const readClusterState: Read<ClusterState> = objectOf({
  clusterId: ["cluster_id", optional(text)],
  node: ["node", readNodeView],
  term: ["term", number],
  leader: [
    "leader",
    optional(
      objectOf({
        id: ["id", number],
        apiAddress: ["api_addr", text],
        rpcAddress: ["rpc_addr", text],
      }),
    ),
  ],
  joint: ["joint", boolean],
  configurationIndex: ["configuration_index", number],
  stateLevel: ["state_level", number],
  policy: ["policy", readMembershipPolicy],
  decisions: ["decisions", listOf(readMembershipDecision)],
  members: [
    "members",
    listOf(
      objectOf({
        id: ["id", number],
        key: ["key", text],
        apiAddress: ["api_addr", text],
        rpcAddress: ["rpc_addr", text],
        role: ["role", oneOf("voter", "learner")],
        isSelf: ["is_self", boolean],
        isLeader: ["is_leader", boolean],
        knownStateLevel: ["known_state_level", optional(number)],
        gossip: [
          "gossip",
          optional(
            objectOf({
              live: ["live", boolean],
              left: ["left", boolean],
            }),
          ),
        ],
      }),
    ),
  ],
  nominees: [
    "nominees",
    listOf(
      objectOf({
        id: ["id", number],
        key: ["key", text],
        rpcAddress: ["rpc_addr", text],
      }),
    ),
  ],
});

export interface GossipNode {
  /** The node's name in gossip. */
  readonly nodeId: string;
  /** host:port for gossip. */
  readonly gossipAddress: string;
}
export const readGossipNode: Read<GossipNode> = objectOf({
  nodeId: ["node_id", text],
  gossipAddress: ["gossip_addr", text],
});

/** The state of the cluster, sent at once and again whenever it changes. */
export interface ClusterEvent {
  readonly kind: "state";
  /** Increases by one with each change. */
  readonly sequence: number;
  readonly state: {
    /** The cluster, as seen by this node; undefined on a node that only gossips. */
    readonly cluster: ClusterState | undefined;
    /** The nodes known through gossip; undefined on a node that does not gossip. */
    readonly gossip:
      | {
          readonly live: readonly GossipNode[];
          readonly dead: readonly GossipNode[];
        }
      | undefined;
  };
}
export const readClusterEvent: Read<ClusterEvent> = objectOf({
  kind: ["kind", oneOf("state")],
  sequence: ["sequence", number],
  state: [
    "state",
    objectOf({
      cluster: ["cluster", optional(readClusterState)],
      gossip: [
        "gossip",
        optional(
          objectOf({
            live: ["live", listOf(readGossipNode)],
            dead: ["dead", listOf(readGossipNode)],
          }),
        ),
      ],
    }),
  ],
});

/** A node known through Raft, gossip or both. */
export interface KnownMember {
  /** The number given as --id, or else the node's name in gossip. */
  readonly id: string;
  /** host:port of its HTTP API. */
  readonly apiAddress: string | undefined;
  readonly rpcAddress: string | undefined;
  /** Undefined if the node is not a member of the Raft cluster. */
  readonly role: "voter" | "learner" | undefined;
  readonly isSelf: boolean;
  readonly isLeader: boolean;
  /** State according to gossip; unknown if the member does not gossip or has not been heard from yet. */
  readonly state: "live" | "dead" | "left" | "unknown";
  readonly live: boolean | undefined;
  /** Type of its service. */
  readonly service: string | undefined;
  /** Address of its service. */
  readonly host: string | undefined;
  /** 0 for a service without shards. */
  readonly shard: number | undefined;
  readonly gossipNodeId: string | undefined;
  readonly gossipAddress: string | undefined;
  readonly version: string | undefined;
  /** Undefined if gossip shows no secret for the node. */
  readonly securityMode: "mixed" | "required" | undefined;
  /** The ids of its secrets, the one in use first. */
  readonly secretIds: readonly string[] | undefined;
  /** Its name in the service registry. */
  readonly registryName: string | undefined;
  /** True if it says in gossip that it was removed from the cluster; otherwise absent. */
  readonly isRemoved: boolean | undefined;
}
export const readKnownMember: Read<KnownMember> = objectOf({
  id: ["id", text],
  apiAddress: ["endpoint", optional(text)],
  rpcAddress: ["rpc_addr", optional(text)],
  role: ["role", optional(oneOf("voter", "learner"))],
  isSelf: ["is_self", boolean],
  isLeader: ["is_leader", boolean],
  state: ["state", oneOf("live", "dead", "left", "unknown")],
  live: ["live", optional(boolean)],
  service: ["service", optional(text)],
  host: ["host", optional(text)],
  shard: ["shard", optional(number)],
  gossipNodeId: ["gossip_node_id", optional(text)],
  gossipAddress: ["gossip_addr", optional(text)],
  version: ["version", optional(text)],
  securityMode: ["security_mode", optional(oneOf("mixed", "required"))],
  secretIds: ["secret_ids", optional(listOf(text))],
  registryName: ["registry_name", optional(text)],
  isRemoved: ["is_removed", optional(boolean)],
});

export interface MembersAnswer {
  readonly members: Readonly<Record<string, KnownMember>>;
}
export const readMembersAnswer: Read<MembersAnswer> = objectOf({
  members: ["members", recordOf(readKnownMember)],
});

/** A committed membership change. */
export interface MembershipReceipt {
  /** Index in the Raft log. */
  readonly index: number;
  readonly term: number;
  /** Ids of the voters after the change. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}
export const readMembershipReceipt: Read<MembershipReceipt> = objectOf({
  index: ["index", number],
  term: ["term", number],
  voters: ["voters", listOf(number)],
  learners: ["learners", listOf(number)],
});

/** Sentences that explain the state of the cluster. */
export interface Explanation {
  /** Which node leads, or why none does. */
  readonly leader: readonly string[];
  /** Why each non-voter does not vote. */
  readonly voters: readonly string[];
  /** What would happen if this node left now. */
  readonly departure: readonly string[];
  /** The cluster's state level, and which nodes hold it back. */
  readonly upgrade: readonly string[];
}
export const readExplanation: Read<Explanation> = objectOf({
  leader: ["leader", listOf(text)],
  voters: ["voters", listOf(text)],
  departure: ["departure", listOf(text)],
  upgrade: ["upgrade", listOf(text)],
});

export interface MemberReport {
  readonly id: number;
  /** Whether it has answered within a second. */
  readonly answers: boolean;
  /** Undefined if it has not answered. */
  readonly report:
    | {
        /** The last entry that it has applied. */
        readonly appliedIndex: number;
        /** The latest one that it has. */
        readonly revision: number;
        /** Linearizable reads that it has served. */
        readonly reads: number;
        /** Batches that it has committed as the leader. */
        readonly commits: number;
        /** The sum of their times, in microseconds. */
        readonly commitMicros: number;
        /** Batches that it has written to its disk. */
        readonly syncs: number;
        /** The sum of their times, in microseconds. */
        readonly syncMicros: number;
        /** Undefined if it stores nothing on a disk. */
        readonly disk:
          | {
              readonly state: "ok" | "low" | "full" | "exhausted";
              /** Of the file system. */
              readonly sizeBytes: number;
              /** Room for the database. */
              readonly freeBytes: number;
            }
          | undefined;
        /** Its findings, in sentences. */
        readonly warnings: readonly string[];
        /** The last 32 elections and changes of members that it has seen happen, newest last. */
        readonly events: readonly {
          /** In ms since 1970. */
          readonly atMs: number;
          readonly text: string;
        }[];
      }
    | undefined;
}
export const readMemberReport: Read<MemberReport> = objectOf({
  id: ["id", number],
  answers: ["answers", boolean],
  report: [
    "report",
    optional(
      objectOf({
        appliedIndex: ["applied_index", number],
        revision: ["revision", number],
        reads: ["reads", number],
        commits: ["commits", number],
        commitMicros: ["commit_micros", number],
        syncs: ["syncs", number],
        syncMicros: ["sync_micros", number],
        disk: [
          "disk",
          optional(
            objectOf({
              state: ["state", oneOf("ok", "low", "full", "exhausted")],
              sizeBytes: ["size_bytes", number],
              freeBytes: ["free_bytes", number],
            }),
          ),
        ],
        warnings: ["warnings", listOf(text)],
        events: [
          "events",
          listOf(
            objectOf({
              atMs: ["at_ms", number],
              text: ["text", text],
            }),
          ),
        ],
      }),
    ),
  ],
});

/** Whether the node can serve every request. */
export interface NodeReadiness {
  readonly ready: boolean;
  /** Why the node is not ready, and warnings that do not affect readiness. */
  readonly reasons: readonly string[];
}
export const readNodeReadiness: Read<NodeReadiness> = objectOf({
  ready: ["ready", boolean],
  reasons: ["reasons", listOf(text)],
});

/** The latest backups. Dates are in ms since the epoch; 0 means never. */
export interface BackupView {
  /** Interval of scheduled backups; 0 if there never were any. */
  readonly everyMs: number;
  /** When the last good one began. */
  readonly succeededAtMs: number;
  /** The node that has its file. */
  readonly nodeId: number;
  readonly file: string;
  readonly revision: number;
  readonly bytes: number;
  /** When one was last read back intact. */
  readonly verifiedAtMs: number;
  /** When the last download began that was recorded or confirmed. */
  readonly downloadedAtMs: number;
  /** How often making or reading back has failed. */
  readonly failures: number;
  /** The last failure; empty if a backup has succeeded since. */
  readonly error: string;
}
export const readBackupView: Read<BackupView> = objectOf({
  everyMs: ["every_ms", number],
  succeededAtMs: ["succeeded_at_ms", number],
  nodeId: ["node_id", number],
  file: ["file", text],
  revision: ["revision", number],
  bytes: ["bytes", number],
  verifiedAtMs: ["verified_at_ms", number],
  downloadedAtMs: ["downloaded_at_ms", number],
  failures: ["failures", number],
  error: ["error", text],
});
