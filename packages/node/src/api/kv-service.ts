import type {
  Command,
  ExecutedResult,
  FencingToken,
  KeyEntry,
  KeyRange,
  KeyRecord,
  LockReading,
  MembershipPolicy,
  PointReader,
  Principal,
  Quota,
  RetentionPolicy,
  SessionTag,
  StateReader,
  TransactResult,
  Txn,
} from "@caucus/kv";
import type { Throttle } from "@caucus/kv/internal";
import type { Configuration, LogIndex, Member, MemberKey, Term } from "@caucus/raft";
import type { PageEncoding } from "../runtime/page-format.ts";
import type { Readers, ReadTask } from "../runtime/readers.ts";
import type { ConsulReads } from "./consul-reads.ts";
import type { KeyWatch, WatchRequest, WatchSink } from "./key-watch.ts";
import type { Leases } from "./lease-service.ts";
import type { TrafficQuery } from "./load-reports.ts";
import type { MemberSurvey } from "./member-report.ts";
import type { RequestContext } from "./request-context.ts";

/**
 * `linearizable`: sees every write acknowledged before the call. `local`: sees what this node has
 * applied.
 */
export type Consistency = "linearizable" | "local";

export interface WriteOptions {
  /**
   * Default 5,000, range 1 to 60,000. A write that runs out of time fails with `timeout`, or with
   * `no_leader` if no leader is known. The outcome is `not_applied` if the write is certainly in no
   * log, otherwise `unknown`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * If true (the default), a follower forwards the write to the leader. If false, the write fails
   * immediately with `not_leader` and outcome `not_applied`.
   */
  readonly forward?: boolean;
  /**
   * Who asks for the write. This is taken on trust; clients go through a {@link Caller}, which sets
   * it. Without one, the write fails with `unauthenticated` once the cluster requires authentication.
   */
  readonly principal?: Principal | undefined;
  readonly session?: SessionTag | undefined;
  /** The write fails with `lock_lost` unless this token holds its lock when the write is applied. */
  readonly fencing?: FencingToken | undefined;
  /** The request that this is a step of. A member's own work has none. */
  readonly context?: RequestContext | undefined;
}

export interface ReadOptions {
  /** Default `linearizable`. */
  readonly consistency?: Consistency;
  /**
   * With `local`: sees at least every write that was acknowledged this many ms before the call. If
   * this node can't tell whether its state is that new, the read becomes a linearizable one.
   * Default: no limit.
   */
  readonly maxStaleMs?: number | undefined;
  /** @internal Only these parts of the state must be as new as the other options ask. */
  readonly dependsOn?: ((state: PointReader) => readonly string[] | undefined) | undefined;
  /** Default 5,000, range 1 to 60,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Reads the state as it was at this revision. Default: the latest one. Fails with `compacted` if
   * it is no longer kept, and with `future_revision` if the cluster has not made it yet. A node that
   * lacks it catches up first, even for a local read; if it can't, that fails with `unavailable`.
   */
  readonly revision?: number | undefined;
  /** The request that this is a step of. A member's own work has none. */
  readonly context?: RequestContext | undefined;
}

export interface ListOptions extends ReadOptions {
  /** Default false. If true, all values are empty, and large ones are not even read. */
  readonly keysOnly?: boolean;
  /** See {@link KeyValues.openView}. */
  readonly view?: ListView | undefined;
  /**
   * Asks for {@link KeyListing.count} too. A count can take many turns, and ends with its request. No view keeps its
   * revision from being compacted. `anew`: the node first forgets its earlier counts.
   */
  readonly counts?: true | "anew" | undefined;
  /** @internal The page is returned as `encoded`, without `entries`. */
  readonly encoding?: PageEncoding | undefined;
  /** @internal The page ends before it has more bytes than this, or than `LIST_BYTES_MAX`, but has one record. */
  readonly bytesMax?: number | undefined;
  /** @internal If the first record exceeds `bytesMax`, the page is empty instead. */
  readonly isStrict?: boolean | undefined;
  /** @internal `small`: the page ends where a reader thread would be needed. `large`: it is known to need one. */
  readonly pageSize?: "small" | "large" | undefined;
  /** @internal A page that has fewer keys, and is not the last one, is not wanted: an empty one is returned. */
  readonly keysMin?: number | undefined;
}

/**
 * What a key has, and the revision of the state in which that was read. The bytes of all records that a
 * node returns are borrowed from its caches: copy them before you change them.
 */
export interface KeyReading {
  readonly record: KeyRecord | undefined;
  readonly revision: number;
}

export interface KeyListing {
  readonly entries: readonly KeyEntry[];
  /** Where the next page begins; undefined if this is the last one. */
  readonly next: Uint8Array | undefined;
  /** @internal Set if the key `next` did not exist at the revision, so that this may be the last page. */
  readonly isNextDead?: true;
  /** @internal What the record `next` would add to a page; 0 if that is not known. */
  readonly nextBytes?: number | undefined;
  /** @internal What the `encoding` has made of so many keys, and bytes of keys and values. */
  readonly encoded?: Readonly<{ keys: number; bytes?: number; page: unknown }> | undefined;
  /** The number of keys in the whole range, if that was asked for. */
  readonly count?: number;
  /** Pass it to the request for the next page to get the whole list of one moment. */
  readonly revision: number;
}

