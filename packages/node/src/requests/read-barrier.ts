/** Holds a read back until the local state is as new as its options ask. */

import { CaucusError, type Clock } from "@caucus/base";
import { currentRevision } from "@caucus/kv";
import type { LogIndex, ReadOutcome } from "@caucus/raft";
import { PAUSED } from "../api/disk-words.ts";
import { readError } from "../api/refusals.ts";
import { type RequestTrace, UNFINISHED } from "../api/request-context.ts";
import type { ReadOptions } from "../api/request-options.ts";
import type { RaftMember } from "../replica/raft-member.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/**
 * This error is returned immediately. If the client had to wait here for a leader, it might have no
 * time left to try another node.
 */
export const REMOVED = "this node was removed from the cluster; use another one";

const FILLING = "this node is new, and has not caught up with its cluster yet; try another node";

/** N170: how long a local read waits for a new member, which in a small cluster needs only a moment. */
const FIRST_CATCH_UP_WAIT_MS = 500;

export interface ReadBarrierParts extends Pick<NodeContext, "clock" | "state"> {
  /** Throws if the node can't serve requests now. */
  readonly require: () => {
    readonly raft: RaftMember;
    readonly disk: { readonly isPaused: boolean };
    readonly firstCatchUp: { readonly isDone: boolean };
    readonly joinLoop: { readonly isRemoved: boolean };
  };
}

export class ReadBarrier {
  readonly #parts: ReadBarrierParts;
  readonly #state: Freshness;
  /** The same for the state together with the entries that it has yet to apply. */
  readonly #log: Freshness;

  constructor(parts: ReadBarrierParts) {
    this.#parts = parts;
    this.#state = new Freshness(parts.clock);
    this.#log = new Freshness(parts.clock);
  }

  /** Calls `done` once the local state is as new as the options ask, or can't be. May also throw. */
  pass(
    options: ReadOptions,
    trace: RequestTrace,
    deadlineMs: number,
    done: (error?: CaucusError) => void,
  ): void {
    const { consistency = "linearizable", maxStaleMs, revision } = options;
    const { clock, state } = this.#parts;
    const { disk, firstCatchUp, raft, joinLoop } = this.#parts.require();
    const isFreshEnough = maxStaleMs === undefined || this.#state.isWithin(maxStaleMs);
    const isLocal = consistency === "local" && isFreshEnough;
    const hasRevision = revision === undefined || revision <= currentRevision(state);
    if (isLocal && hasRevision && firstCatchUp.isDone) done();
    else if (joinLoop.isRemoved) done(new CaucusError("unavailable", REMOVED));
    else if (disk.isPaused) done(new CaucusError("unavailable", PAUSED));
    else if (isLocal && !firstCatchUp.isDone) {
      const soonMs = Math.min(deadlineMs, clock.monotonicMs() + FIRST_CATCH_UP_WAIT_MS);
      this.#state.confirm(raft.driver, soonMs, trace, (error) =>
        done(error && new CaucusError("unavailable", FILLING, { retryAfterSeconds: 1 })),
      );
    } else if (options.dependsOn !== undefined && hasRevision && firstCatchUp.isDone) {
      this.#whenUnaffected(raft, options, trace, deadlineMs, done);
    } else if (!isLocal || revision === undefined) {
      this.#state.confirm(raft.driver, deadlineMs, trace, done);
    } else {
      // N93: only the leader can tell a revision that is on its way from one that was never made.
      this.#state.confirm(raft.driver, deadlineMs, trace, (error) =>
        done(error && this.#whyBehind(revision, error)),
      );
    }
  }

  /** N205: waits for unapplied entries only if they may change what the read depends on. */
  #whenUnaffected(
    { driver, unapplied }: RaftMember,
    { consistency, dependsOn = () => undefined, maxStaleMs }: ReadOptions,
    trace: RequestTrace,
    deadlineMs: number,
    done: (error?: CaucusError) => void,
  ): void {
    const log = this.#log;
    const isRecent = consistency === "local" && log.isWithin(maxStaleMs ?? 0);
    if (isRecent && !unapplied.mayChange(log.index, dependsOn)) done();
    else {
      log.confirm(unapplied, deadlineMs, trace, (error) => {
        if (error !== undefined || !unapplied.mayChange(log.index, dependsOn)) done(error);
        else this.#state.confirm(driver, deadlineMs, trace, done);
      });
    }
  }

  /** Undefined if the revision has come although the leader has not answered. */
  #whyBehind(revision: number, error: CaucusError): CaucusError | undefined {
    if (error.code !== "timeout" && error.code !== "no_leader") return error;
    let own: number;
    try {
      own = currentRevision(this.#parts.state);
    } catch (thrown) {
      return CaucusError.from(thrown);
    }
    if (revision <= own) return undefined;
    const message = `this node is behind: it has revision ${own}, not ${revision}, and could not catch up (${error.code}); try another node`;
    return new CaucusError("unavailable", message, { retryAfterSeconds: 1 });
  }
}

type Confirm = (deadlineMs: number, done: (outcome: ReadOutcome) => void) => void;

/**
 * A linearizable read on any member: waits until the local state holds every write acknowledged
 * before the call, then reads.
 */
export function readConfirmed<T>(
  confirm: Confirm,
  deadlineMs: number,
  read: (index: LogIndex) => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    confirm(deadlineMs, (outcome) => {
      if (outcome.kind === "ready") resolve(read(outcome.index));
      else reject(readError(outcome));
    });
  });
}

interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/**
 * N92: reads that may see a state of a limited age. A state is as old as the latest read that was
 * confirmed on it, counted from when that read began. Only this node's own clocks are involved, so
 * neither late messages nor a deposed leader nor a pause make the state look newer than it is.
 */
export class Freshness {
  /** The highest read index that was confirmed. */
  index: LogIndex = 0;
  readonly #clock: Clock;
  /** The local state holds every write that was acknowledged before this moment. */
  #confirmed: Moment | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the local state holds every write that was acknowledged this long ago. */
  isWithin(ageMs: number): boolean {
    const confirmed = this.#confirmed;
    if (confirmed === undefined) return false;
    const now = this.#now();
    // While a machine is suspended, its monotonic clock stands still.
    const isRecent = now.wallMs - confirmed.wallMs <= ageMs;
    return isRecent && now.monotonicMs - confirmed.monotonicMs <= ageMs;
  }

  /** Calls `done` without an error once the local state holds every write acknowledged before now. */
  confirm(
    raft: { readonly read: Confirm },
    deadlineMs: number,
    trace: RequestTrace,
    done: (error?: CaucusError) => void,
  ): void {
    const began = this.#now();
    trace.confirmMs = UNFINISHED;
    raft.read(deadlineMs, (outcome) => {
      if (outcome.kind !== "ready") return done(readError(outcome));
      this.index = Math.max(this.index, outcome.index);
      const last = this.#confirmed?.monotonicMs ?? Number.NEGATIVE_INFINITY;
      if (began.monotonicMs > last) this.#confirmed = began;
      trace.confirmMs = Math.floor(this.#clock.monotonicMs() - began.monotonicMs);
      done();
    });
  }

  #now(): Moment {
    return { monotonicMs: this.#clock.monotonicMs(), wallMs: this.#clock.wallMs() };
  }
}
