/** Computes the status of a node, and whether it is ready, from one view of its state. */

import {
  currentRevision,
  openDeletion,
  readLevelReports,
  readPlacements,
  readStateLevel,
  type StateReader,
} from "@caucus/kv";
import {
  type ClusterId,
  type Configuration,
  EMPTY_CONFIGURATION,
  isLearner,
  isVoter,
  type Member,
  type MemberKey,
  type RaftStatus,
} from "@caucus/raft";
import { PAUSED } from "../api/disk-words.ts";
import type { NodeRole, NodeStatus, PeerStatus, Readiness } from "../api/node-inspection.ts";
import { historyStatus } from "./state-reads.ts";

/** The data from which status and readiness are computed. */
export interface StatusView {
  readonly self: Member;
  readonly cluster: ClusterId | undefined;
  readonly version: string;
  readonly storage: "rocksdb" | "lmdb" | "memory";
  readonly state: NodeStatus["state"];
  /** Undefined while the node belongs to no cluster. */
  readonly raft: RaftStatus | undefined;
  readonly readStallMs?: number | undefined;
  readonly leader: Member | undefined;
  readonly reader: StateReader;
  /** Why the node belongs to no cluster yet. */
  readonly waitsFor: string;
  /**
   * What this node is still requesting from its cluster, or why the request was refused; undefined
   * if there is no such request.
   */
  readonly openRequest: string | undefined;
  /** Whether the node was permanently removed from its cluster. */
  readonly isRemoved: boolean;
  /** Whether the node takes no entries, because its disk is full. */
  readonly isPaused: boolean;
  /** A sentence about another cluster in sight. */
  readonly otherCluster: string | undefined;
  readonly poison: Error | undefined;
  /** Why this node no longer serves its cluster, and what to do; nearly always undefined. */
  readonly yields: string | undefined;
  /** Sentences about problems that do not keep the node from working. */
  readonly warnings: readonly string[];
}

/**
 * If a disk write has been pending for this long, in ms, the node reports the disk as hanging and
 * is no longer ready. This is far longer than the time after which a leader hands over leadership:
 * a disk that needs a second per write is slow, but it works.
 */
export const HANGING_DISK_MS = 3_000;

export function nodeStatus(view: StatusView): NodeStatus {
  const { raft, self } = view;
  const compactedIndex = raft?.compactedIndex ?? 0;
  const deletion = openDeletion(view.reader);
  return {
    label: self.label,
    key: self.key,
    cluster: view.cluster,
    apiAddress: self.apiAddress,
    rpcAddress: self.rpcAddress,
    version: view.version,
    storage: view.storage,
    state: view.state,
    role: roleOf(raft, self.key),
    term: raft?.term ?? 0,
    leader: view.leader,
    isPaused: view.isPaused === true,
    commitIndex: raft?.commitIndex ?? 0,
    appliedIndex: raft?.appliedIndex ?? 0,
    appliedTerm: raft?.appliedTerm ?? 0,
    lastLogIndex: raft?.lastIndex ?? 0,
    compactedIndex,
    snapshot:
      compactedIndex === 0 ? undefined : { index: compactedIndex, term: raft?.compactedTerm ?? 0 },
    configuration: raft?.configuration ?? EMPTY_CONFIGURATION,
    configurationIndex: raft?.configurationIndex ?? 0,
    peers: raft === undefined ? [] : peersOf(raft, view),
    diskWaitMs: raft?.diskWaitMs ?? 0,
    readStallMs: view.readStallMs,
    ...(deletion && { deletion: { revision: deletion.revision, keys: deletion.keys } }),
    revision: currentRevision(view.reader),
    history: historyStatus(view.reader),
    stateLevel: readStateLevel(view.reader),
  };
}

/**
 * N19: the node is ready only if there is no reason against it. Each reason is a sentence. Warnings
 * are listed too, but do not affect readiness.
 */
