import type { Clock } from "@caucus/base";

/** If the last tick was longer ago than this, in ms, the process has read nothing since then. */
const STALL_MS_MIN = 100;

/**
 * After a stall, requests count as old for as long as the stall lasted, but at most this long, in
 * ms.
 */
const BACKLOG_MS_MAX = 1_000;

/**
 * N51: detects that this process stood still because it was stopped by a signal, starved of CPU or
 * busy with one task. A request read soon afterwards may have been waiting in a socket since the
 * stall began, and its client may have given up long ago. It is therefore treated as if it had
 * arrived when the stall began. A request that is in fact newer loses a little of its timeout,
 * which does no harm.
 */
export class StallMonitor {
  readonly #clock: Clock;
  #tickedMs: number;
  /** When the last stall began. */
  #beganMs = 0;
  #backlogUntilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#tickedMs = clock.monotonicMs();
  }

  /** Call at each tick of the node. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    const stalledMs = nowMs - this.#tickedMs;
    if (stalledMs > STALL_MS_MIN) {
      this.#beganMs = this.#tickedMs;
      this.#backlogUntilMs = nowMs + Math.min(stalledMs, BACKLOG_MS_MAX);
    }
    this.#tickedMs = nowMs;
  }

  /**
   * The earliest monotonic time at which a request that is read now can have arrived. Usually this
   * is the current time.
   */
  arrivedMs(): number {
    const nowMs = this.#clock.monotonicMs();
    // Sockets may be read before the first tick after a stall.
    if (nowMs - this.#tickedMs > STALL_MS_MIN) return this.#tickedMs;
    return nowMs < this.#backlogUntilMs ? this.#beganMs : nowMs;
  }
}
