/**
 * Decides on the leader when leases end. Each reign has a clock of its own, which begins with the
 * times that the state holds. Pure: `nowMs` is Raft's clock, on which no pause of this process
 * counts for much more than a heartbeat interval (R33), because a paused leader can't know who has renewed
 * a lease in the meantime. Nor does a stall of reads count (`LeaseTime`).
 *
 * N80: a lease that was renewed within its time does not end, whoever leads.
 * N81: one that nobody renews ends, however often the leader changes.
 */
import type { GrantedLease, LeaseCheckpoint, LeaseRecord } from "@caucus/kv";

/**
 * An inherited lease gets its first checkpoint at this age of the reign. The next ones follow at
 * ages that grow by a factor, so that whenever a reign of half a second or more ends, most of it has been
 * recorded, and a lease costs few checkpoints.
 */
const FIRST_CHECKPOINT_MS = 150;
const CHECKPOINT_GROWTH = 1.6;

/**
 * A short reign can't record all of many leases, so each begins elsewhere. Steps of the golden ratio
 * spread evenly, however many terms lie between two reigns.
 */
const REIGN_STEP: number = (Math.sqrt(5) - 1) / 2;

/**
 * A lease ends this long after it was first found due. What has arrived by then is read first, for
 * example after a pause. One that was inherited and never renewed has had the election on top of its
 * time, so it gets a last call only if the leader may be behind with reading.
 */
export const LAST_CALL_MS = 200;

/** Asking whether so many leases must wait takes about 10 ms. */
const PASSED_OVER_MAX = 500;

interface TimedLease {
  readonly grant: number;
  readonly ttlMs: number;
  deadlineMs: number;
  dueSinceMs: number | undefined;
  /** Undefined for a lease that was granted or renewed in this reign. It needs no checkpoints. */
  inherited: { readonly sinceMs: number; checkpointMs: number } | undefined;
  /** Whether the log may hold less than the full time. */
  isShortened: boolean;
  /** Whether the log may hold the end of the lease. */
  isEnding: boolean;
  /** Whether the outcome of a proposed end has remained unknown. No later refusal changes that. */
  isInDoubt: boolean;
}

/**
 * What a renewal has achieved. `shortened`: before the client gets an answer, the log must return the
 * full time to the lease. `ending`: too late, unless the end turns out not to be in the log.
 */
export type Renewal = "renewed" | "shortened" | "ending" | "unknown";

/** The leases that wait for their end to be proposed. */
export interface Backlog {
  readonly due: number;
  /** How long ago the time of the first one was over; 0 if there is none. */
  readonly lateMs: number;
}

export class LeaseClock {
  readonly #leases: Map<bigint, TimedLease> = new Map();
  /** Leases whose last call is over. */
  readonly #due: Set<bigint> = new Set();
  /** The number of the last lease that was granted before this reign. */
  lastGrant: number;
  /** Where the next checkpoints begin, as a share of the leases that need one. */
  #turn: number;
  /** No lease is due and none needs a checkpoint before this time. Renewals only postpone that. */
  #quietUntilMs: number = Number.POSITIVE_INFINITY;

  constructor(lastGrant: number, term: number) {
    this.lastGrant = lastGrant;
    this.#turn = (term * REIGN_STEP) % 1;
  }

  /** Before this time, there is nothing to look for and nothing to end. */
  get quietUntilMs(): number {
    return this.#due.size > 0 ? Number.NEGATIVE_INFINITY : this.#quietUntilMs;
  }