export function nodeReadiness(view: StatusView): Readiness {
  const reasons = reasonsOf(view);
  const isReady = reasons.length === 0;
  return { isReady, reasons: [...reasons, ...view.warnings] };
}

function reasonsOf(view: StatusView): string[] {
  const { raft, self } = view;
  if (view.poison !== undefined) {
    return [`${view.poison.message}; this node acknowledges nothing until it is restarted`];
  }
  if (view.state === "stopping") return ["stopping"];
  if (view.yields !== undefined) return [view.yields];
  if (view.isRemoved) return [removalAdvice(self.label)];
  const reasons = [view.openRequest, view.otherCluster].filter((reason) => reason !== undefined);
  if (raft === undefined) return [...reasons, `waiting for a cluster: ${view.waitsFor}`];
  const { configuration } = raft;
  if (!isVoter(configuration, self.key) && !isLearner(configuration, self.key)) {
    reasons.push("according to its log, this node is not a member");
  } else if (view.openRequest === undefined && isReplacement(configuration, self)) {
    reasons.push(
      `this node does not vote yet: it will replace the voter with its label, ${self.label}`,
    );
  }
  if (view.isPaused) reasons.push(PAUSED);
  if (view.leader === undefined) reasons.push("no leader is known");
  else if (!raft.lag.isCaughtUp) reasons.push(describeLag(raft));
  if (raft.diskWaitMs >= HANGING_DISK_MS) {
    const seconds = Math.floor(raft.diskWaitMs / 1_000);
    reasons.push(`the disk hangs: a write has been pending for ${seconds} s`);
  }
  return reasons;
}

/** Advice for the operator of a removed member, shown in `/readyz` and in the member's log. */
export function removalAdvice(label: number): string {
  return (
    "this node was permanently removed from the cluster. Stop it. To bring it back as a new member, empty its data " +
    `directory with "caucus rejoin --discard-data", start it, and run "caucus cluster add ${label}"`
  );
}

/**
 * Whether this node is a learner whose label still belongs to a voter. Its disk was wiped, and it
 * does not vote yet.
 */
function isReplacement(configuration: Configuration, self: Member): boolean {
  const holders = configuration.members.filter(({ label }) => label === self.label);
  return (
    isLearner(configuration, self.key) && holders.some(({ key }) => isVoter(configuration, key))
  );
}

/** N39: how far the node is behind, and how fast it is catching up. */
function describeLag({ isReceivingSnapshot, lag }: RaftStatus): string {
  const { closingPerSecond, entries, isLeaderHeard } = lag;
  if (!isLeaderHeard) return "this node has not heard from the leader recently";
  const gap = `this node is ${entries} ${entries === 1 ? "entry" : "entries"} behind the leader`;
  if (isReceivingSnapshot) return `${gap}, and is receiving a snapshot`;
  if (closingPerSecond === undefined) return gap;
  if (closingPerSecond > 0) return `${gap}, catching up by ${closingPerSecond} per second`;
  return closingPerSecond === 0
    ? `${gap}, and not catching up`
    : `${gap}, and falling behind by ${-closingPerSecond} more per second`;
}

function roleOf(raft: RaftStatus | undefined, self: MemberKey): NodeRole {
  if (raft === undefined) return "follower";
  return isLearner(raft.configuration, self) ? "learner" : raft.role;
}

function peersOf(raft: RaftStatus, { reader, self }: StatusView): readonly PeerStatus[] {
  const [levels, placements] = [readLevelReports(reader), readPlacements(reader)];
  return raft.configuration.members.map((member) => {
    const progress = raft.peers.find((peer) => peer.key === member.key);
    return {
      member,
      role: isVoter(raft.configuration, member.key) ? "voter" : "learner",
      isSelf: member.key === self.key,
      progress: progress?.progress,
      matchIndex: progress?.matchIndex,
      lastContactMs: progress?.lastContactMs,
      knownStateLevel: levels.get(member.key),
      unconfirmedMs: progress?.unconfirmedMs,
      lagMs: progress?.lagMs,
      ...placements.get(member.key),
    };
  });
}
