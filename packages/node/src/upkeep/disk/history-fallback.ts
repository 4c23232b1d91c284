import { canRetentionFallBack, readCounters, readSpaceUse } from "@caucus/kv";
import type { MemberContext } from "../member-job.ts";
import { type ClusterDisks, freeBytesOfQuorum } from "./disk-rules.ts";

/**
 * The fallback ends once the history has fitted for so long, in ms. Engines take and give back space
 * in leaps, so a history near the limit would otherwise change the policy at every look.
 */
const FITS_FOR_MS = 300_000;

const BEGUN =
  'the default retention falls back to an hour, because the history is larger than the free disk space of a majority; enlarge the disks, or choose limits with "caucus kv retention"';
const ENDED = "the history fits the disks again, so the default retention no longer limits its age";

/**
 * N340: decides on the leader whether the default retention gives up history to keep the disks from
 * filling. Nothing of it is replicated: the compactions name their revisions, and a new leader
 * decides anew from the members' reports.
 */
export class HistoryFallback {
  readonly #parts: Pick<MemberContext, "logger" | "state">;
  /** When the history was last too large. Undefined unless the fallback is in force. */
  #tooLargeMs: number | undefined;

  constructor(parts: Pick<MemberContext, "logger" | "state">) {
    this.#parts = parts;
  }

  get isInForce(): boolean {
    return this.#tooLargeMs !== undefined;
  }

  /** Call this regularly while this node leads. */
  look(disks: ClusterDisks, nowMs: number): void {
    const { logger, state } = this.#parts;
    // N180: where space is plentiful, a member at rest reads nothing for this.
    if (!this.isInForce && freeBytesOfQuorum(disks, 0) === Infinity) return;
    if (!canRetentionFallBack(state)) {
      this.forget();
      return;
    }
    const historyBytes = readCounters(state).history.bytes;
    const freeBytes = freeBytesOfQuorum(disks, readSpaceUse(state).spentBytes);
    if (historyBytes > freeBytes) {
      if (!this.isInForce) logger.warn(BEGUN, { historyBytes, freeBytes });
      this.#tooLargeMs = nowMs;
    } else if (nowMs - (this.#tooLargeMs ?? nowMs) >= FITS_FOR_MS) {
      logger.info(ENDED, { historyBytes });
      this.forget();
    }
  }

  forget(): void {
    this.#tooLargeMs = undefined;
  }
}
