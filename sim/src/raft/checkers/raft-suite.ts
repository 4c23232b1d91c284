/**
 * Runs all Raft checkers on one cluster. It passes every observation on to them, keeps the
 * committed log that several of them share, and remembers the first violation. It does not throw:
 * an exception inside a node's event would look like a failure of the node.
 */
import type { AppliedEntry, LogBatch, LogIndex, Message, SnapshotMeta } from "@caucus/raft";
import type { Report, Violation } from "../../kernel/violation.ts";
import type { ObservedStatus } from "../observed-status.ts";
import { ReferenceState } from "../reference-state.ts";
import { committedImmutable } from "./committed-immutable.ts";
import { CommittedLog } from "./committed-log.ts";
import { committedOnQuorum } from "./committed-on-quorum.ts";
import { committedReadIndexes } from "./committed-read-indexes.ts";
import { deferralsJustified } from "./deferrals-justified.ts";
import { durablePromises } from "./durable-promises.ts";
import { electedByQuorum } from "./elected-by-quorum.ts";
import { electionSafety } from "./election-safety.ts";
import { eventsAreDifferences } from "./events-are-differences.ts";
import { executedOnce } from "./executed-once.ts";
import { fenceHolds } from "./fence-holds.ts";
import { fencing } from "./fencing.ts";
import { fullDiskSpared } from "./full-disk-spared.ts";
import { historyAheadHidden } from "./history-ahead-hidden.ts";
import { indexOrder } from "./index-order.ts";
import { indexesAgree } from "./indexes-agree.ts";
import { type InflightLimits, inflightLimit } from "./inflight-limit.ts";
import { keysDieWithLeases } from "./keys-die-with-leases.ts";
import { leaderAppendOnly } from "./leader-append-only.ts";
import { leaderCompleteness } from "./leader-completeness.ts";
import { likeAtOnce } from "./like-at-once.ts";
import { logMatching } from "./log-matching.ts";
import { monotonicApplied } from "./monotonic-applied.ts";
import { monotonicCommit } from "./monotonic-commit.ts";
import { monotonicTerm } from "./monotonic-term.ts";
import { oneChangeInFlight } from "./one-change-in-flight.ts";
import { pastReadable } from "./past-readable.ts";
import type {
  AnsweredRead,
  Commit,
  DiskTruth,
  Inspection,
  ObservedNode,
  RaftChecker,
} from "./raft-checker.ts";
import { readFreshness } from "./read-freshness.ts";
import { recentRevisionsStay } from "./recent-revisions-stay.ts";
import { revisionPerChange } from "./revision-per-change.ts";
import { sameHash } from "./same-hash.ts";
import { singleVote } from "./single-vote.ts";
import { snapshotFaithful } from "./snapshot-faithful.ts";
import { stateMachineSafety } from "./state-machine-safety.ts";
import { truncationOnConflict } from "./truncation-on-conflict.ts";

export class RaftSuite {
  readonly committed: CommittedLog = new CommittedLog();
  readonly reference: ReferenceState = new ReferenceState();
  readonly #checkers: RaftChecker[];
  #violation: Violation | undefined;

