import type { Clock } from "@caucus/base";
import { type LeaderStamps, type PointReader, readCounters, STATE_LEVEL } from "@caucus/kv";
import type { LogIndex, Term } from "@caucus/raft";

/** An entry is stamped with a reading of the voters' clocks that is at most this old, in ms. */
const LOOK_EVERY_MS = 100;

export interface Leading {
  readonly term: Term;
  /** The index of the configuration in force. The clocks of its voters determine the date. */
  readonly configurationIndex: LogIndex;
}

export interface LeaderTimeParts {
  readonly clock: Clock;
  readonly state: PointReader;
  /** Undefined while this node does not lead. */
  readonly leading: () => Leading | undefined;
  /** The time that the voters' clocks agree on, in ms since the epoch; 0 if they do not agree. */
  readonly dateMs: () => number;
}

/**
 * Provides the timestamps for entries that this node appends while it leads.
 *
 * N62: a new leader continues the replicated time from the value in its state, using its
 * own monotonic clock. Replicated time therefore never runs ahead of real time, whatever
 * the wall clocks are set to. It stands still while there is no leader, and loses the time
 * between one leader's last entry and the election of the next leader. Sessions thus
 * expire late rather than early.
 */
export class LeaderTime {
  readonly #parts: LeaderTimeParts;
  #leading: Leading | undefined;
  #level = 1;
  #elapsedMs = 0;
  #sinceMs = 0;
  #lookedMs = 0;
  #dateOffsetMs: number | undefined;

  constructor(parts: LeaderTimeParts) {
    this.#parts = parts;
  }

  /** Call this soon after entries were applied. Reading the state for every entry would cost too much. */
  look(): void {
    const { clock, dateMs, leading, state } = this.#parts;
    const now = leading();
    const isNew = now?.term !== this.#leading?.term;
    this.#leading = now;
    if (now === undefined) return;
    const nowMs = clock.monotonicMs();
    const { elapsedMs, level } = readCounters(state);
    this.#level = level;
    this.#lookedMs = nowMs;
    // Entries of earlier leaders that are applied only now may have advanced the replicated time.
    if (isNew || elapsedMs > this.#elapsedAt(nowMs)) {
      this.#elapsedMs = elapsedMs;
      this.#sinceMs = nowMs;
    }
    const date = dateMs();
    this.#dateOffsetMs = date === 0 ? undefined : date - nowMs;
  }

  /** The timestamps for an entry that is being appended now. */
  stamps(): LeaderStamps {
    const { clock, leading } = this.#parts;
    const now = leading();
    const isSame =
      now?.term === this.#leading?.term &&
      now?.configurationIndex === this.#leading?.configurationIndex;
    let nowMs = clock.monotonicMs();
    if (!isSame || nowMs - this.#lookedMs > LOOK_EVERY_MS) {
      this.look();
      nowMs = clock.monotonicMs();
    }
    const offsetMs = this.#dateOffsetMs;
    return {
      leaderTimeMs: this.#level < STATE_LEVEL.replicatedTime ? clock.wallMs() : 0,
      elapsedMs: Math.floor(this.#elapsedAt(nowMs)),
      dateMs: offsetMs === undefined ? 0 : Math.max(0, Math.floor(nowMs + offsetMs)),
    };
  }

  #elapsedAt(nowMs: number): number {
    return this.#elapsedMs + nowMs - this.#sinceMs;
  }
}
