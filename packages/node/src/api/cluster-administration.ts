import type { MembershipPolicy, Throttle } from "@caucus/kv";
import type { Configuration, LogIndex, Term } from "@caucus/raft";
import type { TrafficQuery } from "./load-reports.ts";
import type { MemberSurvey } from "./member-report.ts";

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

/** A node recorded by `set-node`. */
export interface KnownNode {
  readonly label: number;
  readonly address: string;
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
