/**
 * The KvService of one node. Writes go through `WritePath`, reads through `FreshReads`,
 * and membership changes to the leader.
 */
import { CaucusError, type Clock } from "@caucus/base";
import {
  type Command,
  type CommandResult,
  encodeCommand,
  encodePrincipal,
  type KeyRange,
  type LockListing,
  type LockReading,
  listLocks,
  listNodes,
  type MembershipPolicy,
  newerContentOf,
  type Quota,
  readLock,
  readMembershipPolicy,
  readQuotas,
  type StateStore,
  type TransactResult,
  type Txn,
} from "@caucus/kv";
import type { ClusterId, LogIndex } from "@caucus/raft";
import type { AdminReply, AdminRequest, NodeCalls } from "@caucus/rpc";
import type { KeyWatch, WatchRequest, WatchSink } from "../api/key-watch.ts";
import {
  type Explanation,
  type HistoryReading,
  type KeyListing,
  type KeyReading,
  type KnownNode,
  type KvService,
  type LearnerRequest,
  type ListOptions,
  type ListView,
  type MembershipRequest,
  type MembershipResult,
  type MembershipView,
  type NodeStatus,
  type PolicyRequest,
  type Readiness,
  type ReadOptions,
  type RemovalRequest,
  UNFINISHED,
  type WriteOptions,
  type WriteResult,
} from "../api/kv-service.ts";
import type {
  LeaseKeys,
  LeaseListing,
  LeaseOptions,
  LeaseReading,
  LeaseRenewal,
} from "../api/lease-service.ts";
import type { MemberSurvey } from "../api/member-report.ts";
import { checkLease, leaseListing, leaseReading, unknownLease } from "../leases/lease-reads.ts";
import { Renewals } from "../leases/renewals.ts";
import { explainFrom } from "../membership/explain-from.ts";
import { surveyMembers } from "../membership/member-reports.ts";
import type { ListViews } from "../replica/list-views.ts";
import { nodeReadiness, nodeStatus, type StatusView } from "../replica/node-status.ts";
import {
  checkKey,
  checkLimit,
  checkList,
  readHistory,
  readKey,
  readList,
} from "../replica/state-reads.ts";
import {
  answerBytes,
  type CheckedWriteOptions,
  checkedCommand,
  isServedAsRead,
  readResult,
  transactResult,
} from "../requests/commands.ts";
import { FreshReads, REMOVED } from "../requests/fresh-reads.ts";
import { LongReads } from "../requests/long-reads.ts";
import { arrivalDeadline, refuseLate, requestDeadline } from "../requests/request-deadline.ts";
import type { Deadlines } from "../runtime/deadlines.ts";
import { stretchedMs } from "../runtime/deadlines.ts";
import type { ServiceRefusal } from "../runtime/node-context.ts";
import type { StallMonitor } from "../runtime/stall-monitor.ts";
import type { TimeSlices } from "../runtime/time-slices.ts";
import { checkWatch } from "../watch/watch-events.ts";
import type { WatchHub } from "../watch/watch-hub.ts";
import type { ActiveMember } from "./active-member.ts";
import { Administration } from "./administration.ts";

/** Shorter than the time that load balancers usually give a health check. */
const LEADERSHIP_TIMEOUT_MS = 1_000;

/** How long purging the log waits until the state of its entries is durable, in ms. */
const PURGE_WAIT_MS = 1_000;

export interface MemberServiceParts {
  readonly state: StateStore;
  readonly calls: Pick<NodeCalls, "admin">;
  readonly deadlines: Deadlines;
  readonly clock: Clock;
  readonly cluster: () => ClusterId | undefined;
  readonly stalls: StallMonitor;
  readonly slices: TimeSlices;
  readonly views: ListViews;
  readonly watches: WatchHub;
  /** Undefined while the node belongs to no cluster. */
  readonly active: () => ActiveMember | undefined;
  /** Why requests are refused; nearly always undefined. Called on every request. */
  readonly refusal: () => ServiceRefusal | undefined;
  readonly isPoisoned: () => boolean;
  readonly view: () => StatusView;
  readonly changeMark: () => string;
  readonly initialize: (force: boolean) => Promise<void>;
}

export class MemberService implements KvService {
  readonly administration: Administration;
  readonly #parts: MemberServiceParts;
  readonly #renewals: Renewals;
  readonly #reads: FreshReads;
  readonly #longReads: LongReads;