  constructor(disks: DiskTruth, limits: InflightLimits) {
    const { committed, reference } = this;
    const as =
      (property: string): Report =>
      (message) =>
        this.report(property, message);
    this.#checkers = [
      electionSafety(as("Election Safety")),
      leaderAppendOnly(as("Leader Append-Only")),
      logMatching(as("Log Matching")),
      leaderCompleteness(as("Leader Completeness"), committed),
      stateMachineSafety(as("State Machine Safety"), committed),
      committedOnQuorum(as("Committed On Quorum"), disks),
      committedImmutable(as("Committed Immutable"), committed),
      monotonicTerm(as("Monotonic Term")),
      singleVote(as("Single Vote")),
      monotonicCommit(as("Monotonic Commit")),
      monotonicApplied(as("Monotonic Applied")),
      indexOrder(as("Index Order")),
      oneChangeInFlight(as("One Change In Flight"), committed),
      snapshotFaithful(as("Snapshot Faithful"), committed),
      fenceHolds(as("Fence Holds")),
      readFreshness(as("Read Freshness")),
      committedReadIndexes(as("Committed Read Indexes")),
      electedByQuorum(as("Elected By Quorum")),
      truncationOnConflict(as("Truncation On Conflict")),
      durablePromises(as("Durable Promises"), disks),
      inflightLimit(as("In-Flight Limit"), limits),
      fullDiskSpared(as("Full Disk Spared")),
      revisionPerChange(as("Revision Per Change"), reference),
      executedOnce(as("Executed Once"), reference),
      pastReadable(as("Past Readable"), reference),
      eventsAreDifferences(as("Events Are Differences"), reference),
      sameHash(as("Same Hash"), reference),
      indexesAgree(as("Indexes Agree"), reference),
      historyAheadHidden(as("History Ahead Hidden")),
      fencing(as("Fencing"), reference),
      keysDieWithLeases(as("Keys Die With Leases"), reference),
      recentRevisionsStay(as("Recent Revisions Stay"), reference),
    ];
    reference.observe(likeAtOnce(as("Like At Once")));
    reference.observe(deferralsJustified(as("Deferrals Justified")));
  }

  get violation(): Violation | undefined {
    return this.#violation;
  }

  /** Adds an observer that sees the same events without judging them. */
  observe(observer: RaftChecker): void {
    this.#checkers.push(observer);
  }

  /** Keeps only the first violation: later ones are usually consequences of it. */
  report(property: string, message: string): void {
    this.#violation ??= { property, message };
  }

  started(node: ObservedNode, forgot: boolean): void {
    for (const checker of this.#checkers) checker.started?.(node, forgot);
  }

  refused(label: number, forgot: boolean, message: string): void {
    for (const checker of this.#checkers) checker.refused?.(label, forgot, message);
  }

  writing(node: ObservedNode, batch: LogBatch): void {
    for (const checker of this.#checkers) checker.writing?.(node, batch);
  }

  sent(node: ObservedNode, message: Message): void {
    for (const checker of this.#checkers) checker.sent?.(node, message);
  }

  received(node: ObservedNode, messages: readonly Message[]): void {
    for (const checker of this.#checkers) {
      if (checker.received === undefined) continue;
      for (const message of messages) checker.received(node, message);
    }
  }

  /** Call after every event of a node, even if nothing changed. */
  stepped(node: ObservedNode, before: ObservedStatus, after: ObservedStatus): void {
    if (after.commitIndex > before.commitIndex) this.#commits(node, before, after);
    for (const checker of this.#checkers) checker.stepped?.(node, before, after);
  }

  applied(node: ObservedNode, applied: AppliedEntry, result: string): void {
    if (applied.entry.index === this.reference.index + 1) this.reference.apply(applied.entry);
    for (const checker of this.#checkers) checker.applied?.(node, applied, result);
  }

  compacting(node: ObservedNode, index: LogIndex, durablyApplied: LogIndex): void {
    for (const checker of this.#checkers) checker.compacting?.(node, index, durablyApplied);
  }

  readAnswered(node: ObservedNode, read: AnsweredRead): void {
    for (const checker of this.#checkers) checker.readAnswered?.(node, read);
  }

  snapshotOpened(node: ObservedNode, meta: SnapshotMeta): void {
    for (const checker of this.#checkers) checker.snapshotOpened?.(node, meta);
  }

  inspected(node: ObservedNode, inspection: Inspection): void {
    for (const checker of this.#checkers) checker.inspected?.(node, inspection);
  }

  compactionPlanned(node: ObservedNode, revision: number, nowMs: number): void {
    for (const checker of this.#checkers) checker.compactionPlanned?.(node, revision, nowMs);
  }

  #commits(node: ObservedNode, before: ObservedStatus, after: ObservedStatus): void {
    for (let index = before.commitIndex + 1; index <= after.commitIndex; index++) {
      const entry = node.log.entryAt(index);
      // The entry came in a snapshot, so another node has already reported it as committed.
      if (entry === undefined) continue;
      const first = index > this.committed.lastIndex;
      const commit: Commit = { entry, first, before, after };
      for (const checker of this.#checkers) checker.committed?.(node, commit);
      if (first) this.committed.add(entry, after.term);
    }
  }
}
