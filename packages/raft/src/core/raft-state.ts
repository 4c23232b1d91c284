/**
 * The state of one member and the operations that all roles share: collecting outputs, and holding
 * back each message until everything it promises is durable. The algorithm is in roles/.
 *
 * R1: a message is sent only once its term, and this node's vote in that term, are durable.
 * R2: an accepted append or a granted vote is sent only once everything it promises is durable.
 */
import { assert, type Rng } from "@caucus/base";
import { type Configuration, isVoter, type SnapshotMeta } from "./configuration.ts";
import { Durability } from "./durability.ts";
import type { HardState, LogReader } from "./entry.ts";
import type { LogIndex, MemberKey, Term } from "./identity.ts";
import { RaftLog } from "./log/raft-log.ts";
import { type ConfigurationLog, loadConfigurations } from "./membership/configuration-log.ts";
import type { Message } from "./message.ts";
import type { ConfirmedRead } from "./output.ts";
import type { RaftConfig } from "./raft-config.ts";
import { OwnReads } from "./reads/own-reads.ts";
import { type FullDisks, NO_FULL_DISKS } from "./roles/full-disks.ts";
import { HandOverBackoff } from "./roles/hand-over-backoff.ts";
import { followerOf, type Role } from "./roles/role.ts";

/**
 * R22: limit on how far slow disks can widen the random spread of election timers, as a multiple of
 * the election timeout.
 */
const VOTES_TIMEOUTS_MAX = 4;

export interface RaftStart {
  readonly self: MemberKey;
  readonly startCounter: number;
  readonly config: RaftConfig;
  readonly rng: Rng;
  readonly nowMs: number;
  readonly hardState: HardState;
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: Term;
  readonly lastIndex: LogIndex;
  /** Describes the state that the state machine has durably applied. */
  readonly applied: SnapshotMeta;
  readonly reader: LogReader;
  /** See `StateMachine.canRead`. */
  readonly canRead: (data: Uint8Array) => boolean;
  /**
   * R44, R45: how long a leader may hold back a commit or a small batch. Heed
   * `outputDueInMs` then. Default 0.
   */
  readonly lingerMs?: number;
  /** @internal See `PeerTransport.takesAnnouncements`. */
  readonly takesAnnouncements?: (key: MemberKey) => boolean;
}

export class RaftState {
  readonly self: MemberKey;
  readonly config: RaftConfig;
  readonly rng: Rng;
  readonly log: RaftLog;
  readonly configurations: ConfigurationLog;
  readonly ownReads: OwnReads;
  readonly handOverBackoff: HandOverBackoff;
  readonly lingerMs: number;
  readonly takesAnnouncements: (key: MemberKey) => boolean;
  readonly durability: Durability = new Durability();
  term: Term;
  vote: MemberKey | undefined;
  role: Role = followerOf(undefined);
  /** The clock for all timers and timeouts (see `advanceTo`). */
  nowMs: number;
  /** Real monotonic time, for reporting. */
  monotonicMs: number;
  /** Real monotonic time until which no turn is expected, because this member rests. */
  restUntilMs: number = Number.NEGATIVE_INFINITY;
  /** When a follower or candidate campaigns next. */
  electionDeadlineMs = 0;
  /** When the last message from the leader of this term arrived. */
  leaderContactMs: number = Number.NEGATIVE_INFINITY;
  /** Whether the leader was reported to be down, and has not been heard since. */
  isLeaderSuspected = false;
  fullDisks: FullDisks = NO_FULL_DISKS;
  /** Until then, the disk is expected to be slow. */
  diskBusyUntilMs = 0;
  /** How often the election timer has expired since the last message from a leader. */
  electionTimeouts = 0;
  /** R54: the sum of the stalls of reads, since the start of the process. */
  readStallsMs = 0;
  /** A received snapshot that the next batch installs. */
  snapshotToInstall: SnapshotMeta | undefined;

  messages: Message[] = [];
  confirmedReads: ConfirmedRead[] = [];
  snapshotTargets: MemberKey[] = [];

  constructor(start: RaftStart) {
    const { applied } = start;
    assert(
      applied.index >= start.compactedIndex && applied.index <= start.lastIndex,
      `the state is at ${applied.index}, the log holds ` +
        `${start.compactedIndex}..${start.lastIndex}`,
    );
    this.self = start.self;
    this.config = start.config;
    this.rng = start.rng;
    this.nowMs = start.nowMs;
    this.monotonicMs = start.nowMs;
    this.term = start.hardState.term;
    this.vote = start.hardState.vote;
    this.log = new RaftLog(start.reader, { ...start, appliedIndex: applied.index });
    this.configurations = loadConfigurations(this.log, applied);
    this.ownReads = new OwnReads(start.self, start.startCounter, start.config.readsMax);
    this.handOverBackoff = new HandOverBackoff(start.config);
    this.lingerMs = start.lingerMs ?? 0;
    this.takesAnnouncements = start.takesAnnouncements ?? (() => false);
    this.resetElectionTimer();
  }

  /**
   * R33: a turn advances the core's clock by at most one heartbeat interval, however late the turn
   * starts, or by a planned rest and half an interval. After a pause or a long task, messages and
   * finished writes are still waiting to be processed. If the clock jumped ahead, the peers would
   * wrongly seem silent, and the disk would seem to hang. Safety does not depend on this clock: if it
   * runs slow, elections are only delayed.
   *
   * R34: a member that replied before a late turn may be gone by now. It counts as answering again
   * only after its next reply, so that no membership change relies on a dead member.
   */
  advanceTo(monotonicMs: number): void {
    const turnMs = monotonicMs - this.monotonicMs;
    assert(turnMs >= 0, () => `time went back from ${this.monotonicMs} to ${monotonicMs}`);
    const countedMs = this.countedMs(turnMs);
    this.nowMs += countedMs;
    this.monotonicMs = monotonicMs;
    if (turnMs === countedMs || this.role.kind !== "leader") return;
    for (const progress of this.role.progress.values()) progress.hasAnswered = false;
  }

