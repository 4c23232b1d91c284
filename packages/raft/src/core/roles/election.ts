/** Elections (Raft §5.2, §5.4.1) with pre-vote (thesis §9.6), for every role. */

import { quorumVote } from "../joint.ts";
import type { PreVote, PreVoteReply, TimeoutNow, Vote, VoteReply } from "../message.ts";
import type { RaftState } from "../raft-state.ts";
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from "./become.ts";
import { FULL_DISK_TIMEOUTS } from "./full-disks.ts";
import { beginTerm } from "./leader.ts";

/**
 * Called when the election timer fires. A node campaigns only if it may be a voter and
 * its disk could store the vote (R20). So a candidate whose own vote is stuck on a
 * hanging disk keeps waiting.
 */
export function electionTimeout(raft: RaftState): void {
  if (!raft.mayCampaign() && raft.role.kind === "follower") {
    // A voter forgets a silent leader by campaigning.
    becomeFollower(raft, raft.term, undefined);
    return;
  }
  if (!raft.mayCampaign() || raft.isDiskHanging()) {
    raft.resetElectionTimer();
    return;
  }
  raft.electionTimeouts += 1;
  if (letsOthersGoFirst(raft)) {
    raft.resetElectionTimer();
    return;
  }
  becomePreCandidate(raft);
  askForVotes(raft, "pre-vote", false);
  countPreVotes(raft);
}

/** R40: a member whose disk is full campaigns only after the others have had their chance. */
function letsOthersGoFirst(raft: RaftState): boolean {
  const { electionTimeouts, fullDisks, self } = raft;
  if (!fullDisks.members.has(self) || raft.configuration().members.length === 1) return false;
  return electionTimeouts <= FULL_DISK_TIMEOUTS;
}

/**
 * Campaigns at once, with `transfer` set, because the leader is handing over to
 * this node (thesis §3.10).
 */
export function handleTimeoutNow(raft: RaftState, message: TimeoutNow): void {
  if (raft.leader() !== message.from || !raft.isVoter()) return;
  raft.noteHandOver();
  campaign(raft, true);
}

function campaign(raft: RaftState, transfer: boolean): void {
  becomeCandidate(raft);
  // The candidate also sends its own vote to itself as a reply. The vote then counts only once it
  // is durable.
  raft.sendWhenDurable({
    kind: "vote-reply",
    from: raft.self,
    to: raft.self,
    term: raft.term,
    granted: true,
  });
  askForVotes(raft, "vote", transfer);
}

function askForVotes(raft: RaftState, kind: "pre-vote" | "vote", transfer: boolean): void {
  const { voters, outgoing } = raft.configuration();
  const { lastIndex, lastTerm } = raft.log;
  for (const to of new Set([...voters, ...outgoing])) {
    if (to === raft.self) continue;
    if (kind === "vote") {
      raft.send({ kind, from: raft.self, to, term: raft.term, lastIndex, lastTerm, transfer });
    } else {
      raft.send({ kind, from: raft.self, to, term: raft.term + 1, lastIndex, lastTerm });
    }
  }
}

/**
 * Replies to a pre-vote without changing any state. R20: refuses if the disk
 * could not store the vote.
 */
export function handlePreVote(raft: RaftState, message: PreVote): void {
  const granted =
    message.term > raft.term &&
    !raft.hasLiveLeader() &&
    !raft.isDiskHanging() &&
    raft.log.isUpToDate(message.lastIndex, message.lastTerm);
  raft.send({
    kind: "pre-vote-reply",
    from: raft.self,
    to: message.from,
    term: granted ? message.term : raft.term,
    granted,
  });
}

/**
 * Replies to a vote request. R3: grants one vote per term. R5: grants it only to a candidate whose
 * log is at least as complete as this node's.
 */
export function handleVote(raft: RaftState, message: Vote): void {
  const isFree = raft.vote === undefined && raft.leader() === undefined;
  const granted =
    (isFree || raft.vote === message.from) &&
    raft.log.isUpToDate(message.lastIndex, message.lastTerm);
  if (granted && raft.vote === undefined) {
    raft.setTermAndVote(raft.term, message.from);
    raft.resetElectionTimer();
  }
  raft.sendWhenDurable({
    kind: "vote-reply",
    from: raft.self,
    to: message.from,
    term: raft.term,
    granted,
  });
}

export function handlePreVoteReply(raft: RaftState, message: PreVoteReply): void {
  if (raft.role.kind !== "pre-candidate") return;
  if (message.granted && message.term !== raft.term + 1) return;
  raft.role.votes.set(message.from, message.granted);
  countPreVotes(raft);
}

export function handleVoteReply(raft: RaftState, message: VoteReply): void {
  if (raft.role.kind !== "candidate") return;
  raft.role.votes.set(message.from, message.granted);
  if (message.from === raft.self) raft.awaitVotes();
  switch (quorumVote(raft.configuration(), raft.role.votes)) {
    case "won":
      becomeLeader(raft);
      beginTerm(raft);
      return;
    case "lost":
      becomeFollower(raft, raft.term, undefined);
      return;
    case "pending":
      return;
  }
}

function countPreVotes(raft: RaftState): void {
  if (raft.role.kind !== "pre-candidate") return;
  switch (quorumVote(raft.configuration(), raft.role.votes)) {
    case "won":
      campaign(raft, false);
      return;
    case "lost":
      becomeFollower(raft, raft.term, undefined);
      return;
    case "pending":
      return;
  }
}