  constructor(parts: MemberServiceParts) {
    this.#parts = parts;
    this.#reads = new FreshReads({ ...parts, require: () => this.#require(undefined) });
    this.#longReads = new LongReads({ ...parts, require: () => this.#require(undefined) });
    this.administration = new Administration({
      ...parts,
      require: () => this.#require("not_applied"),
    });
    this.#renewals = new Renewals({
      ...parts,
      administration: this.administration,
      require: () => this.#require(undefined),
    });
  }

  get cluster(): string | undefined {
    return this.#parts.cluster();
  }

  get isPoisoned(): boolean {
    return this.#parts.isPoisoned();
  }

  write(command: Command, options: CheckedWriteOptions = {}): Promise<WriteResult> {
    return new Promise((resolve, reject) => {
      const { forward = true, isWanted, session, timeoutMs, trace } = options;
      const data = options.encoded ?? encodeCommand(checkedCommand(command, options), session);
      const deadlineMs = arrivalDeadline(this.#parts, timeoutMs);
      const { autopilot, writes } = this.#require("not_applied");
      const principal = options.principal && encodePrincipal(options.principal);
      if (trace !== undefined) trace.logIndex = UNFINISHED;
      writes.submit({ data, principal, deadlineMs, forward, isWanted }, (outcome) => {
        if (outcome.kind === "applied") {
          const { index, result, term } = outcome;
          if (trace !== undefined) trace.logIndex = index;
          resolve({ index, result, term });
          return;
        }
        const { error } = outcome;
        if (error.reason !== "state_level") reject(error);
        else {
          // Say what needs the level, and which nodes keep it from rising.
          const newer = newerContentOf(command);
          const cause = newer ? [`${newer.what} needs state level ${newer.level}`] : [];
          const message = [error.message, ...cause, ...autopilot.upgrade()].join("; ");
          reject(new CaucusError(error.code, message, { ...error }));
        }
      });
    });
  }

  async transact(command: Txn, options: WriteOptions = {}): Promise<TransactResult> {
    if (!isServedAsRead(command, options))
      return transactResult(await this.write(command, options));
    const { clock, slices } = this.#parts;
    const deadlineMs = requestDeadline(clock.monotonicMs(), options.timeoutMs);
    const answer = (read: CommandResult): TransactResult => {
      const result = readResult(read);
      slices.owe(answerBytes(result));
      return result;
    };
    return this.#reads.read(options, "long", () => {
      const read = this.#longReads.read(command, deadlineMs);
      return read instanceof Promise ? read.then(answer) : answer(read);
    });
  }

  async get(key: Uint8Array, options: ReadOptions = {}): Promise<KeyReading> {
    checkKey(key);
    const { slices, state } = this.#parts;
    return await this.#reads.read(options, "ordinary", () => {
      const reading = readKey(state, key, options.revision);
      slices.owe(reading.record?.value.length ?? 0);
      return reading;
    });
  }

  async list(range: KeyRange, limit: number, options: ListOptions = {}): Promise<KeyListing> {
    checkList(range, limit);
    const { slices, state } = this.#parts;
    return this.#reads.read(options, "long", () => {
      const listing = readList(state, range, limit, options);
      slices.owe(listing.entries.reduce((bytes, { record }) => bytes + record.value.length, 0));
      return listing;
    });
  }

  async openView(): Promise<ListView> {
    return this.#parts.views.open();
  }

  async getLock(lock: Uint8Array, options: ReadOptions = {}): Promise<LockReading> {
    checkKey(lock);
    return this.#reads.read(options, "ordinary", () => readLock(this.#parts.state, lock));
  }

  async history(options: ReadOptions = {}): Promise<HistoryReading> {
    return this.#reads.read(options, "ordinary", () => readHistory(this.#parts.state));
  }

  async quotas(options: ReadOptions = {}): Promise<readonly Quota[]> {
    return this.#reads.read(options, "ordinary", () => readQuotas(this.#parts.state));
  }

  async renewLease(lease: bigint, { timeoutMs }: LeaseOptions = {}): Promise<LeaseRenewal> {
    checkLease(lease);
    const deadlineMs = requestDeadline(this.#parts.clock.monotonicMs(), timeoutMs);
    const ttlMs = await this.#renewals.renew(lease, deadlineMs);
    if (ttlMs === 0) throw unknownLease(lease);
    return { ttlMs };
  }

  async getLease(
    lease: bigint,
    keys: LeaseKeys,
    options: LeaseOptions = {},
  ): Promise<LeaseReading> {
    checkLease(lease);
    checkLimit(keys.limit, 0);
    const { state } = this.#parts;
    const reading = await this.#reads.read(options, "long", () => leaseReading(state, lease, keys));
    const asked = { lease: lease.toString() };
    const { remainingMs } = await this.administration.onLeader("lease-time", asked);
    return { ...reading, remainingMs };
  }

  async listLeases(
    after: bigint,
    limit: number,
    options: LeaseOptions = {},
  ): Promise<LeaseListing> {
    checkLease(after, 0n);
    checkLimit(limit, 1);
    const { state } = this.#parts;
    return this.#reads.read(options, "long", () => leaseListing(state, after, limit));
  }

  async listLocks(
    after: Uint8Array,
    limit: number,
    options: LeaseOptions = {},
  ): Promise<LockListing> {
    checkLimit(limit, 1);
    return this.#reads.read(options, "long", () => listLocks(this.#parts.state, after, limit));
  }

  watch(request: WatchRequest, sink: WatchSink): KeyWatch {
    checkWatch(request);
    return this.#parts.watches.open(request, sink);
  }

  knownNodes(): readonly KnownNode[] {
    return listNodes(this.#parts.state);
  }

  async initialize(options: { readonly force?: boolean } = {}): Promise<void> {
    refuseLate(this.#parts.clock, arrivalDeadline(this.#parts));
    return this.#parts.initialize(options.force ?? false);
  }

  addLearner(request: LearnerRequest): Promise<MembershipResult> {
    return this.administration.onLeader("add-learner", request);
  }

  changeMembership(request: MembershipRequest): Promise<MembershipResult> {
    return this.administration.onLeader("change-membership", request);
  }

  removeMember(request: RemovalRequest): Promise<MembershipResult> {
    return this.administration.onLeader("remove-member", request);
  }

  async transferLeadership(label: number | undefined): Promise<void> {
    await this.administration.onLeader("transfer-leadership", { label });
  }

  setMembershipPolicy(request: PolicyRequest): Promise<MembershipPolicy> {
    return this.administration.onLeader("set-membership-policy", request);
  }

  async purgeLog(upTo?: LogIndex): Promise<LogIndex> {
    if (upTo !== undefined && (!Number.isSafeInteger(upTo) || upTo < 1)) {
      const message = `upTo must be a positive integer, not ${upTo}`;
      throw new CaucusError("invalid_argument", message);
    }
    const { clock, deadlines } = this.#parts;
    const { driver } = this.#require(undefined).raft;
    const wanted = Math.min(upTo ?? Number.POSITIVE_INFINITY, driver.view().appliedIndex);
    const endMs = clock.monotonicMs() + PURGE_WAIT_MS;
    for (;;) {
      const [index, nowMs] = [driver.compact(wanted), clock.monotonicMs()];
      if (index >= wanted || nowMs >= endMs) return index;
      await new Promise<void>((resolve) => deadlines.add(nowMs + 1, resolve));
      this.#require(undefined);
    }
  }

  status(): NodeStatus {
    return nodeStatus(this.#parts.view());
  }

  changeMark(): string {
    return this.#parts.changeMark();
  }

  readiness(): Readiness {
    return nodeReadiness(this.#parts.view());
  }

  async confirmLeadership(): Promise<boolean> {
    const leads = (): boolean => this.#parts.active()?.raft.status().role === "leader";
    if (!leads()) return false;
    const electionTimeoutMs = this.#parts.active()?.raft.electionTimeoutMs ?? 0;
    const timeoutMs = stretchedMs(LEADERSHIP_TIMEOUT_MS, electionTimeoutMs);
    // H170: ask again afterwards, because a successor would confirm the read too.
    return this.#reads.read({ timeoutMs }, "watching", leads).catch(() => false);
  }

  async survey(): Promise<readonly MemberSurvey[]> {
    const active = this.#parts.active();
    return active === undefined ? [] : await surveyMembers(active);
  }

  membership(): MembershipView {
    const { active, state } = this.#parts;
    const none = { policy: readMembershipPolicy(state), decisions: [], discovered: [] };
    return active()?.autopilot.view() ?? none;
  }

  async explain(): Promise<Explanation> {
    const told = await explainFrom(
      this.#parts.view(),
      this.#parts.active(),
      (question, timeoutMs) => this.administration.askLeader("explain", question, timeoutMs),
    );
    // Add this node's own warnings: an explanation from the leader does not include them.
    return { ...told, leader: [...told.leader, ...this.#parts.view().warnings] };
  }

  /** Handles a request that another member sent because it believes this node leads. */
  answerAdmin(request: AdminRequest): Promise<AdminReply> {
    return this.administration.answer(request);
  }

  /**
   * Throws if the node can't serve requests now. Pass `outcome` for writes.
   * @throws CaucusError `poisoned` or `unavailable`
   */
  #require(outcome: "not_applied" | undefined): ActiveMember {
    const { active, refusal, view } = this.#parts;
    const options = outcome === undefined ? {} : { outcome };
    const refused = refusal();
    if (refused !== undefined) throw new CaucusError(refused.code, refused.message, options);
    const member = active();
    if (outcome !== undefined && member?.joinLoop.isRemoved === true) {
      throw new CaucusError("unavailable", REMOVED, options);
    }
    if (member !== undefined) return member;
    throw new CaucusError(
      "unavailable",
      `this node belongs to no cluster yet: ${view().waitsFor}`,
      options,
    );
  }
}
