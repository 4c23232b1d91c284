/**
 * N67: lets only a few large writes into the log at a time, or on their way to the leader. The
 * others wait in a queue, in order. The log is written and applied in sequence. So if all large
 * writes entered it at once, every small write would have to wait for the megabytes ahead of it.
 */

import { type Clock, MEMORY, Semaphore } from "@caucus/base";
import type { RequestContext } from "../api/request-context.ts";
import type { LeaderRouting, Route } from "../replica/leader-routing.ts";
import type { Deadlines } from "../runtime/deadlines.ts";

const MIB = 1024 * 1024;

/**
 * Where each class of sizes begins, largest first. Classes do not wait for each other. Smaller writes
 * never wait here: even thousands of them are made within their time.
 */
export const LARGE_BYTES_MIN: number = 4 * 1024;
const SIZE_CLASSES: readonly number[] = [64 * 1024, LARGE_BYTES_MIN];

/**
 * Limit on the bytes of large writes that are proposed but not yet answered. It is high enough to
 * keep the disks and the network busy.
 */
const PROPOSED_BYTES_MAX = 4 * MIB;

/**
 * The share of its remaining time that a write may spend in a queue. If it could spend all of it,
 * an overloaded node would work only on writes that are about to time out.
 */
const QUEUED_SHARE_MAX = 0.5;

/**
 * `outgoing`: on the way to another leader. `log`: of all nodes, into the leader's log. `own`: of a
 * leader's own clients. They queue there before `log`, so that those of others get an equal share.
 */
export type Lane = "outgoing" | "own" | "log";

export interface QueuedWrite {
  readonly data: Uint8Array;
  /** Monotonic. */
  readonly deadlineMs: number;
  /** Undefined for a write that another member has forwarded, or of the node itself. */
  readonly context?: Pick<RequestContext, "isOpen"> | undefined;
}

/** Why a write is not admitted: too much waits, it has waited too long, or nobody waits for it. */
export type QueueRefusal = "full" | "overdue" | "unwanted";

/** N181: writes that take long to apply go one by one. So many can wait. */
const LONG_WRITES_MAX = 4_096;

export class LargeWrites {
  readonly #longWriteBytes: number = MEMORY.writeQueue / LONG_WRITES_MAX;
  readonly #long: WriteQueue;
  readonly #clock: Clock;
  readonly #routing: LeaderRouting;
  readonly #classes: readonly (Readonly<Record<Lane, WriteQueue>> & {
    readonly bytesMin: number;
  })[];

  constructor(clock: Clock, deadlines: Deadlines, routing: LeaderRouting) {
    this.#clock = clock;
    this.#routing = routing;
    const queue = (): WriteQueue => new WriteQueue(deadlines, routing);
    this.#long = new WriteQueue(deadlines, routing, this.#longWriteBytes);
    this.#classes = SIZE_CLASSES.map((bytesMin) => ({
      bytesMin,
      outgoing: queue(),
      own: queue(),
      log: queue(),
    }));
  }

  /**
   * Calls either `run` or `refuse`, once. `run` must call `release` when the write has been answered. A
   * smaller write than {@link LARGE_BYTES_MIN} belongs here only if it takes long.
   */
  admit(
    lane: Lane,
    write: QueuedWrite,
    run: (release: () => void) => void,
    refuse: (why: QueueRefusal) => void,
  ): void {
    const queues = this.#classes.find(({ bytesMin }) => write.data.length >= bytesMin);
    const pass = (queue: WriteQueue, releaseEarlier: () => void, next: typeof run): void => {
      const { context, data, deadlineMs } = write;
      const bytes = queues === undefined ? this.#longWriteBytes : data.length;
      const nowMs = this.#clock.monotonicMs();
      const overdueMs = nowMs + (deadlineMs - nowMs) * QUEUED_SHARE_MAX;
      const isTaken = queue.add(bytes, overdueMs, (isOverdue, ended) => {
        const release = (): void => {
          ended();
          releaseEarlier();
        };
        if (!isOverdue && context?.isOpen !== false) return next(release);
        release();
        refuse(isOverdue ? "overdue" : "unwanted");
      });
      if (isTaken) return;
      releaseEarlier();
      refuse("full");
    };
    pass(queues?.[lane] ?? this.#long, NOTHING_HELD, (release) => {
      if (queues && lane === "own" && this.#routing.route.kind === "self")
        pass(queues.log, release, run);
      else run(release);
    });
  }
}

const NOTHING_HELD = (): void => undefined;

/** Call `ended` when the write has been answered. */
type Propose = (isOverdue: boolean, ended: () => void) => void;

/** One lane of one class of sizes. */
export class WriteQueue {
  readonly #deadlines: Deadlines;
  readonly #routing: LeaderRouting;
  readonly #proposed: Semaphore<Propose>;
  /** The function that ends each wait. */
  readonly #waiting = new Set<(isOverdue?: boolean) => void>();
  #waitingBytes = 0;
  #isWatching: boolean = false;

  constructor(deadlines: Deadlines, routing: LeaderRouting, bytesMax: number = PROPOSED_BYTES_MAX) {
    this.#proposed = new Semaphore(bytesMax);
    this.#deadlines = deadlines;
    this.#routing = routing;
  }

  /**
   * Calls `propose` exactly once: immediately if it fits, otherwise when its turn comes, when another
   * node becomes the leader or, with `isOverdue`, when `deadlineMs` (monotonic) passes, whichever is
   * first. Returns false, and never calls `propose`, if too many bytes are already waiting.
   */
  add(bytes: number, deadlineMs: number, propose: Propose): boolean {
    const ended = (): void => this.#proposed.release(propose);
    const endWait = (isOverdue = false): void => {
      if (!this.#waiting.delete(endWait)) return;
      this.#deadlines.drop(deadline);
      this.#waitingBytes -= bytes;
      propose(isOverdue, ended);
    };
    if (this.#proposed.acquire(propose, endWait, bytes)) {
      propose(false, ended);
      return true;
    }
    if (this.#waitingBytes + bytes > MEMORY.writeQueue) {
      ended();
      return false;
    }
    const deadline = this.#deadlines.add(deadlineMs, () => endWait(true));
    this.#waiting.add(endWait);
    this.#waitingBytes += bytes;
    this.#watch();
    return true;
  }

  /** As soon as another node leads, proposes all waiting writes: the new leader may have room. */
  #watch(): void {
    if (this.#isWatching) return;
    const leader = leaderOf(this.#routing.route);
    this.#isWatching = this.#routing.wait(() => {
      this.#isWatching = false;
      if (leaderOf(this.#routing.route) === leader) {
        if (this.#waiting.size > 0) this.#watch();
        return;
      }
      for (const endWait of this.#waiting) endWait();
    });
  }
}

function leaderOf(route: Route): string {
  return route.kind === "other" ? route.leader.key : route.kind;
}
