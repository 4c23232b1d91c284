/**
 * Bugs planted in Raft and its state, each as small as possible. Each breaks a rule of docs/spec.
 */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";
import { EARLY_COMMIT_MUTANTS } from "./early-commit-mutants.ts";
import { EVENT_MUTANTS } from "./event-mutants.ts";
import { HISTORY_MUTANTS } from "./history-mutants.ts";
import { LOCK_MUTANTS } from "./lock-mutants.ts";
import { SLICE_MUTANTS } from "./slices/slice-mutants.ts";
import { THRESHOLD_MUTANTS } from "./threshold-mutants.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");
const storage = patchesOf("storage");
const raft = patchesOf("raft");

const ELECTION: readonly Mutant[] = [
  mutant(
    "vote not persisted",
    raft(
      "core/raft",
      "hardState: needsHardState ? { term: raft.term, vote: raft.vote } : undefined",
      "hardState: needsHardState ? { term: raft.term, vote: undefined } : undefined",
    ),
  ),
  mutant(
    "two votes in a term",
    raft(
      "core/roles/election",
      "const granted = (isFree || raft.vote === message.from) &&",
      "const granted =",
    ),
  ),
  mutant(
    "log up-to-date check dropped",
    raft("core/log/raft-log", "return otherLastIndex >= this.lastIndex;", "return true;"),
  ),
  mutant(
    "vote sent before it is durable",
    raft("core/raft-state", "if (isDurable)", "if (isDurable || message.kind === 'vote-reply')"),
  ),
  mutant(
    "vote refused by whoever thinks that it is a learner",
    raft("core/roles/election", "const isFree = ", "const isFree = raft.isVoter() && "),
  ),
  mutant(
    "vote counted from outside the configuration",
    raft(
      "core/joint",
      "for (const key of keys) {\n        const vote = votes.get(key);",
      "for (const vote of votes.values()) {",
    ),
  ),
];

const TIME: readonly Mutant[] = [
  mutant(
    "pause taken for silence of the others",
    raft("core/raft-state", "Math.min(turnMs, Math.max(heartbeatIntervalMs, restMs))", "turnMs"),
  ),
  mutant(
    "rest beyond the next heartbeat",
    raft("core/rest", "Math.min(role.nextHeartbeatMs, stepDownMs)", "stepDownMs"),
  ),
];

const REPLICATION: readonly Mutant[] = [
  mutant(
    "held entries gathered for ever",
    raft(
      "core/replication/pacing",
      "pending >= this.#expected || this.#isOverdue",
      "pending >= this.#expected",
    ),
  ),
  mutant(
    "held commit taken for any empty append",
    raft(
      "core/roles/follower",
      "entries.length === 0 && isConfirmed &&",
      "entries.length === 0 ||",
    ),
  ),
  mutant(
    "old-term entry committed by counting",
    raft(
      "core/roles/leader",
      "if (index <= raft.log.commitIndex || raft.log.term(index) !== raft.term)",
      "if (index <= raft.log.commitIndex)",
    ),
  ),
  mutant(
    "acknowledged before fsync by a follower",
    raft("core/raft-state", "if (isDurable)", "if (isDurable || message.kind === 'append-reply')"),
  ),
  mutant(
    "leader counts its own log before fsync",
    raft(
      "core/roles/leader",
      "leader.progress.get(key)?.storedIndex() ?? 0;",
      "key === raft.self ? raft.log.lastIndex : (leader.progress.get(key)?.storedIndex() ?? 0);",
    ),
  ),
  mutant(
    "conflicting tail not truncated",
    raft(
      "core/roles/follower",
      "const fresh = entries.findIndex((entry) => !raft.log.matches(entry.index, entry.term));",
      "const fresh = entries.findIndex((entry) => entry.index > raft.log.lastIndex);",
    ),
  ),
  mutant(
    "longer log cut by a delayed append",
    raft(
      "core/roles/follower",
      "const fresh = entries.findIndex((entry) => !raft.log.matches(entry.index, entry.term));",
      "const fresh = entries.length > 0 ? 0 : -1;",
    ),
  ),
  mutant(
    "log matching check dropped",
    raft(
      "core/roles/follower",
      "else if (log.matches(previousIndex, previousTerm)) {",
      "else if (previousIndex <= log.lastIndex) {",
    ),
  ),
  mutant(
    "heartbeat commits beyond what matches",
    raft(
      "core/replication/replicate",
      "commit: Math.min(progress.matchIndex, raft.log.commitIndex),",
      "commit: raft.log.commitIndex,",
    ),
  ),
  mutant(
    "truncation forgotten by writes in flight",
    raft(
      "core/durability",
      "batch.durableTo = Math.min(batch.durableTo, index - 1);",
      "batch.durableTo = Math.max(batch.durableTo, 0);",
    ),
  ),
  mutant(
    "full window freed by a heartbeat reply",
    raft(
      "core/roles/leader",
      "progress.needsCheck = true;",
      "if (progress.window.isFull()) progress.window.clear(); progress.needsCheck = true;",
    ),
  ),
  mutant(
    "probe repeated with its entries",
    raft("core/roles/leader", "progress.needsCheck = true;", "progress.isPaused = false;"),
  ),
  mutant("lost append never missed", raft("core/roles/leader", "progress.needsCheck = true;", "")),
  mutant(
    "reply counted under another key",
    raft(
      "core/roles/leader",
      "message: AppendReply): void { const progress = leader.progress.get(message.from);",
      "message: AppendReply): void { const progress = leader.progress.get(raft.configuration().voters.at(-1));",
    ),
  ),
];