/** How much of the history there is. */
export interface HistoryStatus {
  /** The oldest revision that can be read. */
  readonly oldestRevision: number;
  /** Number of revisions that are stored. Some may wait for their removal. */
  readonly revisions: number;
  /** Size of what is stored only for the history: events and replaced records. */
  readonly bytes: number;
}

export interface HistoryReading extends HistoryStatus {
  /** The latest revision. */
  readonly revision: number;
  /** The one in force. */
  readonly policy: RetentionPolicy;
  /** @internal Whether nobody has chosen a policy. */
  readonly isDefault?: boolean;
  /** @internal Whether the default has fallen back to an hour, because disks are small. */
  readonly isFallback?: boolean;
}

export interface WriteResult {
  readonly result: ExecutedResult;
  /** Log index of the command. */
  readonly index: LogIndex;
  readonly term: Term;
}

/** Replaces the whole set of voters. Each label must belong to a current voter or learner. */
export interface MembershipRequest {
  /** Labels of the new voters; never empty. */
  readonly voters: readonly number[];
  /** Keep dropped voters as learners instead of removing them. Default false. */
  readonly retainDropped?: boolean;
  /** Refuse the change unless the current configuration has this index. */
  readonly expectedConfigurationIndex?: LogIndex;
  /**
   * Skip the safety checks: change the voters even if no majority of the old or the new voters is
   * responding, or a new voter has not caught up. Nothing can be committed then until enough voters
   * respond. Default false.
   */
  readonly force?: boolean;
}

export interface LearnerRequest {
  readonly label: number;
  /** The node's address. Default: the one known from the configuration, `set-node` or gossip. */
  readonly address?: string;
  /** Return only after the learner has caught up. Default true. */
  readonly wait?: boolean;
}

export interface RemovalRequest {
  readonly label: number;
  /** Refuse the change unless the current configuration has this index. */
  readonly expectedConfigurationIndex?: LogIndex;
  /** See {@link MembershipRequest}. */
  readonly force?: boolean;
}

/** Fields that are undefined keep their current value. */
export interface PolicyRequest {
  /**
   * Whether autopilot admits nodes that found the cluster through gossip, and replaces voters that
   * have been dead for a long time.
   */
  readonly automatic?: boolean;
  /** Paused labels that autopilot may manage again. */
  readonly readmit?: readonly number[];
}

/** What autopilot did, or why it failed to do it, in words. */
export interface MembershipDecision {
  /** Wall-clock time of this node, in ms since the epoch. */
  readonly timeMs: number;
  readonly decision: string;
  readonly reason: string;
}

/** A node that is known from gossip but is not a member yet. */
export interface DiscoveredNode {
  readonly label: number;
  readonly key: string;
  readonly rpcAddress: string;
  /** What the node is waiting for, as a sentence. */
  readonly waitsFor: string;
}

export interface MembershipView {
  readonly policy: MembershipPolicy;
  /** Whether a leader that limps hands over. Default true. */
  readonly handsOver?: boolean;
  /** What this node decided while it was the leader: at most 32 decisions, newest last. */
  readonly decisions: readonly MembershipDecision[];
  readonly discovered: readonly DiscoveredNode[];
}

/** The state of the cluster, explained in sentences. */
export interface Explanation {
  /** Who leads, or why no node does. */
  readonly leader: readonly string[];
  /** Why each non-voter does not vote. */
  readonly voters: readonly string[];
  /** What would happen to the cluster if this node stopped now. */
  readonly departure: readonly string[];
  /** The cluster's state level, and which nodes keep it from rising. */
  readonly upgrade: readonly string[];
}

