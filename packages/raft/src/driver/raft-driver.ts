/**
 * Runs a Raft core on its ports. Everything is synchronous, with callbacks instead of promises or
 * timers, so the simulator can run this exact code. There is no RPC per entry. One turn is
 *
 *     drain inbox → step → tick → take one output → send and write → apply → answer
 *
 * R15: after a failed write or a broken invariant, the driver is poisoned and acknowledges nothing
 * further.
 */
import { assert, BoundedQueue, type Logger, silentLogger } from "@caucus/base";
import type { Entry } from "../core/entry.ts";
import { copyBytes } from "../core/given-bytes.ts";
import type { LogIndex, MemberKey, Term } from "../core/identity.ts";
import type { MembershipChange } from "../core/membership/plan-change.ts";
import type { Message } from "../core/message.ts";
import type { Output, PersistBatch } from "../core/output.ts";
import { Raft } from "../core/raft.ts";
import type { RaftView } from "../core/raft-view.ts";
import type { ReadStall } from "../core/reads/read-stall.ts";
import type { Appended } from "../core/requests.ts";
import type { FullDisks } from "../core/roles/full-disks.ts";
import { BatchTimer, type EntryStages } from "./batch-timer.ts";
import type { RaftDriverParts } from "./driver-config.ts";
import { DriverLog, lostCommits } from "./driver-log.ts";
import { EntryApplier } from "./entry-applier.ts";
import { checkCallback, checkIndex, checkRequest, copyMessage } from "./given-arguments.ts";
import { LagMeter } from "./lag-meter.ts";
import { LogCompactor } from "./log-compactor.ts";
import type {
  ChangeOutcome,
  NotAppended,
  ProposalOutcome,
  ReadOutcome,
  TransferOutcome,
} from "./outcome.ts";
import { PendingAdmin } from "./pending-admin.ts";
import { PendingProposals } from "./pending-proposals.ts";
import { PendingReads } from "./pending-reads.ts";
import type { PeerHandler, SnapshotHeader, SnapshotInstall, SnapshotReceiver } from "./ports.ts";
import {
  copyOf,
  type DriverCounts,
  type MutableCounts,
  newCounts,
  type RaftStatus,
  statusOf,
} from "./raft-status.ts";
import { SnapshotTransfers } from "./snapshot-transfers.ts";
import { TurnScheduler } from "./turn-scheduler.ts";

const STOPPED = { kind: "stopped" } as const;
const ABORTED = { kind: "aborted" } as const;
/** R44, R45: time for a client nearby to get its answer and to send the next write. */
const LINGER_MS = 2;
/** Timers count whole milliseconds, and a tick that came too early would need another one. */
const TIMER_ERROR_MS = 1;

export class RaftDriver<Result = unknown> implements PeerHandler {
  readonly #parts: RaftDriverParts<Result>;
  readonly #logger: Logger;
  readonly #raft: Raft;
  readonly #inbox: BoundedQueue<Message>;
  readonly #proposals: PendingProposals<Result>;
  readonly #reads: PendingReads;
  readonly #admin: PendingAdmin = new PendingAdmin();
  readonly #snapshots: SnapshotTransfers;
  readonly #compactor: LogCompactor;
  readonly #counts: MutableCounts = newCounts();
  readonly #batches: BatchTimer;
  readonly #lag: LagMeter;
  readonly #applier: EntryApplier<Result>;
  readonly #log: DriverLog;
  readonly #turns: TurnScheduler;
  #nowMs: number;
  /** When the last output was taken. */
  #workedMs: number = Number.NEGATIVE_INFINITY;
  /** Whether the core's clock may be further behind than one tick. */
  #isResting: boolean = false;
  #isStopped: boolean = false;
  #poisoned: Error | undefined;