const DISKS: readonly Mutant[] = [
  mutant(
    "full disk takes entries while paused",
    raft("core/roles/follower", "if (raft.fullDisks.isPaused)", "if (false)"),
  ),
  mutant(
    "full disk campaigns like any other",
    raft("core/roles/election", "if (letsOthersGoFirst(raft))", "if (false)"),
  ),
  mutant(
    "full disk never campaigns",
    raft("core/roles/election", "electionTimeouts <= FULL_DISK_TIMEOUTS", "true"),
  ),
  mutant(
    "full disk chosen as successor",
    raft("core/roles/transfer", "!raft.fullDisks.members.has(key)", "true"),
  ),
  mutant(
    "leader with a hanging disk leads on",
    raft("core/roles/transfer", 'startTransfer(raft, leader, transferee, "step-down");', ";"),
  ),
];

const READS: readonly Mutant[] = [
  mutant(
    "read answered without a quorum round",
    raft(
      "core/roles/leader",
      "const round = quorumValue(raft.configuration(), roundOf);",
      "const round = Number.POSITIVE_INFINITY;",
    ),
  ),
  mutant(
    "new leader reads before its first commit",
    raft(
      "core/roles/leader",
      "leader.reads.add(context, bound, hasCommittedInTerm(raft, leader));",
      "leader.reads.add(context, bound, true);",
    ),
  ),
  mutant(
    "stale read context accepted",
    raft(
      "core/reads/leader-reads",
      "this.#waiting.push({ context, bound, round: this.round + 1 });\n        }\n        else",
      "this.#waiting.push({ context, bound, round: this.round });\n        }\n        else",
    ),
  ),
  mutant(
    "read answered before the state has the index",
    raft(
      "driver/pending-reads",
      "if (index === undefined || index > appliedIndex)",
      "if (index === undefined)",
    ),
  ),
];

const MEMBERSHIP: readonly Mutant[] = [
  mutant(
    "joint rule replaced by the new majority alone",
    raft(
      "core/joint",
      "majorityValue(configuration.outgoing, reached)",
      "Number.POSITIVE_INFINITY",
    ),
  ),
  mutant(
    "joint vote won by the new majority alone",
    raft(
      "core/joint",
      "const outgoing = majorityVote(configuration.outgoing, votes);",
      "const outgoing = incoming;",
    ),
  ),
  mutant(
    "learner counted in the quorum",
    raft(
      "core/joint",
      "majorityValue(configuration.voters, reached)",
      "majorityValue([...configuration.voters, ...configuration.learners], reached)",
    ),
  ),
  mutant(
    "second change accepted before the first is committed",
    raft("core/requests", "if (!isSettled || !hasCommittedInTerm(raft, role))", "if (false)"),
  ),
  mutant(
    "removed key taken back",
    raft("core/membership/plan-change", "if (current.removed.includes(key))", "if (false)"),
  ),
];

