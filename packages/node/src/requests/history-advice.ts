import { CaucusError, type Clock } from "@caucus/base";
import { type PointReader, readCounters } from "@caucus/kv";
import type { StorageMeter } from "@caucus/storage";
import { withHistoryAdvice } from "../api/disk-words.ts";
import type { Deadlines } from "../runtime/deadlines.ts";
import { byDeadline } from "./request-deadline.ts";

/** A flood of refused writes shares one measurement of the database's files for so long, in ms. */
const MEASUREMENT_LIFE_MS = 1_000;
/** A disk that hangs delays a refusal by at most this, in ms. */
const MEASURING_MS_MAX = 250;

export interface HistoryAdviceParts {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly state: PointReader;
  /** Undefined if this node stores nothing on a disk. */
  readonly meter: Pick<StorageMeter, "diskBytes" | "reusableBytes"> | undefined;
}

/**
 * N342: returns the function that adds to a `disk_full` error whether the history is to blame. Every
 * member has the same history, so the one that answers the client needs nothing from the leader.
 */
export function historyAdviserOf({
  clock,
  deadlines,
  meter,
  state,
}: HistoryAdviceParts): (error: CaucusError) => Promise<CaucusError> {
  let databaseBytes = Infinity;
  let measuring: Promise<void> = Promise.resolve();
  let validUntilMs = -Infinity;
  return async (error) => {
    if (meter === undefined) return error;
    const nowMs = clock.monotonicMs();
    if (nowMs >= validUntilMs) {
      validUntilMs = Infinity;
      measuring = meter
        .diskBytes()
        .then((bytes) => {
          databaseBytes = bytes - meter.reusableBytes();
        })
        .finally(() => {
          validUntilMs = clock.monotonicMs() + MEASUREMENT_LIFE_MS;
        });
    }
    try {
      await byDeadline(deadlines, nowMs + MEASURING_MS_MAX, measuring, () => error);
      const { history, revision } = readCounters(state);
      const sizes = { databaseBytes, historyBytes: history.bytes, revision };
      return new CaucusError(error.code, withHistoryAdvice(error.message, sizes), { ...error });
    } catch {
      // The client must learn that its write was refused, even if the node has stopped meanwhile.
      return error;
    }
  };
}
