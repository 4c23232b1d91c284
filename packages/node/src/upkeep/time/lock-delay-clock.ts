import { lockDelaysEndMs, readConsulHead, readCounters, type StateReader } from "@caucus/kv";

/** The most time of a lock delay that a change of leader loses, besides that of the election. */
const RECORD_EVERY_MS = 1_000;

/** K129: a new leader goes on from the time of the last entry, so a lock delay needs entries to pass. */
export class LockDelayClock {
  #known = { index: 0, endMs: 0 };

  /** Whether the leader should write something. `nowMs` gives its replicated time. */
  needsEntry(state: StateReader, nowMs: number): boolean {
    const { elapsedMs } = readCounters(state);
    if (nowMs - elapsedMs < RECORD_EVERY_MS) return false;
    // Delays begin only when a session ends, which raises the index.
    const { index } = readConsulHead(state);
    if (index !== this.#known.index)
      this.#known = { index, endMs: lockDelaysEndMs(state, elapsedMs) };
    return elapsedMs < this.#known.endMs;
  }
}
