/** Bugs planted in how nodes form and run a cluster, each as small as possible. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";
import { AUTH_MUTANTS } from "./auth-mutants.ts";
import { LEASE_MUTANTS } from "./lease-mutants.ts";
import { SESSION_MUTANTS } from "./session-mutants.ts";
import { PAGE_MUTANTS } from "./slices/page-mutants.ts";
import { WAIT_MUTANTS } from "./slices/wait-mutants.ts";
import { TIME_MUTANTS } from "./time-mutants.ts";
import { WATCH_MUTANTS } from "./watch-mutants.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");
const raft = patchesOf("raft");

const PROMISES: readonly Mutant[] = [
  mutant(
    "bootstrap promise not exclusive",
    node(
      "membership/bootstrap/promises",
      "if (current === undefined || current.asker === request.asker)",
      "if (true)",
    ),
  ),
  mutant(
    "promise given before it is on disk",
    node(
      "membership/bootstrap/promises",
      'await writeIntention(identity, { kind: "promise", promise: request });',
      'void writeIntention(identity, { kind: "promise", promise: request });',
    ),
  ),
  mutant(
    "promise withdrawn by anybody",
    node(
      "membership/bootstrap/promises",
      "if (promise.asker !== asker || promise.cluster !== cluster)\n                return;",
      "",
    ),
    node(
      "membership/bootstrap/bootstrap",
      "if (found?.cluster !== undefined) {",
      "if (found === undefined) {",
    ),
  ),
  mutant(
    "cluster created without the promise of the silent",
    node("membership/bootstrap/bootstrap", "else if (silent.length > 0) {", "else if (false) {"),
  ),
  mutant(
    "joined once more after the invitation",
    node(
      "membership/bootstrap/promises",
      "if (this.cluster !== undefined || this.current !== undefined)",
      "if (this.current !== undefined)",
    ),
  ),
];

const CHANGES: readonly Mutant[] = [
  mutant(
    "judged configuration not named",
    node(
      "membership/autopilot/membership-changes",
      "        expectedConfigurationIndex,\n    };",
      "    };",
    ),
  ),
  mutant(
    "two changes at once",
    node(
      "membership/autopilot/leader-observer",
      "isSettled: status.appliedTerm === status.term &&\n                status.isConfigurationCommitted &&\n                !status.isTransferring",
      "isSettled: true",
    ),
  ),
  mutant(
    "voters changed before they have settled",
    node(
      "membership/autopilot/promoter",
      "if (state.votersSinceMs < limits.settleMs)\n        return undefined;",
      "",
    ),
  ),
  mutant(
    "even number of voters",
    node("membership/autopilot/promoter", "voters % 2 === 0 ? 1 : 2", "1"),
  ),
  mutant(
    "more than five voters",
    node("membership/autopilot/promoter", "if (voters + missing > VOTERS_MAX)", "if (false)"),
  ),
  mutant(
    "quorum that does not answer",
    node(
      "membership/autopilot/autopilot-state",
      "if (voters.length - silent.length >= needed)",
      "if (true)",
    ),
    node(
      "membership/autopilot/promoter",
      "peer?.isReplicating === true &&\n        answersNow(state, key, limits.reachableMs) &&",
      "",
    ),
  ),
];

const SILENCE: readonly Mutant[] = [
  mutant(
    "gossip believed alone",
    node(
      "membership/autopilot/promoter",
      "Math.min(peer.silentMs, peer.gossipSilentMs)",
      "peer.gossipSilentMs",
    ),
  ),
  mutant(
    "raft believed alone",
    node(
      "membership/autopilot/promoter",
      "Math.min(peer.silentMs, peer.gossipSilentMs)",
      "peer.silentMs",
    ),
  ),
  mutant(
    "the dead are not replaced",
    node("membership/autopilot/promoter", "decideDeadVoter(state, limits) ??", ""),
  ),
];

const PATIENCE: readonly Mutant[] = [
  mutant(
    "each leader waits anew until a voter is dead",
    node(
      "membership/autopilot/leader-observer",
      "return Math.max(lastContactMs, transport.silentMs(key));",
      "return lastContactMs;",
    ),
  ),
  mutant(
    "each leader waits anew until the voters have settled",
    node(
      "membership/autopilot/leader-observer",
      'if (status.role !== "leader")',
      'if (status.role !== "leader" && (this.#votersSinceMs = nowMs))',
    ),
  ),
];

const WORDS: readonly Mutant[] = [
  mutant(
    "a wait is told with the time that it has lasted",
    node("membership/autopilot/join-rules", "limits.replaceAfterMs} ms", "silentMs} ms"),
  ),
];

const OPERATORS: readonly Mutant[] = [
  mutant(
    "removed label taken back",
    node(
      "membership/autopilot/join-rules",
      "if (isHeld || !policy.paused.includes(label))",
      "if (true)",
    ),
  ),
  mutant(
    "learner that does not answer made a voter",
    node("membership/autopilot/operator-changes", "await this.#inTouch(member);", ";"),
  ),
  mutant(
    "an operator's change needs no majority",
    node("membership/autopilot/operator-changes", "if (isSafe)", "if (true)"),
  ),
  mutant(
    "an operator's wait outlives the node",
    node("membership/autopilot/operator-changes", "if (signal.aborted)", "if (false)"),
  ),
];

const WRITES: readonly Mutant[] = [
  mutant(
    "forwarded write answered before it is applied here",
    node("requests/applied-waits", "index <= this.#reached || this.#isStuck()", "true"),
  ),
  mutant(
    "a stall is not noticed",
    node("runtime/stall-monitor", "nowMs - dueMs > OVERDUE_MS_MIN", "false"),
  ),
  mutant(
    "a forwarded write gets its whole time anew",
    node(
      "requests/forward-write",
      "const timeoutMs = deadlineMs - clock.monotonicMs();",
      "const timeoutMs = 60_000;",
    ),
  ),
];

const ADDRESSES: readonly Mutant[] = [
  mutant(
    "members that moved are not looked for",
    node("membership/join/address-scout", "missed.length > 0", "false"),
  ),
  mutant(
    "members that moved are looked for in gossip alone",
    node("membership/join/address-scout", "(address) => this.#ask(address)", "async () => {}"),
  ),
];

const LEVELS: readonly Mutant[] = [
  mutant(
    "commands mean what the build says, not the state",
    kv(
      "core/apply",
      "const before = state.counters;",
      "const before = { ...state.counters, level: knownLevel };",
    ),
  ),
  mutant(
    "state level raised by the leader's build alone",
    node(
      "upkeep/state-level/level-rules",
      "Math.min(...members.map((key) => reports.get(key) ?? 0))",
      "known",
    ),
    kv("core/level-commands", "if (old === undefined)", "if (true)"),
  ),
  mutant(
    "a rolled back build keeps its old report",
    node("upkeep/state-level/level-rules", "reports.get(self) !== known", "!reports.has(self)"),
  ),
];

const rpc = patchesOf("rpc");

const COPIES: readonly Mutant[] = [
  mutant(
    "old copy of a disk believed",
    rpc("receipts/disk-inquiry", "if (!contains(held, question.known))", "if (false)"),
    rpc("receipts/receipt-book", "if (contains(this.held, table[self] ?? {}))", "if (true)"),
  ),
  mutant(
    "one receipt for all starts of a member",
    rpc(
      "receipts/receipt-book",
      "if (last?.startCounter === startCounter && !anew)",
      "if (last !== undefined)",
    ),
  ),
  mutant(
    "receipt told before it is on disk",
    rpc(
      "receipts/receipt-book",
      "return this.#saved[this.#options.self] ?? {};",
      "return this.#table[this.#options.self] ?? {};",
    ),
  ),
  mutant(
    "answer held against what became known since",
    rpc(
      "receipts/disk-inquiry",
      "contains(held, question.known)",
      "contains(held, this.#book.known(this.#holder))",
    ),
  ),
];

const RIVALS: readonly Mutant[] = [
  mutant(
    "second cluster founded while others are silent",
    node(
      "membership/bootstrap/bootstrap-rules",
      "if (count === 0 || answered.size * 2 > count)",
      "if (count >= 0)",
    ),
  ),
  mutant(
    "second cluster serves on",
    node(
      "membership/split-brain/rival-rules",
      "if (!isFounder || other.yieldsTo !== undefined)",
      "if (other.members.length >= 0)",
    ),
  ),
  mutant(
    "ended cluster comes back to life",
    node(
      "membership/split-brain/ended-clusters",
      "else if (yieldsTo === undefined && ended.includes(own))",
      "else if (false)",
    ),
  ),
];

/** Those of Raft are here too, because reads stall far more often in the runs of whole nodes. */
const LASTING: readonly Mutant[] = [
  // This is the rule of 0.8.0, which sees no lag outside of the state `replicate`.
  mutant(
    "announced beside a follower that is far behind",
    raft(
      "core/replication/announce",
      'progress.storedIndex() < overdueIndex || progress.kind === "snapshot"',
      "false",
    ),
    raft(
      "core/replication/announce",
      "nowMs - progress.lastContactMs >= config.electionTimeoutMs",
      "!isHeard(raft, progress)",
    ),
  ),
  mutant(
    "stall of reads goes unnoticed",
    raft("core/reads/read-stall", "leader.announcedIndex <= log.commitIndex", "true"),
  ),
  mutant(
    "hung leader keeps a majority apart",
    node("upkeep/leadership/hung-leader", "raft.driver.stepDown();", ""),
  ),
];

export const NODES_MUTANTS: readonly Mutant[] = [
  ...TIME_MUTANTS,
  ...LEASE_MUTANTS,
  ...SESSION_MUTANTS,
  ...WATCH_MUTANTS,
  ...AUTH_MUTANTS,
  ...WAIT_MUTANTS,
  ...PAGE_MUTANTS,
  ...PROMISES,
  ...CHANGES,
  ...SILENCE,
  ...PATIENCE,
  ...WORDS,
  ...OPERATORS,
  ...LEVELS,
  ...LASTING,
  ...COPIES,
  ...WRITES,
  ...ADDRESSES,
  ...RIVALS,
];
