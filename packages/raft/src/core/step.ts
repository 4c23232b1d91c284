/**
 * Handles a message in any role: first compares the terms (Raft §5.1), then calls the handler
 * for the kind of message.
 */
import { assert, assertNever } from "@caucus/base";
import type { Message, SnapshotReceived } from "./message.ts";
import type { RaftState } from "./raft-state.ts";
import { handleAnnounce } from "./replication/announce.ts";
import { becomeFollower } from "./roles/become.ts";
import {
  handlePreVote,
  handlePreVoteReply,
  handleTimeoutNow,
  handleVote,
  handleVoteReply,
} from "./roles/election.ts";
import {
  handleAppend,
  handleHeartbeat,
  handleReadIndexReply,
  handleSnapshot,
} from "./roles/follower.ts";
import { handleAppendReply, handleHeartbeatReply, handleReadIndexRequest } from "./roles/leader.ts";

/** Handles one message addressed to this node. */
export function step(raft: RaftState, message: Message): void {
  if (message.term > raft.term) {
    if (!adoptTerm(raft, message)) return;
  } else if (message.term < raft.term) {
    answerStale(raft, message);
    return;
  }
  dispatch(raft, message);
}

/**
 * Handles a received and verified snapshot. Returns true if the next
 * output's batch will install it.
 */
export function stepSnapshot(raft: RaftState, message: SnapshotReceived): boolean {
  if (message.term < raft.term) return false;
  followLeader(raft, message);
  return handleSnapshot(raft, message);
}

/**
 * Raises the local term if the message requires it. Returns false if the message is to be ignored.
 */
function adoptTerm(raft: RaftState, message: Message): boolean {
  switch (message.kind) {
    case "pre-vote":
      return true;
    case "pre-vote-reply":
      // A granted reply carries the term that this node would campaign in, not a newer one.
      if (!message.granted) becomeFollower(raft, message.term, undefined);
      return true;
    case "vote":
      // R11: a candidate that has merely lost touch with a live leader must not depose it.
      if (!message.transfer && raft.hasLiveLeader()) return false;
      if (message.transfer && raft.role.kind !== "leader") raft.noteHandOver();
      becomeFollower(raft, message.term, undefined);
      return true;
    default:
      becomeFollower(raft, message.term, undefined);
      return true;
  }
}

/** Replies to a message with an older term, if its sender needs to know the current one. */
function answerStale(raft: RaftState, message: Message): void {
  const reply = { from: raft.self, to: message.from, term: raft.term };
  switch (message.kind) {
    case "append":
    case "heartbeat":
      raft.send({ kind: "heartbeat-reply", ...reply, readRound: 0 });
      return;
    case "pre-vote":
      raft.send({ kind: "pre-vote-reply", ...reply, granted: false });
      return;
    default:
      return;
  }
}

function dispatch(raft: RaftState, message: Message): void {
  const { role } = raft;
  switch (message.kind) {
    case "pre-vote":
      handlePreVote(raft, message);
      break;
    case "pre-vote-reply":
      handlePreVoteReply(raft, message);
      break;
    case "vote":
      handleVote(raft, message);
      break;
    case "vote-reply":
      handleVoteReply(raft, message);
      break;
    case "append":
      followLeader(raft, message);
      handleAppend(raft, message);
      break;
    case "heartbeat":
      followLeader(raft, message);
      handleHeartbeat(raft, message);
      break;
    case "append-reply":
      if (role.kind === "leader") handleAppendReply(raft, role, message);
      break;
    case "heartbeat-reply":
      if (role.kind === "leader") handleHeartbeatReply(raft, role, message);
      break;
    case "timeout-now":
      handleTimeoutNow(raft, message);
      break;
    case "read-index":
      if (role.kind === "leader") handleReadIndexRequest(raft, role, message);
      break;
    case "read-index-reply":
      handleReadIndexReply(raft, message);
      break;
    case "read-bound":
      raft.ownReads.bound(message.context, message.index);
      break;
    case "announce":
      handleAnnounce(raft, message);
      break;
    default:
      assertNever(message);
  }
}

/** Follows the sender, which is the only leader of this term (R16). */
function followLeader(raft: RaftState, message: Message | SnapshotReceived): void {
  assert(
    raft.role.kind !== "leader" || message.term > raft.term,
    `R16: two leaders in term ${raft.term}: ${raft.self} and ${message.from}`,
  );
  if (message.term > raft.term || raft.leader() !== message.from) {
    becomeFollower(raft, message.term, message.from);
  }
  raft.leaderContactMs = raft.nowMs;
  raft.isLeaderSuspected = false;
  raft.electionTimeouts = 0;
  raft.resetElectionTimer();
}
