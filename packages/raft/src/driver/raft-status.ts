/** What a driver reports: its status and its counts. */
import type { Configuration } from "../core/configuration.ts";
import type { LogIndex, MemberKey, Term } from "../core/identity.ts";
import type { PeerProgress, RaftView } from "../core/raft-view.ts";
import type { RoleKind } from "../core/roles/role.ts";
import type { Lag } from "./lag-meter.ts";
import type { ProposalOutcome, ReadOutcome } from "./outcome.ts";

export interface RaftStatus {
  readonly role: RoleKind;
  readonly term: Term;
  readonly vote: MemberKey | undefined;
  readonly leader: MemberKey | undefined;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly appliedTerm: Term;
  readonly lastIndex: LogIndex;
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: Term;
  readonly configuration: Configuration;
  readonly configurationIndex: LogIndex;
  readonly isConfigurationCommitted: boolean;
  readonly hasCommittedInTerm: boolean;
  readonly isTransferring: boolean;
  /** How long the local disk has been busy with its oldest write; 0 if it is idle. */
  readonly diskWaitMs: number;
  /** Empty unless this node leads. */
  readonly peers: readonly PeerProgress[];
  readonly lag: Lag;
  readonly isReceivingSnapshot: boolean;
  readonly poisoned: Error | undefined;
}

type KnownToDriver =
  | "appliedIndex"
  | "appliedTerm"
  | "peers"
  | "lag"
  | "isReceivingSnapshot"
  | "poisoned";

export function statusOf(view: RaftView, own: Pick<RaftStatus, KnownToDriver>): RaftStatus {
  return {
    role: view.role,
    term: view.term,
    vote: view.vote,
    leader: view.leader,
    commitIndex: view.commitIndex,
    lastIndex: view.lastIndex,
    compactedIndex: view.compactedIndex,
    compactedTerm: view.compactedTerm,
    configuration: view.configuration.configuration,
    configurationIndex: view.configuration.index,
    isConfigurationCommitted: view.configuration.index <= view.commitIndex,
    hasCommittedInTerm: view.hasCommittedInTerm,
    isTransferring: view.transferTarget !== undefined,
    diskWaitMs: view.diskWaitMs,
    ...own,
  };
}

/** Counts what a driver has done since it was created, and what is waiting in it now. */
export interface DriverCounts {
  /** Proposals by outcome. */
  readonly proposals: Readonly<Record<ProposalOutcome["kind"], number>>;
  /** Linearizable reads by outcome. */
  readonly reads: Readonly<Record<ReadOutcome["kind"], number>>;
  /** How many times this node learned of a leader when it knew none or a different one. */
  readonly leaderChanges: number;
  /** How many times this node began to campaign. Consecutive attempts count once. */
  readonly campaigns: number;
  readonly messagesSent: number;
  readonly messagesReceived: number;
  /** Received messages that were dropped because the inbox was full. */
  readonly messagesDropped: number;
  /** Input from peers that was damaged, impossible or over a limit. */
  readonly messagesRefused: number;
  readonly snapshotsSent: number;
  readonly snapshotsInstalled: number;
  readonly proposalsWaiting: number;
  readonly readsWaiting: number;
}

export type MutableCounts = {
  -readonly [Name in Exclude<keyof DriverCounts, "proposals" | "reads">]: number;
} & {
  readonly proposals: Record<ProposalOutcome["kind"], number>;
  readonly reads: Record<ReadOutcome["kind"], number>;
};

export function newCounts(): MutableCounts {
  return {
    proposals: {
      applied: 0,
      superseded: 0,
      unknown: 0,
      "not-leader": 0,
      overloaded: 0,
      transferring: 0,
      stopped: 0,
    },
    reads: { ready: 0, "no-leader": 0, timeout: 0, overloaded: 0, stopped: 0 },
    leaderChanges: 0,
    campaigns: 0,
    messagesSent: 0,
    messagesReceived: 0,
    messagesDropped: 0,
    messagesRefused: 0,
    snapshotsSent: 0,
    snapshotsInstalled: 0,
    proposalsWaiting: 0,
    readsWaiting: 0,
  };
}

/** Returns a copy that does not change as counting continues. */
export function copyOf(counts: MutableCounts): DriverCounts {
  return { ...counts, proposals: { ...counts.proposals }, reads: { ...counts.reads } };
}