  /** Begins to measure a lease of the state. Does nothing if it is measured already. */
  add(lease: bigint, record: LeaseRecord, nowMs: number): void {
    const { grant, remainingMs, ttlMs } = record;
    if (this.#leases.get(lease)?.grant === grant) return;
    const isInherited = grant <= this.lastGrant;
    const checkpointMs = nowMs + FIRST_CHECKPOINT_MS;
    const firstMs = Math.min(nowMs + remainingMs, isInherited ? checkpointMs : Infinity);
    this.#quietUntilMs = Math.min(this.#quietUntilMs, firstMs);
    this.#due.delete(lease);
    this.#leases.set(lease, {
      grant,
      ttlMs,
      deadlineMs: nowMs + remainingMs,
      dueSinceMs: undefined,
      inherited: isInherited ? { sinceMs: nowMs, checkpointMs } : undefined,
      isShortened: remainingMs < ttlMs,
      isEnding: false,
      isInDoubt: false,
    });
  }

  /** Call when the lease has ended. */
  remove(lease: bigint): void {
    this.#leases.delete(lease);
    this.#due.delete(lease);
  }

  renew(lease: bigint, nowMs: number): Renewal {
    const timed = this.#leases.get(lease);
    if (timed === undefined) return "unknown";
    if (timed.isEnding) return "ending";
    timed.deadlineMs = nowMs + timed.ttlMs;
    timed.dueSinceMs = undefined;
    timed.inherited = undefined;
    this.#due.delete(lease);
    return timed.isShortened ? "shortened" : "renewed";
  }

  /** Call when the log has returned the full time to the lease. */
  restored({ grant, lease }: GrantedLease): void {
    const timed = this.#leases.get(lease);
    if (timed?.grant === grant) timed.isShortened = false;
  }

  /** Returns undefined for an unknown lease. */
  remainingMs(lease: bigint, nowMs: number): number | undefined {
    const timed = this.#leases.get(lease);
    return timed === undefined ? undefined : Math.max(0, Math.ceil(timed.deadlineMs - nowMs));
  }

  /**
   * Finds the leases that are due, and returns those that need a checkpoint now, at most `limit`.
   * `isCalm`: no tick was late for as long as a last call takes.
   */
  look(nowMs: number, limit: number, isCalm = false): readonly LeaseCheckpoint[] {
    const waiting: bigint[] = [];
    if (nowMs < this.#quietUntilMs) return [];
    let quietUntilMs = Number.POSITIVE_INFINITY;
    for (const [lease, timed] of this.#leases) {
      const checkpointMs = timed.inherited?.checkpointMs ?? Number.POSITIVE_INFINITY;
      quietUntilMs = Math.min(quietUntilMs, timed.deadlineMs, checkpointMs);
      if (timed.deadlineMs <= nowMs) {
        timed.dueSinceMs ??= nowMs;
        const lastCallMs = isCalm && timed.inherited !== undefined ? 0 : LAST_CALL_MS;
        if (nowMs - timed.dueSinceMs >= lastCallMs && !timed.isEnding) this.#due.add(lease);
        continue;
      }
      const { inherited } = timed;
      if (inherited === undefined || inherited.checkpointMs > nowMs) continue;
      if (limit > 0) waiting.push(lease);
    }
    this.#quietUntilMs = quietUntilMs;
    return this.#checkpointsOf(this.#inTurn(waiting, limit), nowMs);
  }

  /**
   * Like {@link look}, for a reign that ends too soon for its checkpoints and last calls. A lease whose time was over
   * when the reign began has had a hand-over as its last call.
   */
  lookLast(nowMs: number, limit: number): readonly LeaseCheckpoint[] {
    const waiting: bigint[] = [];
    for (const [lease, { deadlineMs, inherited, isEnding }] of this.#leases) {
      if (inherited === undefined || isEnding) continue;
      if (deadlineMs <= inherited.sinceMs) this.#due.add(lease);
      else waiting.push(lease);
    }
    return this.#checkpointsOf(this.#inTurn(waiting, limit), nowMs);
  }

  #checkpointsOf(leases: readonly bigint[], nowMs: number): readonly LeaseCheckpoint[] {
    const checkpoints: LeaseCheckpoint[] = [];
    for (const lease of leases) {
      const timed = this.#leases.get(lease);
      const inherited = timed?.inherited;
      if (timed === undefined || inherited === undefined) continue;
      inherited.checkpointMs = inherited.sinceMs + (nowMs - inherited.sinceMs) * CHECKPOINT_GROWTH;
      timed.isShortened = true;
      const remainingMs = Math.max(0, Math.ceil(timed.deadlineMs - nowMs));
      checkpoints.push({ lease, grant: timed.grant, remainingMs });
    }
    return checkpoints;
  }

  /** The next `limit` of these leases, going round in a circle. */
  #inTurn(waiting: readonly bigint[], limit: number): readonly bigint[] {
    if (waiting.length <= limit) return waiting;
    const first = Math.floor(this.#turn * waiting.length);
    this.#turn = (this.#turn + limit / waiting.length) % 1;
    const rest = waiting.slice(first, first + limit);
    return [...rest, ...waiting.slice(0, limit - rest.length)];
  }

  backlog(nowMs: number): Backlog {
    const [first] = this.#due;
    const timed = first === undefined ? undefined : this.#leases.get(first);
    return { due: this.#due.size, lateMs: nowMs - (timed?.deadlineMs ?? nowMs) };
  }

  /**
   * Returns the next leases to end, at most `limit`. From now on, the log may hold their ends. N354: those that
   * `mustWait` go to the end of the line.
   */
  nextEnds(limit: number, mustWait?: (lease: bigint) => boolean): readonly GrantedLease[] {
    const ending: GrantedLease[] = [];
    const waiting: bigint[] = [];
    for (const lease of this.#due) {
      if (ending.length === limit || waiting.length === PASSED_OVER_MAX) break;
      this.#due.delete(lease);
      const timed = this.#leases.get(lease);
      if (timed === undefined) continue;
      if (mustWait?.(lease) === true) waiting.push(lease);
      else {
        timed.isEnding = true;
        ending.push({ lease, grant: timed.grant });
      }
    }
    for (const lease of waiting) this.#due.add(lease);
    return ending;
  }

  /** Call when the proposed end of a lease was not applied. `isInLog`: it may still be applied. */
  notEnded({ grant, lease }: GrantedLease, isInLog: boolean): void {
    const timed = this.#leases.get(lease);
    if (timed?.grant !== grant) return;
    timed.isInDoubt ||= isInLog;
    timed.isEnding = timed.isInDoubt;
    // Proposing it again does no harm: whichever entry comes first ends the lease.
    this.#due.add(lease);
  }
}

// N84: decides how many leases end in one round of the log. Writes wait for the group before them, so
// groups should be small; but all leases should end within a second of their time. No fixed size does
// both on fast and on slow machines, so the size follows what a round takes (docs/design/state.md).

/** The last group should be proposed this long after its leases were due. The rest is a margin. */
const AIM_MS = 800;
const GROUP_MIN = 32;
/** If even this is too slow, leases end late: writes come first. */
const GROUP_MAX = 160;
/** Weight of the latest round in the estimate. Low, because the first rounds are the slowest. */
const LATEST_WEIGHT = 0.15;

export class EndingPace {
  #roundMs = 0;

  /** Call with the time from the proposal of each group until it was applied. */
  measured(roundMs: number): void {
    this.#roundMs += LATEST_WEIGHT * (roundMs - this.#roundMs);
  }

  /** The smallest group with which the backlog ends in time, if the next rounds are like the last. */
  groupSize({ due, lateMs }: Backlog): number {
    if (lateMs >= AIM_MS) return GROUP_MAX;
    const size = Math.ceil((due * this.#roundMs) / (AIM_MS - lateMs));
    return Math.min(GROUP_MAX, Math.max(GROUP_MIN, size));
  }
}
