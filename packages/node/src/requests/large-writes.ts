import type { LeaderRouting, Route } from "../replica/leader-routing.ts";
import type { Deadline, Deadlines } from "../runtime/deadlines.ts";

const MIB = 1024 * 1024;

/**
 * Where each class of sizes begins, largest first. Classes do not wait for each other. Smaller writes
 * never wait here: even thousands of them are made within their time.
 */
export const SIZE_CLASSES: readonly number[] = [64 * 1024, 4 * 1024];

/**
 * Limit on the bytes of large writes that are proposed but not yet answered. It is high enough to
 * keep the disks and the network busy.
 */
const PROPOSED_BYTES_MAX = 4 * MIB;

export const WAITING_BYTES_MAX: number = 64 * MIB;

interface Waiting {
  readonly bytes: number;
  readonly deadline: Deadline;
  readonly propose: (isOverdue: boolean) => void;
}

/**
 * N67: lets only a few large writes into the log at a time, or on their way to the leader. The
 * others wait in a queue, in order. The log is written and applied in sequence. So if all large
 * writes entered it at once, every small write would have to wait for the megabytes ahead of it.
 */
export class LargeWrites {
  readonly #deadlines: Deadlines;
  readonly #routing: LeaderRouting;
  readonly #waiting = new Set<Waiting>();
  #waitingBytes = 0;
  #proposedBytes = 0;
  #isProposing: boolean = false;
  #isWatching: boolean = false;

  constructor(deadlines: Deadlines, routing: LeaderRouting) {
    this.#deadlines = deadlines;
    this.#routing = routing;
  }

  /**
   * Calls `propose` exactly once: immediately if there is room, otherwise when its turn comes, when
   * another node becomes the leader or, with `isOverdue`, when `deadlineMs` (monotonic) passes,
   * whichever is first. Call `ended` afterwards. Returns false, and never calls `propose`, if too
   * many bytes are already waiting.
   */
  add(bytes: number, deadlineMs: number, propose: Waiting["propose"]): boolean {
    if (this.#waiting.size === 0 && this.#hasRoomFor(bytes)) {
      this.#proposedBytes += bytes;
      propose(false);
      return true;
    }
    if (this.#waitingBytes + bytes > WAITING_BYTES_MAX) return false;
    const deadline = this.#deadlines.add(deadlineMs, () => this.#propose(waiting, true));
    const waiting: Waiting = { bytes, deadline, propose };
    this.#waiting.add(waiting);
    this.#waitingBytes += bytes;
    this.#watch();
    return true;
  }

  /** Call when a proposed write has been answered. */
  ended(bytes: number): void {
    this.#proposedBytes -= bytes;
    // If a write is refused immediately, this method is called again from within the loop below.
    if (this.#isProposing) return;
    this.#isProposing = true;
    for (const waiting of this.#waiting) {
      if (!this.#hasRoomFor(waiting.bytes)) break;
      this.#propose(waiting);
    }
    this.#isProposing = false;
  }

  /** A single write always has room, however large it is. */
  #hasRoomFor(bytes: number): boolean {
    return this.#proposedBytes === 0 || this.#proposedBytes + bytes <= PROPOSED_BYTES_MAX;
  }

  #propose(waiting: Waiting, isOverdue = false): void {
    if (!this.#waiting.delete(waiting)) return;
    this.#deadlines.drop(waiting.deadline);
    this.#waitingBytes -= waiting.bytes;
    this.#proposedBytes += waiting.bytes;
    waiting.propose(isOverdue);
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
      for (const waiting of this.#waiting) this.#propose(waiting);
    });
  }
}

function leaderOf(route: Route): string {
  return route.kind === "other" ? route.leader.key : route.kind;
}
