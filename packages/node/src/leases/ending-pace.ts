/**
 * N84: decides how many leases end in one round of the log. Writes wait for the group before them, so
 * groups should be small; but all leases should end within a second of their time. No fixed size does
 * both on fast and on slow machines, so the size follows what a round takes (docs/design/state.md).
 */
import type { Backlog } from "./lease-clock.ts";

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
