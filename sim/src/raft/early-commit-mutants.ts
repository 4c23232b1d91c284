/** Each drops one condition of R50 to R53, or takes an announced index for a committed one. */
import { type Mutant, mutant, type Patch, patchesOf } from "../kernel/mutant.ts";

const raft = patchesOf("raft");

function announce(find: string, replace: string): Patch {
  return raft("core/replication/announce", find, replace);
}

function leader(find: string, replace: string): Patch {
  return raft("core/roles/leader", find, replace);
}

const COMMITS: readonly Mutant[] = [
  mutant(
    "announced before the leader's disk has it",
    announce(
      "const { commitIndex, durableIndex }",
      "const { commitIndex, lastIndex: durableIndex }",
    ),
  ),
  mutant(
    "announced before the leader's first commit",
    announce(" || commitIndex < leader.termStart", ""),
  ),
  mutant("announced among more than three voters", announce("voters.length > 3 || ", "")),
  mutant("announced to a learner", announce("return voters.includes(key) && ", "return ")),
  mutant(
    "announced during a change of members",
    announce("return index > log.commitIndex || isJoint(configuration);", "return false;"),
  ),
  mutant(
    "announced to a silent member",
    announce("!isHeard(raft, progress) || hasLagging", "hasLagging"),
  ),
  mutant("announced beside a stuck follower", announce(" || hasLaggingVoter(raft, leader))", ")")),
  mutant(
    "committed early before the follower's disk has it",
    announce("follower.announcedIndex, log.durableIndex", "follower.announcedIndex, log.lastIndex"),
  ),
  mutant(
    "committed early beyond the announcement",
    announce(
      "Math.min(follower.announcedIndex, log.durableIndex)",
      "follower.announcedIndex && log.durableIndex",
    ),
  ),
  mutant(
    "committed early although the entry is of another term",
    announce("if (log.matches(index, raft.term))", "if (true)"),
  ),
  mutant(
    "committed early under an uncommitted configuration",
    announce("index <= log.commitIndex || isChangingMembers(raft)", "index <= log.commitIndex"),
  ),
];

const READS: readonly Mutant[] = [
  mutant(
    "request confirms a leader that has committed nothing",
    leader("return hasCommittedInTerm(raft, leader) && isQuorumWith", "return isQuorumWith"),
  ),
  mutant(
    "request confirms a leader whoever sends it",
    leader("&& isQuorumWith(raft, key);", "&& key !== raft.self;"),
  ),
  mutant("request of the leader confirms itself", announce(" || key === raft.self", "")),
  mutant(
    "read ignores what is announced",
    announce("Math.max(log.commitIndex, leader.announcedIndex)", "log.commitIndex"),
  ),
  mutant(
    "answer to a follower ignores what is announced",
    leader(
      "if (isConfirmedBy(raft, leader, to)) {",
      "if (isConfirmedBy(raft, leader, to)) { const bound = log.commitIndex;",
    ),
  ),
  mutant(
    "round ignores what is announced",
    leader("leader.reads.add(context, bound,", "leader.reads.add(context, log.commitIndex,"),
  ),
  mutant(
    "round answers with an announced index",
    leader("Math.min(read.bound, raft.log.commitIndex)", "read.bound"),
  ),
  mutant(
    "announced index sent as a read index",
    leader("const isCommitted = bound === log.commitIndex;", "const isCommitted = true;"),
  ),
  mutant(
    "announced index taken for committed by a follower",
    raft("core/reads/own-reads", "if (index > commitIndex)", "if (false)"),
  ),
  mutant(
    "announced index makes members unready",
    raft(
      "core/replication/replicate",
      "Math.max(log.commitIndex, leader.termStart)",
      "Math.max(log.commitIndex, leader.termStart, leader.announcedIndex)",
    ),
  ),
  mutant(
    "read relies on a report from before it came",
    announce("reportedRound < read.round || ", ""),
  ),
  mutant(
    "read ignores what a follower's disk has",
    announce(" || reportedIndex > log.commitIndex", ""),
    leader("if (index > raft.log.commitIndex)", "if (false)"),
  ),
  mutant(
    "follower reports what is not on its disk",
    announce(
      "log.matches(log.durableIndex, term) ? log.durableIndex",
      "log.lastTerm === term ? log.lastIndex",
    ),
  ),
  mutant(
    "follower reports entries of another term",
    announce("log.matches(log.durableIndex, term) ?", "true ?"),
  ),
  mutant(
    "follower reports its commit index, which a restart lowers",
    announce("? log.durableIndex : 0", "? log.commitIndex : 0"),
  ),
  mutant(
    "read waits for an announced entry whatever the followers report",
    announce("if (announcedIndex <= log.commitIndex)\n            continue;", "return false;"),
  ),
];

export const EARLY_COMMIT_MUTANTS: readonly Mutant[] = [...COMMITS, ...READS];
