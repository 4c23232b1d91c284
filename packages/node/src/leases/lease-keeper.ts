/**
 * The leader's work for leases: renews them, ends those that are due, and records how much time the
 * others have left. Only a committed entry ends a lease, so a leader that has been deposed without
 * knowing it ends none.
 */

import { assertNever, CaucusError } from "@caucus/base";
import {
  AS_MEMBER,
  CHECKPOINT_LEASES_MAX,
  type Command,
  type CommandResult,
  changeOfLease,
  encodeCommand,
  type GrantedLease,
  hasEndedWithKey,
  type LeaderStamps,
  type LeaseCheckpoint,
  type LeaseRecord,
  listLeases,
  mustEndLater,
  readAppliedPosition,
  readCounters,
  readLease,
  STATE_LEVEL,
  type StateChange,
  subjectOfLeaseTime,
  subjectsOfLease,
  wrapCommand,
} from "@caucus/kv";
import type { LogIndex, ProposalOutcome, RaftView, ReadOutcome, Term } from "@caucus/raft";
import { replyError } from "../api/refusals.ts";
import type { UnappliedEntries } from "../replica/unapplied-entries.ts";
import { readConfirmed } from "../requests/read-barrier.ts";
import { replyOfProposal } from "../requests/write-reply.ts";
import { SLEEP_MS_MAX } from "../runtime/alarm.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { EndingPace, LAST_CALL_MS, LeaseClock } from "./lease-clock.ts";

/** Looking at all leases takes 1 to 2 ms per 100,000 of them. */
const LOOK_EVERY_MS = 50;
/** A longer gap between two ticks means that the process was paused or busy. */
const LATE_TICK_MS = 50;
/** Ticks become frequent this long before a lease is due, so that they can show a calm last call. */
const ALERT_MS: number = LAST_CALL_MS + SLEEP_MS_MAX + LATE_TICK_MS;
/** Number of leases that a new leader reads at each tick. */
const LOADED_MAX = 2_000;
/** A longer reign has recorded most of its time, and has had time for a last call. */
const SHORT_REIGN_MS = 500;
const PROPOSAL_TIMEOUT_MS = 5_000;

type Outcome = ProposalOutcome<CommandResult>;

export interface LeaseKeeperParts extends Pick<NodeContext, "clock" | "state"> {
  readonly view: () => Pick<RaftView, "commitIndex" | "lastIndex" | "nowMs" | "role" | "term">;
  readonly isApplyingLongEntry?: () => boolean;
  readonly stamps: () => LeaderStamps;
  readonly propose: (
    data: Uint8Array,
    deadlineMs: number,
    done: (outcome: Outcome) => void,
  ) => void;
  readonly read: (deadlineMs: number, done: (outcome: ReadOutcome) => void) => void;
  readonly unapplied: Pick<UnappliedEntries, "mayChange" | "read">;
}

/** What a leader knows about leases. It ends with its term. */
interface Reign {
  readonly term: Term;
  /**
   * Whether the leader has applied an entry of its own term, and so all that earlier leaders have
   * recorded. Until then it renews leases, but ends none.
   */
  isCounting: boolean;
  /**
   * The lives of inherited leases are measured from here, however long it takes to read them: nobody
   * has renewed one elsewhere since then.
   */
  sinceMs: number;
  readonly clock: LeaseClock;
  readonly pace: EndingPace;
  /** The last lease that was read from the state; undefined once all have been. */
  loaded: bigint | undefined;
  /** The group of leases whose ends are proposed, until their outcome is known. */
  ending: Ending | undefined;
  /** The next entry that returns their full time to leases. */
  restoring: Restoring | undefined;
  /** Such entries by their index, with what to call at their commit. */
  readonly uncommitted: Map<LogIndex, () => void>;
  isCheckpointing: boolean;
  /** The applied index at which ends began to wait for a long entry. */
  heldAt?: LogIndex | undefined;
}

interface Ending {
  readonly leases: readonly GrantedLease[];
  readonly settled: Promise<void>;
}

interface Restoring {
  readonly leases: LeaseCheckpoint[];
  readonly applied: Promise<void>;
  readonly committed: Promise<void>;
}

export class LeaseKeeper {
  readonly #parts: LeaseKeeperParts;
  #reign: Reign | undefined;
  #lookAtMs = 0;
  /** Monotonic times of the last tick, and of the last one that was late. */
  #tickedMs = Number.NEGATIVE_INFINITY;
  #lateMs = 0;

