import type { Clock } from "@caucus/base";
import type { Alarm } from "./alarm.ts";

/** If the last tick was longer ago than this, in ms, the process has read nothing since then. */
const STALL_MS_MIN = 100;

/** A longer sleep between two ticks is a stall only once the tick is overdue by this much, in ms. */
const OVERDUE_MS_MIN = 40;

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
  readonly #alarm: Pick<Alarm, "dueMs">;
  #tickedMs: number;
  /** When the last stall began. */
  #beganMs = 0;
  #backlogUntilMs = 0;

  constructor(clock: Clock, alarm: Pick<Alarm, "dueMs"> = { dueMs: 0 }) {
    this.#alarm = alarm;
    this.#clock = clock;
    this.#tickedMs = clock.monotonicMs();
  }

  /** Call at each tick of the node, with the time at which it was due. */
  tick(dueMs = 0): void {
    const nowMs = this.#clock.monotonicMs();
    const stalledMs = nowMs - this.#tickedMs;
    if (this.#isStalled(nowMs, dueMs)) {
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
    if (this.#isStalled(nowMs, this.#alarm.dueMs)) return this.#tickedMs;
    return nowMs < this.#backlogUntilMs ? this.#beganMs : nowMs;
  }

  #isStalled(nowMs: number, dueMs: number): boolean {
    return nowMs - this.#tickedMs > STALL_MS_MIN && nowMs - dueMs > OVERDUE_MS_MIN;
  }
}
