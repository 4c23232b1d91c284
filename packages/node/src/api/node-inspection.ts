import type { Configuration, LogIndex, Member, MemberKey, Term } from "@caucus/raft";
import type { HistoryStatus } from "./key-values.ts";

export type NodeRole = "follower" | "pre-candidate" | "candidate" | "leader" | "learner";

export interface PeerStatus {
  readonly member: Member;
  readonly role: "voter" | "learner";
  readonly isSelf: boolean;
  /** Both are absent for a member that names no zone, and is no standby. The empty text is no zone. */
  readonly zone?: string;
  readonly isStandby?: boolean;
  /** The member has all that the leader's log had so long ago. Only the leader knows. */
  readonly lagMs?: number | undefined;
  /** Only the leader knows this field, `matchIndex`, `lastContactMs` and `unconfirmedMs`. */
  readonly progress: "probe" | "replicate" | "snapshot" | undefined;
  readonly matchIndex: LogIndex | undefined;
  /** Time since the leader last heard from this member, in ms. */
  readonly lastContactMs: number | undefined;
  /** Newest state level the member's build knows, as last reported; undefined before that. */
  readonly knownStateLevel: number | undefined;
  /**
   * How long the member has had unconfirmed entries without confirming any, in ms; 0 if there are
   * none.
   */
  readonly unconfirmedMs: number | undefined;
}

/** Everything that a node with Raft knows without asking other nodes. */
export interface NodeStatus {
  /** The number given as `--id`. */
  readonly label: number;
  readonly key: MemberKey;
  /** Undefined before the node belongs to a cluster. */
  readonly cluster: string | undefined;
  readonly apiAddress: string;
  readonly rpcAddress: string;
  readonly version: string;
  readonly storage: "rocksdb" | "lmdb" | "memory";
  /** `waiting`: the node belongs to no cluster yet, or its cluster has yielded to another. */
  readonly state: "waiting" | "running" | "poisoned" | "stopping";
  readonly role: NodeRole;
  readonly term: Term;
  readonly leader: Member | undefined;
  /** Whether it takes no entries from its leader, because its disk is full. */
  readonly isPaused?: boolean;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly appliedTerm: Term;
  readonly lastLogIndex: LogIndex;
  readonly compactedIndex: LogIndex;
  readonly snapshot: { readonly index: LogIndex; readonly term: Term } | undefined;
  readonly configuration: Configuration;
  readonly configurationIndex: LogIndex;
  readonly peers: readonly PeerStatus[];
  /**
   * How long the local disk has been busy with its oldest pending write, in ms; 0 if there is none.
   */
  readonly diskWaitMs: number;
  /** R54: for how long this node has led without being able to confirm reads, in ms. */
  readonly readStallMs?: number | undefined;
  /** K190: the open deletion, with the number of keys that it has deleted so far. */
  readonly deletion?: { readonly revision: number; readonly keys: number } | undefined;
  readonly revision: number;
  readonly history: HistoryStatus;
  /** The state level in force. It determines what commands mean (docs/design/state.md). */
  readonly stateLevel: number;
}

/** Status of a node that was started without a label and therefore does not run Raft. */
export interface AgentStatus {
  readonly state: "gossip-only";
  readonly apiAddress: string;
  readonly version: string;
}

export interface Readiness {
  readonly isReady: boolean;
  /**
   * Why the node is not ready, in sentences. Also includes warnings that do not affect readiness,
   * such as that the node only gossips.
   */
  readonly reasons: readonly string[];
}

/** The API for probes, dashboards and logs. It is all that a node without Raft offers. */
export interface NodeInspection<Status = NodeStatus | AgentStatus> {
  /**
   * The cluster whose data this node serves; undefined if the node belongs to none, or its cluster
   * has yielded to another one.
   */
  readonly cluster: string | undefined;
  /** Whether `status().state` is `poisoned`. Costs next to nothing, unlike the whole status. */
  readonly isPoisoned: boolean;
  /** True once this member knows that it was removed from its cluster. */
  readonly isRemoved?: boolean;
  status(): Status;
  /**
   * A cheap signal of change: a text that stays the same only while state, role, term, leader,
   * members, state levels, autopilot and gossip do. Writes of keys and time do not change it.
   */
  changeMark(): string;
  readiness(): Readiness;
  /**
   * Whether this node leads, as a quorum has confirmed after the call. False if that takes more than
   * a second. Never rejects.
   */
  confirmLeadership(): Promise<boolean>;
}