export interface MembershipResult {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

export type NodeRole = "follower" | "pre-candidate" | "candidate" | "leader" | "learner";

export interface PeerStatus {
  readonly member: Member;
  readonly role: "voter" | "learner";
  readonly isSelf: boolean;
  /** Both are absent for a member that names no zone, and is no standby. The empty text is no zone. */
  readonly zone?: string;
  readonly isStandby?: boolean;
  /** @internal The member has all that the leader's log had so long ago. Only the leader knows. */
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
  /** @internal R54: for how long this node has led without being able to confirm reads, in ms. */
  readonly readStallMs?: number | undefined;
  /** @internal K190: the open deletion, with the number of keys that it has deleted so far. */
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

/** A node recorded by `set-node`. */
export interface KnownNode {
  readonly label: number;
  readonly address: string;
}

/**
 * The API for clients. Methods that fail reject with CaucusError; for writes, the error has an
 * `outcome`.
 */
export interface KeyValues {
  write(command: Command, options?: WriteOptions): Promise<WriteResult>;
  /**
   * Executes a transaction. One that only reads is a read of one moment with `consistency`, and makes
   * no log entry, unless it belongs to a session or names a lock.
   */
  transact(
    command: Txn,
    options?: WriteOptions & Pick<ReadOptions, "consistency">,
  ): Promise<TransactResult>;
  get(key: Uint8Array, options?: ReadOptions): Promise<KeyReading>;
  /** The first records of the range: at most `limit` (1 to 1,000) and 4 MiB. */
  list(range: KeyRange, limit: number, options?: ListOptions): Promise<KeyListing>;
  /**
   * With the view, lists of the range can read the revision of the first one, even once that is
   * compacted. From then on, they fail with `unavailable` after 30 s without a list, or after an
   * hour. Close the view afterwards. Fails with `overloaded` if 1,024 are open.
   */
  openView(range: KeyRange): Promise<ListView>;
  /** Who holds a lock, and how many wait for it. */
  getLock(lock: Uint8Array, options?: Omit<ReadOptions, "revision">): Promise<LockReading>;
  /** Which revisions can be read, and what the retention policy is. */
  history(options?: Omit<ReadOptions, "revision">): Promise<HistoryReading>;
  /** Like `history`, once the revision of the options has all of its events. So it waits for an open deletion. */
  completeHistory(options?: ReadOptions): Promise<HistoryReading>;
  /** The quotas of all prefixes, and how much of them is taken. */
  quotas(options?: Omit<ReadOptions, "revision">): Promise<readonly Quota[]>;
  /**
   * Tells `sink` of all changes in a range, from what this node has applied. Throws CaucusError
   * `invalid_argument`, `overloaded` if too many watches are open, or `unavailable`.
   */
  watch(request: WatchRequest, sink: WatchSink): KeyWatch;
  /** Runs a read of many steps behind the read barrier. */
  runTask<Input, Result>(
    task: ReadTask<Input, Result>,
    input: Input,
    options: TaskOptions,
  ): Promise<Result>;
  readonly consul: ConsulReads;
}

export interface TaskOptions extends Omit<ReadOptions, "revision"> {
  /** The keys that the result tells of, which the caller must be allowed to read. */
  readonly range: KeyRange | undefined;
}

/**
 * The API for operators. Methods that fail reject with CaucusError; for changes, the error has an
 * `outcome`.
 */
export interface ClusterAdministration {
  /**
   * Creates a cluster with this node as its only voter. Fails if the node already belongs to a
   * cluster. Unless forced, it also fails if another cluster is in sight or most of the nodes that
   * this node knows are not responding.
   */
  initialize(options?: { readonly force?: boolean }): Promise<void>;
  addLearner(request: LearnerRequest): Promise<MembershipResult>;
  changeMembership(request: MembershipRequest): Promise<MembershipResult>;
  /**
   * Removes a voter or learner. Autopilot does not add its label again until the label is
   * readmitted. The leader can remove itself.
   */
  removeMember(request: RemovalRequest): Promise<MembershipResult>;
  /** Transfers leadership to the voter with this label; undefined lets the leader choose. */
  transferLeadership(label: number | undefined): Promise<void>;
  setMembershipPolicy(request: PolicyRequest): Promise<MembershipPolicy>;
  /**
   * What this node knows about the membership without asking other nodes. Only the leader knows
   * everything.
   */
  membership(): MembershipView;
  /** Nodes recorded by `set-node`, ordered by label, from the local state. */
  knownNodes(): readonly KnownNode[];
  /** Explains the state of the cluster in sentences. Asks the leader if there is one. */
  explain(): Promise<Explanation>;
  /** Asks every member about itself. Takes a second at most, and needs no leader. */
  survey(): Promise<readonly MemberSurvey[]>;
  /** Like `survey`, with the traffic in each report. */
  surveyTraffic(query: TrafficQuery): Promise<readonly MemberSurvey[]>;
  /** From the local state; empty while the node serves nothing. */
  throttles(): readonly Throttle[];
  /**
   * Deletes log entries up to `upTo`. The default, which is also the maximum, is the last entry
   * that is both applied and durable on this node. Returns the index up to which entries have been
   * deleted.
   */
  purgeLog(upTo?: LogIndex): Promise<LogIndex>;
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

/** Everything that a member offers to its edges. It checks no rights, unlike a `Caller`. */
export interface MemberApi<Status = NodeStatus>
  extends KeyValues,
    Leases,
    ClusterAdministration,
    NodeInspection<Status> {}

/** That of a member, or an agent's, which refuses all but its inspection. */
export type NodeApi = MemberApi<NodeStatus | AgentStatus>;

/** Lists that name one view can all read the revision of the first one. */
export interface ListView {
  /** @throws CaucusError `unavailable` if the reader was too slow after a compaction */
  read<Result>(revision: number, query: (state: StateReader) => Result): Result;
  /** @internal Those of the node. */
  readonly readers?: Readers | undefined;
  close(): void;
}
