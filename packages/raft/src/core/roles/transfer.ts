/** Transfers leadership to another voter (thesis §3.10), and chooses the best one. */
import type { LogIndex, MemberKey } from "../identity.ts";
import { quorumValue } from "../joint.ts";
import type { RaftState } from "../raft-state.ts";
import type { Progress } from "../replication/progress.ts";
import { broadcastHeartbeat } from "../replication/replicate.ts";
import { becomeFollower } from "./become.ts";
import type { LeaderRole, Transfer } from "./role.ts";

/**
 * Starts a transfer. Proposals are refused until the transferee leads or the deadline has passed.
 */
export function startTransfer(
  raft: RaftState,
  leader: LeaderRole,
  target: Progress,
  otherwise: Transfer["otherwise"],
): void {
  const deadlineMs = raft.nowMs + raft.config.electionTimeoutMs;
  leader.transfer = { target: target.key, deadlineMs, otherwise };
  maybeHandOver(raft, leader);
}

/**
 * Tells the transferee to campaign once it has every entry (thesis §3.10) and all entries are
 * committed. Waiting for the commit lets this node report the outcome of its own proposals before
 * it loses leadership.
 */
export function maybeHandOver(raft: RaftState, leader: LeaderRole): void {
  const target = leader.transfer && leader.progress.get(leader.transfer.target);
  const { commitIndex, lastIndex } = raft.log;
  if (target === undefined || target.matchIndex < lastIndex || commitIndex < lastIndex) return;
  raft.send({ kind: "timeout-now", from: raft.self, to: target.key, term: raft.term });
}

/** Ends a transfer if no other node has taken over in time. */
export function endOverdueTransfer(raft: RaftState, leader: LeaderRole): void {
  const { transfer } = leader;
  if (transfer === undefined || raft.nowMs < transfer.deadlineMs) return;
  leader.transfer = undefined;
  if (transfer.otherwise === "step-down") becomeFollower(raft, raft.term, undefined);
}

/**
 * Makes a leader step down at once, because it does not vote in the committed configuration (Raft
 * §6) or its disk has failed. The best successor campaigns without waiting for an election timeout.
 */
export function leaveLeadership(raft: RaftState, leader: LeaderRole): void {
  const transferee = bestTransferee(raft, leader);
  broadcastHeartbeat(raft, leader);
  if (transferee !== undefined) {
    raft.send({ kind: "timeout-now", from: raft.self, to: transferee.key, term: raft.term });
  }
  becomeFollower(raft, raft.term, undefined);
}

/**
 * Among the other voters that could lead now, returns the one with the longest log. R40: one whose
 * disk is full comes last.
 */
export function bestTransferee(raft: RaftState, leader: LeaderRole): Progress | undefined {
  const able = raft
    .configuration()
    .voters.flatMap((key) => leader.progress.get(key) ?? [])
    .filter((progress) => couldDecide(raft, progress))
    .sort((one, other) => other.matchIndex - one.matchIndex);
  return able.find(({ key }) => !raft.fullDisks.members.has(key)) ?? able[0];
}

/** Whether the other voters could elect a leader and commit without this node. */
function othersHaveQuorum(raft: RaftState, leader: LeaderRole): boolean {
  const countOf = (key: MemberKey): LogIndex => {
    const progress = leader.progress.get(key);
    return progress !== undefined && couldDecide(raft, progress) ? 1 : 0;
  };
  return quorumValue(raft.configuration(), countOf) === 1;
}

/**
 * R20: whether this is another member that still replies, and whose disk keeps up
 * with the entries sent to it.
 */
function couldDecide(raft: RaftState, progress: Progress): boolean {
  const { diskTimeoutMs, electionTimeoutMs } = raft.config;
  return (
    progress.key !== raft.self &&
    raft.nowMs - progress.lastContactMs < electionTimeoutMs &&
    progress.unconfirmedMs(raft.nowMs) < diskTimeoutMs
  );
}

// How a leader gives up leadership when its own disk hangs. Nothing else would replace such a
// leader: no write fails, entries are committed and applied without its disk (R18), and heartbeats
// continue. But entries waiting for the disk use up `uncommittedBytesMax`, and then every proposal
// is refused.

/**
 * A leader gives up leadership only if its disk takes this many times as long as a quorum of the
 * others. If all disks are slow, no other member would lead better, and each change of leader
 * costs two more slow writes.
 */
const SLOWER_THAN_OTHERS = 3;

/**
 * R19: transfers leadership to a voter whose disk works, or steps down if the transfer fails. Keeps
 * leading if there is no such voter.
 */
export function leaveHangingDisk(raft: RaftState, leader: LeaderRole): void {
  // The others are about to write the same, so none of them would lead better.
  if (raft.nowMs < raft.diskBusyUntilMs) return;
  const oldest = raft.durability.oldest();
  // Only a batch that was committed without the local disk proves that the other
  // members can do without it.
  if (leader.transfer !== undefined || oldest?.committedMs === undefined) return;
  const othersTookMs = oldest.committedMs - oldest.beganMs;
  const thresholdMs = raft.handOverBackoff.thresholdMs(raft.nowMs);
  const boundMs = Math.max(thresholdMs, othersTookMs * SLOWER_THAN_OTHERS);
  if (raft.nowMs - oldest.beganMs < boundMs || !othersHaveQuorum(raft, leader)) return;
  const transferee = bestTransferee(raft, leader);
  if (transferee !== undefined) startTransfer(raft, leader, transferee, "step-down");
}
