import type { Logger } from "@caucus/base";

/** Smaller steps are ordinary corrections. */
const JUMP_MS_MIN = 60_000;
/** For this long, a jump ahead may still turn out to be the fault of a time server. */
const DOUBT_MS = 3_600_000;

/**
 * N320: notices when the date jumps, by comparing it with the monotonic clock. A wrong date may make a
 * credential fail for a while, but must not cause what can't be undone.
 */
export class DateJumps {
  readonly #logger: Logger;
  /** The date minus the monotonic time. */
  #offsetMs: number | undefined;
  /** Nothing is known about the time before the first look, so that counts as a jump too. */
  #jumpedAtMs = 0;
  #doubtedMs = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Returns for how long the date has not jumped ahead, and the date without the jumps of the last hour. */
  look(dateMs: number, nowMs: number): { readonly steadyMs: number; readonly trustedMs: number } {
    const jumpMs = dateMs - nowMs - (this.#offsetMs ?? dateMs - nowMs);
    if (this.#offsetMs === undefined || jumpMs >= JUMP_MS_MIN) this.#jumpedAtMs = nowMs;
    this.#offsetMs = dateMs - nowMs;
    if (Math.abs(jumpMs) >= JUMP_MS_MIN) {
      this.#doubtedMs = Math.max(0, this.#doubtedMs + jumpMs);
      const step = `${Math.round(Math.abs(jumpMs) / 1_000)} s ${jumpMs > 0 ? "ahead" : "back"}`;
      this.#logger.warn(
        `the cluster's date has jumped ${step}; unless that is a correction, check the machines' time synchronization`,
        { dateMs },
      );
    }
    const steadyMs = nowMs - this.#jumpedAtMs;
    if (steadyMs >= DOUBT_MS) this.#doubtedMs = 0;
    return { steadyMs, trustedMs: dateMs - this.#doubtedMs };
  }
}