  constructor(parts: LeaseKeeperParts) {
    this.#parts = parts;
  }

  /** Call this at every tick. While it is `busy`, the next one must follow within `tickMs`. */
  tick(): "busy" | "idle" {
    const reign = this.#current();
    if (reign === undefined) return "idle";
    const { commitIndex, nowMs } = this.#parts.view();
    for (const [index, onCommit] of reign.uncommitted)
      if (index <= commitIndex && reign.uncommitted.delete(index)) onCommit();
    if (!reign.isCounting) return "idle";
    this.#look(reign, nowMs);
    const isBusy = reign.loaded !== undefined || nowMs + ALERT_MS >= reign.clock.quietUntilMs;
    return isBusy ? "busy" : "idle";
  }

  #look(reign: Reign, nowMs: number): void {
    const tickMs = this.#parts.clock.monotonicMs();
    if (tickMs - this.#tickedMs > LATE_TICK_MS) this.#lateMs = tickMs;
    this.#tickedMs = tickMs;
    if (reign.loaded !== undefined) this.#load(reign, reign.loaded);
    if (nowMs < this.#lookAtMs) return;
    // Counted from the start of the reign, like the lives of all inherited leases.
    this.#lookAtMs = nowMs + LOOK_EVERY_MS - ((nowMs - reign.sinceMs) % LOOK_EVERY_MS);
    const limit = reign.isCheckpointing ? 0 : CHECKPOINT_LEASES_MAX;
    const checkpoints = reign.clock.look(nowMs, limit, tickMs - this.#lateMs >= LAST_CALL_MS);
    if (checkpoints.length > 0) void this.#checkpoint(reign, checkpoints);
    this.#end(reign);
  }

  /** Call this on a leader after each batch. A reign may be over before the next tick. */
  applied(): void {
    this.#current();
  }

  /** N81: call this before a hand-over, while proposals are still taken. The successor gets them with the log. */
  handingOver(): void {
    const reign = this.#current();
    const { nowMs } = this.#parts.view();
    if (reign?.isCounting !== true || nowMs - reign.sinceMs >= SHORT_REIGN_MS) return;
    if (reign.loaded !== undefined) this.#load(reign, reign.loaded);
    const checkpoints = reign.clock.lookLast(nowMs, CHECKPOINT_LEASES_MAX);
    if (checkpoints.length > 0) void this.#checkpoint(reign, checkpoints);
    this.#end(reign);
  }

  /** Call this with all changes of the state, after they have been written. */
  written(changes: Iterable<StateChange>): void {
    const reign = this.#reign;
    if (reign === undefined) return;
    for (const change of changes) {
      const changed = changeOfLease(change);
      if (changed === undefined) continue;
      const { lease, record } = changed;
      if (record === undefined) reign.clock.remove(lease);
      else if (reign.isCounting) reign.clock.add(lease, record, this.#parts.view().nowMs);
    }
  }

  /**
   * Renews leases. `gather` gets a promise of the time to live of each in ms, 0 if there is no such lease,
   * and must handle all. With `bound`, the request itself has shown that this node leads, and no member has
   * committed more (R50).
   *
   * N82: the answer follows a round of heartbeats that began after this call, so a majority still
   * followed this leader then. Whoever leads later counts from a later moment.
   * @throws CaucusError if it is not certain that all of them are renewed; they can be renewed again
   */
  async renewEach<Answer>(
    leases: readonly bigint[],
    deadlineMs: number,
    gather: (renewals: readonly Promise<number>[]) => Promise<Answer>,
    bound?: LogIndex,
  ): Promise<Answer> {
    const { read, unapplied } = this.#parts;
    const reign = this.#current();
    if (reign === undefined) throw replyError({ kind: "not-leader" });
    // They must not end during the round.
    this.#keep(leases);
    let applied: Promise<void> | undefined;
    const renew = async (lease: bigint, index: LogIndex): Promise<number> => {
      // N85: a renewal waits only for entries that may concern its lease.
      if (unapplied.mayChange(index, (state) => subjectsOfLease(state, lease))) {
        applied ??= readConfirmed(read, deadlineMs, async () => {});
        // The next attempt must not come too late because this one has waited.
        await applied.finally(() => this.#keep([lease]));
      }
      return this.#renewed(reign, lease, index);
    };
    const renewAll = (index: LogIndex): Promise<Answer> =>
      gather(leases.map((lease) => renew(lease, index)));
    if (bound !== undefined) return renewAll(bound);
    const confirm = unapplied.read.bind(unapplied);
    return readConfirmed(confirm, deadlineMs, renewAll);
  }

  /**
   * Returns how long a lease still lives unless it is renewed, in ms; 0 if there is no such lease.
   * @throws CaucusError `no_leader` if this node does not lead
   */
  remainingMs(lease: bigint): number {
    const reign = this.#current();
    if (reign?.isCounting !== true) throw replyError({ kind: "not-leader" });
    const remainingMs = reign.clock.remainingMs(lease, this.#parts.view().nowMs);
    return remainingMs ?? readLease(this.#parts.state, lease)?.remainingMs ?? 0;
  }

  #keep(leases: readonly bigint[]): void {
    const { nowMs } = this.#parts.view();
    for (const lease of leases) this.#reign?.clock.renew(lease, nowMs);
  }

  /** Returns what this leader knows; undefined while this node does not lead. */
  #current(): Reign | undefined {
    const { state, view } = this.#parts;
    const { nowMs, role, term } = view();
    if (role !== "leader") this.#reign = undefined;
    else if (this.#reign?.term !== term) {
      this.#reign = newReign(term);
    }
    const reign = this.#reign;
    if (reign?.isCounting === false && readAppliedPosition(state).term === term) {
      reign.isCounting = true;
      reign.sinceMs = nowMs;
      reign.clock.lastGrant = readCounters(state).leases.lastGrant;
    }
    return reign;
  }

  #load(reign: Reign, after: bigint): void {
    const page = listLeases(this.#parts.state, after, LOADED_MAX);
    for (const entry of page) reign.clock.add(entry.lease, entry, reign.sinceMs);
    reign.loaded = page.length < LOADED_MAX ? undefined : page.at(-1)?.lease;
  }

  async #renewed(reign: Reign, lease: bigint, index: LogIndex): Promise<number> {
    for (;;) {
      if (this.#current() !== reign) throw replyError({ kind: "not-leader" });
      const { nowMs } = this.#parts.view();
      const record = readLease(this.#parts.state, lease);
      if (record === undefined || hasEndedWithKey(this.#parts.state, lease, record)) return 0;
      const mayBeShortened =
        !reign.isCounting &&
        this.#parts.unapplied.mayChange(index, () => [subjectOfLeaseTime(lease)]);
      // It may not have been loaded yet.
      reign.clock.add(lease, mayBeShortened ? { ...record, remainingMs: 0 } : record, nowMs);
      const renewal = reign.clock.renew(lease, nowMs);
      switch (renewal) {
        case "renewed":
          if (record.isDisposable !== true) return record.ttlMs;
          // K55: the log must know of the renewal, or the next write of its key would end the lease.
          await this.#restore(reign, { ...record, lease });
          break;
        case "shortened":
          await this.#restore(reign, { ...record, lease });
          break;
        case "ending": {
          const { ending } = reign;
          if (!ending?.leases.some((each) => each.lease === lease)) {
            throw new CaucusError("timeout", `lease ${lease} may have ended`);
          }
          await ending.settled;
          break;
        }
        case "unknown":
          return 0;
        default:
          return assertNever(renewal);
      }
    }
  }

  /** N83: returns the full time to a lease in the log. Leases renewed in one turn share an entry. */
  async #restore(reign: Reign, lease: GrantedLease & LeaseRecord): Promise<void> {
    const { grant, isDisposable, ttlMs } = lease;
    const isFull = reign.restoring?.leases.length === CHECKPOINT_LEASES_MAX;
    if (reign.restoring === undefined || isFull) reign.restoring = this.#newRestoring(reign);
    const { applied, committed, leases } = reign.restoring;
    leases.push({ lease: lease.lease, grant, remainingMs: ttlMs });
    // The commit is enough for the time, because a later leader applies the entry before it counts.
    await (isDisposable === true ? applied : Promise.race([applied, committed]));
    reign.clock.restored(lease);
  }

  #newRestoring(reign: Reign): Restoring {
    const leases: LeaseCheckpoint[] = [];
    const { promise: committed, resolve: onCommit } = Promise.withResolvers<void>();
    const applied = Promise.resolve().then(async () => {
      if (reign.restoring?.leases === leases) reign.restoring = undefined;
      const index = this.#parts.view().lastIndex + 1;
      const outcome = this.#propose({ kind: "checkpoint-leases", leases });
      if (this.#parts.view().lastIndex === index) reign.uncommitted.set(index, onCommit);
      const reply = replyOfProposal(await outcome);
      if (reply.kind !== "applied") throw replyError(reply);
    });
    return { leases, applied, committed };
  }

  async #checkpoint(reign: Reign, leases: readonly LeaseCheckpoint[]): Promise<void> {
    reign.isCheckpointing = true;
    // If this fails, a later checkpoint records the same and more.
    await this.#propose({ kind: "checkpoint-leases", leases });
    reign.isCheckpointing = false;
  }

  /** N84: ends the next group of leases that are due, unless one is under way. */
  #end(reign: Reign): void {
    if (reign.ending !== undefined || this.#holdsEnds(reign)) return;
    const backlog = reign.clock.backlog(this.#parts.view().nowMs);
    const mustWait = (lease: bigint): boolean => mustEndLater(this.#parts.state, lease);
    const leases = reign.clock.nextEnds(reign.pace.groupSize(backlog), mustWait);
    if (leases.length > 0) reign.ending = { leases, settled: this.#endGroup(reign, leases) };
  }

  /**
   * N86: an end could not take effect before a long entry is applied, so until then a renewal that
   * the entry has slowed down may still come. Only one entry is waited for, or ends could starve.
   */
  #holdsEnds(reign: Reign): boolean {
    const { isApplyingLongEntry, state } = this.#parts;
    const index = isApplyingLongEntry?.() ? readAppliedPosition(state).index : undefined;
    const holds = index !== undefined && index === (reign.heldAt ?? index);
    reign.heldAt = holds ? index : undefined;
    return holds;
  }

  async #endGroup(reign: Reign, leases: readonly GrantedLease[]): Promise<void> {
    const { clock, state } = this.#parts;
    const proposedMs = clock.monotonicMs();
    const outcomes = await Promise.all(
      readCounters(state).level >= STATE_LEVEL.batchedExpiry
        ? [this.#endTogether(reign, leases)]
        : leases.map((lease) => this.#endOne(reign, lease)),
    );
    reign.ending = undefined;
    // After a failure, the next look tries again.
    if (outcomes.some(hasFailed) || this.#current() !== reign) return;
    reign.pace.measured(clock.monotonicMs() - proposedMs);
    this.#end(reign);
  }

  async #endTogether(reign: Reign, leases: readonly GrantedLease[]): Promise<Outcome> {
    const outcome = await this.#propose({ kind: "expire-leases", leases });
    // K114: the command stops early if the leases have many keys.
    const result = outcome.kind === "applied" ? outcome.result : undefined;
    const left = leases.slice(result?.kind === "done" ? result.count : 0);
    // The first lease may be the one that waits for a deletion, so it must not lead the next group too.
    if (result !== undefined && result.kind !== "done") left.push(...left.splice(0, 1));
    for (const lease of left) reign.clock.notEnded(lease, outcome.kind === "unknown");
    return outcome;
  }

  async #endOne(reign: Reign, lease: GrantedLease): Promise<Outcome> {
    const command = { kind: "end-lease", lease: lease.lease, expiredGrant: lease.grant } as const;
    const outcome = await this.#propose(command);
    if (outcome.kind !== "applied") reign.clock.notEnded(lease, outcome.kind === "unknown");
    return outcome;
  }

  /**
   * Proposes to the own log only, and only once: what this leader has found out must not be proposed
   * in a later term.
   */
  #propose(command: Command): Promise<Outcome> {
    const { clock, propose, stamps } = this.#parts;
    const data = wrapCommand(encodeCommand(command), stamps(), AS_MEMBER);
    const deadlineMs = clock.monotonicMs() + PROPOSAL_TIMEOUT_MS;
    return new Promise((resolve) => propose(data, deadlineMs, resolve));
  }
}

function hasFailed(outcome: Outcome): boolean {
  return outcome.kind !== "applied" || outcome.result.kind === "deferred";
}

function newReign(term: Term): Reign {
  return {
    term,
    isCounting: false,
    sinceMs: 0,
    clock: new LeaseClock(0, term),
    loaded: 0n,
    ending: undefined,
    pace: new EndingPace(),
    restoring: undefined,
    uncommitted: new Map(),
    isCheckpointing: false,
  };
}