const SNAPSHOTS: readonly Mutant[] = [
  mutant(
    "snapshot without configuration",
    node(
      "replica/state-snapshot",
      "this.meta = readMeta(snapshot);",
      "this.meta = { ...readMeta(snapshot), configuration: EMPTY_CONFIGURATION };",
    ),
  ),
  mutant(
    "snapshot that failed waited for",
    raft(
      "core/raft",
      "progress.becomeProbe();",
      "if (index !== undefined) progress.becomeProbe();",
    ),
  ),
  mutant(
    "snapshot acknowledged before it is installed",
    raft("core/raft-state", "this.snapshotToInstall === undefined;", "true;"),
  ),
  mutant(
    "log compacted before the state is durable",
    raft(
      "driver/log-compactor",
      "return isHeldBack ? Math.min(durableIndex, streamingIndex) : durableIndex;",
      "return isHeldBack ? streamingIndex : state.appliedIndex;",
    ),
  ),
  mutant(
    "snapshot chunk not verified",
    kv("wire/snapshot-codec", "if (crc32(body) !== checksum)", "if (false)"),
  ),
];

const STATE: readonly Mutant[] = [
  mutant(
    "effects written before the entry that has them",
    raft(
      "driver/raft-driver",
      "if (output.persist !== undefined)\n            this.#write(output.persist);\n        this.#applier.apply(output.committed);",
      "this.#applier.apply(output.committed);\n        if (output.persist !== undefined)\n            this.#write(output.persist);",
    ),
  ),
  mutant(
    "rest of a batch that ended early is skipped",
    raft("core/raft", "this.#state.log.appliedIndex -= count;", ""),
  ),
  mutant(
    "applied index not atomic with data",
    node(
      "replica/kv-state-machine",
      "writeAppliedPosition(pending, { index: last.entry.index, term: last.entry.term });",
      "this.#store.write(pending.changes().slice()); this.#writes++;" +
        " writeAppliedPosition(pending, { index: last.entry.index, term: last.entry.term });",
    ),
  ),
  mutant(
    "state that is written behind taken for durable",
    node(
      "replica/kv-state-machine",
      "this.#store.durableWrites();\n        const",
      "this.#writes;\n        const",
    ),
  ),
  mutant(
    "long entry written turn by turn",
    node(
      "replica/kv-state-machine",
      "let isLong = false;",
      "let isLong = false; this.half = pending;",
    ),
    node(
      "replica/kv-state-machine",
      "this.#batch = batch;",
      "this.#batch = batch; this.#store.write(this.half.changes()); this.#writes++;",
    ),
  ),
  mutant(
    "retried write executed twice",
    kv("core/sessions", "if (answer !== undefined) {", "if (false) {"),
  ),
  mutant(
    "overwritten proposal answered as applied",
    raft("driver/pending-proposals", "if (pending.term === entry.term)", "if (true)"),
  ),
  mutant(
    "database behind its fence opened",
    storage("fence/fence", "if (recovered.lastIndex < fence.lastIndex) {", "if (false) {"),
  ),
];

export const RAFT_MUTANTS: readonly Mutant[] = [
  ...ELECTION,
  ...TIME,
  ...REPLICATION,
  ...DISKS,
  ...READS,
  ...EARLY_COMMIT_MUTANTS,
  ...MEMBERSHIP,
  ...SNAPSHOTS,
  ...STATE,
  ...HISTORY_MUTANTS,
  ...EVENT_MUTANTS,
  ...THRESHOLD_MUTANTS,
  ...LOCK_MUTANTS,
  ...SLICE_MUTANTS,
];