  constructor(parts: RaftDriverParts<Result>) {
    const { driverConfig, logStore, raftConfig, stateMachine } = parts;
    const logState = parts.logState ?? logStore.opened;
    this.#parts = parts;
    this.#logger = parts.logger ?? silentLogger;
    this.#log = new DriverLog(this.#logger, this.#counts);
    this.#nowMs = parts.nowMs();
    this.#raft = new Raft({
      self: parts.self,
      startCounter: parts.startCounter,
      config: raftConfig,
      rng: parts.rng,
      nowMs: this.#nowMs,
      hardState: logState.hardState,
      compactedIndex: logState.compactedIndex,
      compactedTerm: logState.compactedTerm,
      lastIndex: logState.lastIndex,
      applied: stateMachine.opened,
      reader: logStore,
      canRead: (data) => stateMachine.canRead(data),
      lingerMs: parts.scheduleAfter === undefined ? 0 : LINGER_MS,
      takesAnnouncements: (key) => parts.transport.takesAnnouncements?.(key) === true,
    });
    this.#turns = new TurnScheduler(
      parts,
      () => this.#turn("event"),
      () => this.#raft.outputDueInMs(),
    );
    this.#compactor = new LogCompactor({
      config: driverConfig,
      logStore,
      stateMachine,
      raft: this.#raft,
    });
    this.#snapshots = new SnapshotTransfers(parts, this.#raft, {
      counts: this.#counts,
      logger: this.#logger,
      isStopped: () => this.#isStopped,
      isPoisoned: () => this.#poisoned !== undefined,
      refused: (from, why) => this.refused(from, why),
      schedule: () => this.#turns.soon(),
      step: (work) =>
        this.#guard(() => {
          this.#advanceClock();
          work();
        }),
    });
    this.#inbox = new BoundedQueue(driverConfig.inboxMax);
    this.#proposals = new PendingProposals(driverConfig.proposalsMax, this.#counts.proposals);
    this.#reads = new PendingReads(driverConfig.readersMax, this.#counts.reads);
    this.#applier = new EntryApplier(parts, this.#raft, {
      compactor: this.#compactor,
      proposals: this.#proposals,
      admin: this.#admin,
      snapshots: this.#snapshots,
    });
    this.#lag = new LagMeter(raftConfig.electionTimeoutMs);
    this.#batches = new BatchTimer((latencyMs) => parts.observer?.committed?.(latencyMs));
  }

  /** Call this every `tickMs`, or when `tickBy` has asked for it. */
  tick(): void {
    if (this.#isStopped) return;
    if (this.#proposals.size + this.#reads.size > 0) {
      const { commitIndex, leader } = this.#raft.view();
      this.#proposals.expire(this.#nowMs, commitIndex);
      this.#reads.expire(this.#nowMs, leader !== undefined, this.#raft);
    }
    this.#turn("tick");
  }

  /**
   * Makes this node campaign without waiting for an election timeout. Call this on the node that
   * has just created the cluster, because the others are waiting for a leader.
   */
  campaignNow(): void {
    if (this.#isStopped) return;
    this.#endRest();
    this.#raft.campaignNow();
  }

  /** Says which disks are full. It holds until the next call. */
  setFullDisks(disks: FullDisks): void {
    this.#raft.setFullDisks(disks);
  }

  /**
   * Call this when nobody listens at a member's address. If that is the leader, it is replaced sooner
   * than after an election timeout.
   */
  reportDown(key: MemberKey): void {
    if (this.#isStopped) return;
    this.#endRest();
    this.#raft.reportDown(key);
  }

  /**
   * Appends a copy of a command if this node leads. Calls `done` exactly once.
   * `deadlineMs` is monotonic time. With `isAwaited`, somebody waits on another member until that has
   * applied the entry, so its commit is told at once. `appended` is told the entry's place in the log.
   * @throws CaucusError `invalid_argument` for a wrong type or size, without calling `done`
   */
  propose(
    data: Uint8Array,
    deadlineMs: number,
    done: (outcome: ProposalOutcome<Result>) => void,
    isAwaited: boolean = false,
    appended?: (index: LogIndex, term: Term) => void,
  ): void {
    checkRequest(deadlineMs, done);
    const { canShareBytes, commandBytesMax } = this.#parts;
    const command = canShareBytes ? data : copyBytes("a command", data, commandBytesMax);
    const begun = this.#tryPropose(command, isAwaited);
    if (begun.kind === "appended") {
      this.#proposals.add(begun.index, begun.term, deadlineMs, done);
      this.#turns.soon();
      appended?.(begun.index, begun.term);
    } else {
      this.#counts.proposals[begun.kind] += 1;
      done(begun);
    }
  }

  /** @internal See {@link Raft.commitsEarly}. */
  commitsEarly(): boolean {
    return this.#raft.commitsEarly();
  }

  /** @internal See {@link Raft.boundFor}. */
  boundFor(key: MemberKey, term: Term): LogIndex | undefined {
    return this.#isStopped ? undefined : this.#raft.boundFor(key, term);
  }

  /** @internal See {@link Raft.readStall}. */
  readStall(): ReadStall | undefined {
    return this.#raft.readStall();
  }

  /** @internal See {@link Raft.readStallsMs}. */
  readStallsMs(): number {
    return this.#raft.readStallsMs();
  }

  /**
   * Starts a linearizable read, on any member. If the outcome is "ready", the local state is recent
   * enough for `done` to read. With `until` "confirmed", the state may not have reached its index yet.
   */
  read(
    deadlineMs: number,
    done: (outcome: ReadOutcome) => void,
    until: "confirmed" | "applied" = "applied",
  ): void {
    checkRequest(deadlineMs, done);
    if (this.#isStopped) {
      done({ kind: "stopped" });
    } else if (this.#reads.isFull()) {
      this.#counts.reads.overloaded += 1;
      done({ kind: "overloaded", limit: `${this.#parts.driverConfig.readersMax} reads` });
    } else {
      this.#reads.add({ deadlineMs, done, needsState: until === "applied" });
      this.#turns.soon();
    }
  }

  /** Starts a membership change. It succeeds once the final configuration is committed. */
  changeMembership(
    change: MembershipChange,
    deadlineMs: number,
    done: (outcome: ChangeOutcome) => void,
  ): void {
    checkRequest(deadlineMs, done);
    this.#endRest();
    const begun = this.#isStopped ? STOPPED : this.#raft.changeMembership(change);
    if (begun.kind === "appended") {
      this.#admin.changeStarted({ index: begun.index, term: begun.term, deadlineMs, done });
      this.#turns.soon();
    } else {
      done(begun);
    }
  }

  /** Starts a leadership transfer, which succeeds or is aborted within two election timeouts. */
  transferLeadership(
    target: MemberKey | undefined,
    done: (outcome: TransferOutcome) => void,
  ): void {
    checkCallback(done);
    this.#endRest();
    this.#parts.observer?.transferring?.();
    const begun = this.#isStopped ? ABORTED : this.#raft.transferLeadership(target);
    if (begun.kind === "started") {
      const deadlineMs = this.#raft.view().nowMs + this.#parts.raftConfig.electionTimeoutMs * 2;
      this.#admin.transferStarted({ to: begun.target, deadlineMs, done });
      this.#turns.soon();
    } else {
      done(begun);
    }
  }

  /** @internal See {@link Raft.stepDown}. */
  stepDown(): void {
    if (this.#isStopped) return;
    this.#endRest();
    this.#raft.stepDown();
    this.#turns.soon();
  }

  /**
   * Compacts the log up to `upTo`, but not beyond the durable state. Returns the compacted index.
   */
  compact(upTo: LogIndex = Number.MAX_SAFE_INTEGER): LogIndex {
    checkIndex("upTo", upTo);
    if (!this.#isStopped) {
      this.#compactor.compactTo(upTo, this.#applier.index, this.#snapshots.streamingIndex());
    }
    return this.#raft.view().compactedIndex;
  }

  receive(messages: readonly Message[]): void {
    if (this.#isStopped) return;
    this.#counts.messagesReceived += messages.length;
    for (const message of messages) {
      if (message.to !== this.#parts.self) continue;
      const kept = this.#parts.canShareBytes ? message : copyMessage(message);
      // If the inbox is full, drop messages, as a network might drop them. Raft repeats the
      // important ones.
      if (!this.#inbox.push(kept)) this.#counts.messagesDropped += 1;
    }
    this.#turns.soon();
  }

  refused(from: MemberKey | undefined, why: string): void {
    this.#log.refused(from, why, this.#parts.nowMs());
  }

  receiveSnapshot(header: SnapshotHeader): SnapshotReceiver | undefined {
    return this.#snapshots.receive(header);
  }

  snapshotReceived(header: SnapshotHeader, install: SnapshotInstall): void {
    if (this.#isStopped) this.#snapshots.refuse(install);
    this.#guard(() => {
      this.#advanceClock();
      this.#snapshots.received(header, install);
      // Take the output now: the next batch must be the one that installs the snapshot.
      this.#work();
    });
    this.#planTick();
  }

  status(): RaftStatus {
    return statusOf(this.#raft.view(), {
      appliedIndex: this.#applier.index,
      appliedTerm: this.#applier.term,
      peers: this.#raft.peers(),
      lag: this.#lag.lag(this.#nowMs),
      isReceivingSnapshot: this.#snapshots.isReceiving,
      poisoned: this.#poisoned,
    });
  }

  counts(): DriverCounts {
    const waiting = { proposalsWaiting: this.#proposals.size, readsWaiting: this.#reads.size };
    return { ...copyOf(this.#counts), ...waiting };
  }

  /** Where the time of a recent entry went; see {@link BatchTimer.stages}. */
  stages(index: LogIndex | undefined, ageMsMax: number): EntryStages | undefined {
    return this.#batches.stages(index, ageMsMax, this.#parts.nowMs());
  }

  /** R43: whether the state machine is in the midst of an entry that takes it many turns. */
  isApplyingLongEntry(): boolean {
    return this.#applier.turns.isUnderWay;
  }

  /** @internal See {@link Raft.boundedEntries}. */
  boundedEntries(from: LogIndex, bytesMax: number): readonly Entry[] {
    let entries: readonly Entry[] = [];
    this.#guard(() => {
      entries = this.#raft.boundedEntries(from, bytesMax);
    });
    return entries;
  }

  /** The voter that a transfer without a target would choose now. */
  successor(): MemberKey | undefined {
    return this.#raft.successor();
  }

  /** The core's clock at this moment. That of `view` stands still between two turns. */
  clockMs(): number {
    return this.#raft.clockAt(this.#parts.nowMs());
  }

  /** The core's own view of its state. Cheaper than `status`. */
  view(): RaftView {
    return this.#raft.view();
  }

  /**
   * Call this when the storage has failed, so that nothing more can become durable. R21: a leader
   * names a successor before it stops, so that the others need not wait for an election timeout.
   */
  storageFailed(error: Error): void {
    this.#guard(() => {
      for (const message of this.#raft.resign()) this.#parts.transport.send(message);
    });
    this.#poison(error);
  }

  /** Reports an outcome for every pending request. The driver does nothing more after this. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#snapshots.takeAccepted()?.discard();
    this.#proposals.stop();
    this.#reads.stop();
    this.#admin.stop();
  }

  #tryPropose(data: Uint8Array, isAwaited: boolean): Appended | NotAppended {
    if (this.#isStopped) return STOPPED;
    if (this.#proposals.isFull()) {
      return { kind: "overloaded", limit: `${this.#parts.driverConfig.proposalsMax} proposals` };
    }
    return this.#raft.proposeShared(data, isAwaited);
  }

  /**
   * R35: messages and disk writes cost about the same however much they carry. So new writes wait for
   * the commit of earlier ones, and new reads for the earlier round. A tick ends the wait.
   */
  #turn(cause: "event" | "tick"): void {
    this.#guard(() => {
      this.#advanceClock();
      for (let message = this.#inbox.shift(); message; message = this.#inbox.shift()) {
        const objection = this.#raft.step(message);
        if (objection !== undefined) this.refused(message.from, objection);
      }
      this.#raft.tick();
      // A tick that comes soon after the last batch would only cut the next one in two.
      const isLong = this.#nowMs - this.#workedMs >= this.#parts.driverConfig.tickMs;
      const isDue = cause === "tick" && (isLong || this.#reads.size > 0);
      if (isDue || this.#reads.isRoundDue()) this.#reads.begin(this.#raft);
      else if (this.#raft.canOutputWait()) return this.#send(this.#raft.takeAnnouncements());
      this.#work();
    });
    this.#planTick();
  }

  /** R46: asks for the next tick, which is soon only while there is work under way. */
  #planTick(): void {
    const { driverConfig, tickBy } = this.#parts;
    if (tickBy === undefined || this.#isStopped) return;
    const isAwaited = this.#proposals.size + this.#reads.size > 0 || !this.#admin.isEmpty;
    const restMs = isAwaited ? undefined : this.#raft.rest();
    this.#isResting = restMs !== undefined;
    tickBy(this.#nowMs + (restMs === undefined ? driverConfig.tickMs : restMs + TIMER_ERROR_MS));
  }

  /** Call this before the core sets a timer outside of a turn. */
  #endRest(): void {
    if (!this.#isResting) return;
    this.#advanceClock();
    this.#parts.tickBy?.(this.#nowMs + this.#parts.driverConfig.tickMs);
  }

  #guard(work: () => void): void {
    if (this.#isStopped) return;
    try {
      work();
    } catch (thrown) {
      this.#poison(thrown instanceof Error ? thrown : new Error(String(thrown)));
    }
  }

  #advanceClock(): void {
    this.#isResting = false;
    this.#nowMs = Math.max(this.#nowMs, this.#parts.nowMs());
    this.#raft.setNow(this.#nowMs);
  }

  /** Takes one output from the core and carries it out. */
  #work(): void {
    const appliedBefore = this.#applier.index;
    this.#workedMs = this.#nowMs;
    const output = this.#raft.takeOutput();
    this.#send(output.messages);
    if (output.persist !== undefined) this.#write(output.persist);
    this.#applier.apply(output.committed);
    this.#answer(output);
    for (const to of output.snapshotTargets) this.#snapshots.send(to);
    this.#compactor.maybeCompact(this.#applier.index, this.#snapshots.streamingIndex());
    // R42: asking a state machine again at once that has taken nothing would be a busy loop.
    const isHeldUp =
      output.committed.length > 0 &&
      this.#applier.index === appliedBefore &&
      !this.#applier.turns.isWorking;
    if ((this.#raft.hasMoreToApply() && !isHeldUp) || this.#reads.isRoundDue()) this.#turns.soon();
    this.#turns.whenDue();
  }

  #send(messages: readonly Message[]): void {
    for (const message of messages) this.#parts.transport.send(message);
    this.#counts.messagesSent += messages.length;
  }

  #write(batch: PersistBatch): void {
    const install = batch.snapshot === undefined ? undefined : this.#snapshots.takeAccepted();
    assert(
      (batch.snapshot === undefined) === (install === undefined),
      "R7: a snapshot must be installed together with its data",
    );
    const { hardState, entries, sequence, snapshot } = batch;
    const first = entries[0]?.index;
    if (first !== undefined)
      this.#batches.written(sequence, first, first + entries.length - 1, this.#nowMs);
    this.#parts.logStore.write({ hardState, entries, install }, (error) => {
      this.#guard(() => {
        if (error !== undefined) {
          this.storageFailed(error);
          return;
        }
        if (snapshot !== undefined) this.#applier.installed(snapshot);
        this.#batches.persisted(sequence, this.#parts.nowMs());
        this.#raft.persisted(sequence);
        this.#turns.soon();
      });
    });
  }

  #answer(output: Output): void {
    for (const { number, index } of output.reads) this.#reads.confirmed(number, index);
    this.#reads.answer(this.#applier.index);
    const view = this.#raft.view();
    if (view.divergence !== undefined) throw lostCommits(view, view.divergence);
    const isDelayed = this.#applier.turns.isDelayed(this.#nowMs);
    this.#lag.observe(
      view.watermark,
      this.#applier.index,
      isDelayed ? view.commitIndex : undefined,
    );
    this.#admin.settle(view, this.#nowMs);
    this.#batches.committed(view.commitIndex, view.role === "leader", this.#nowMs);
    if (output.committed.length > 0)
      this.#batches.applied(this.#applier.index, this.#parts.nowMs());
    if (this.#log.look(view)) this.#parts.observer?.changed?.();
  }

  #poison(error: Error): void {
    if (this.#isStopped) return;
    this.#poisoned = error;
    this.#logger.error("storage has failed: this node acknowledges nothing until it is restarted", {
      error: error.message,
    });
    this.stop();
    this.#parts.observer?.poisoned?.(error);
  }
}