  /** How much of `turnMs`, the time since the last turn, counts on the core's clock. */
  countedMs(turnMs: number): number {
    const { heartbeatIntervalMs } = this.config;
    const restMs = this.restUntilMs - this.monotonicMs + heartbeatIntervalMs / 2;
    return Math.min(turnMs, Math.max(heartbeatIntervalMs, restMs));
  }

  configuration(): Configuration {
    return this.configurations.latest().configuration;
  }

  isVoter(): boolean {
    return isVoter(this.configuration(), this.self);
  }

  /**
   * Whether this node may start an election: it must be a voter in the latest configuration that it
   * knows to be committed, or in a later one. This includes a voter that is being removed, because
   * it may be the only member that can commit its own removal (thesis §4.2.2).
   */
  mayCampaign(): boolean {
    const open = this.configurations.since(this.log.commitIndex);
    return open.some(({ configuration }) => isVoter(configuration, this.self));
  }

  leader(): MemberKey | undefined {
    if (this.role.kind === "leader") return this.self;
    return this.role.kind === "follower" ? this.role.leader : undefined;
  }

  /** Changes term and vote. R3: the term never falls, and there is at most one vote per term. */
  setTermAndVote(term: Term, vote: MemberKey | undefined): void {
    this.term = term;
    this.vote = vote;
    this.durability.hardStateChanged();
  }

  /** Sends the message as soon as this node's term and vote are durable. */
  send(message: Message): void {
    if (this.durability.isHardStateDurable()) this.messages.push(message);
    else this.durability.hold(message);
  }

  /** Sends the message once everything appended and promised so far is durable. */
  sendWhenDurable(message: Message): void {
    const isDurable =
      this.durability.isAllDurable() &&
      !this.log.hasPending() &&
      this.snapshotToInstall === undefined;
    if (isDurable) this.messages.push(message);
    else this.durability.hold(message);
  }

  /** How long the local disk has been busy with its oldest write; 0 if it is idle. */
  diskWaitMs(): number {
    const oldest = this.durability.oldest();
    return oldest === undefined ? 0 : this.nowMs - oldest.beganMs;
  }

  /** R20: whether the disk is too slow for this node to vote or to acknowledge entries in time. */
  isDiskHanging(): boolean {
    return this.diskWaitMs() >= this.config.diskTimeoutMs;
  }

  /** R56: call this when another leader hands over, to this member or to a third. */
  noteHandOver(): void {
    this.handOverBackoff.noteWrite(this.diskWaitMs(), this.nowMs);
    this.handOverBackoff.noteHandOver(this.nowMs);
  }

  /**
   * R22: an election takes two writes in a row, first by the candidate and then by its voters. With
   * slow disks, other members would campaign before they hear of the new leader. The random spread
   * of the timer therefore grows with the duration of the latest write. The growth is capped,
   * because a lost leader must be replaced soon even after a disk has hung for a long time.
   */
  resetElectionTimer(): void {
    const { electionTimeoutMs } = this.config;
    const votesMs = Math.min(
      2 * this.durability.lastTookMs,
      VOTES_TIMEOUTS_MAX * electionTimeoutMs,
    );
    const spreadMs = Math.floor(this.rng.next() * (electionTimeoutMs + votesMs));
    this.electionDeadlineMs = this.nowMs + electionTimeoutMs + spreadMs;
  }

  /**
   * R22: called once this node's own vote is durable, when it asks the other members for theirs.
   * Adds the time that the local disk took, because the other disks may take as long.
   */
  awaitVotes(): void {
    this.resetElectionTimer();
    this.electionDeadlineMs += this.durability.lastTookMs;
  }

  /**
   * Whether this node leads, or has heard from its leader within the shortest election timeout. If
   * so, granting a vote could depose a working leader for no reason (Raft §6, thesis §4.2.3).
   */
  hasLiveLeader(): boolean {
    if (this.role.kind === "leader") return true;
    return this.leader() !== undefined && this.nowMs - this.leaderContactMs < this.#silenceMsMax();
  }

  /**
   * R36: a leader that is reported to be down may miss two heartbeats, instead of a whole election
   * timeout. A quorum must think so, or the pre-vote fails.
   */
  suspectLeader(): void {
    if (this.isLeaderSuspected) return;
    this.isLeaderSuspected = true;
    const { heartbeatIntervalMs } = this.config;
    const silentMs = Math.max(this.nowMs, this.leaderContactMs + this.#silenceMsMax());
    const spreadMs = this.rng.next() * 2 * (heartbeatIntervalMs + this.durability.lastTookMs);
    this.electionDeadlineMs = Math.min(this.electionDeadlineMs, silentMs + Math.floor(spreadMs));
  }

  #silenceMsMax(): number {
    const { electionTimeoutMs, heartbeatIntervalMs } = this.config;
    return this.isLeaderSuspected
      ? Math.min(2 * heartbeatIntervalMs, electionTimeoutMs)
      : electionTimeoutMs;
  }

  commitTo(index: LogIndex): void {
    if (index > this.log.commitIndex) this.log.commitIndex = Math.min(index, this.log.lastIndex);
  }
}
