/**
 * K170: when each revision was made. The cluster's date falls if it was far ahead. The revisions up to
 * then lose their dates, so those of the history never fall, and don't stand still for years either.
 */
import { eventsKey, parseEventsKey, UNDATED_KEY } from "../../model/key-layout.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { recordCodec, VARINT } from "../../wire/field-codec.ts";
import { decodeStamp } from "../../wire/record-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";
import { oldestRevision } from "./history.ts";

const UNDATED_RECORD = recordCodec("last undated revision", VARINT);

export interface DatedRevision {
  readonly revision: number;
  /** In ms since the epoch; 0 if it is not known. */
  readonly dateMs: number;
}

/** The dates of the revisions up to this one were wrong. 0 if none were. */
export function readLastUndated(reader: PointReader): number {
  const bytes = reader.get(UNDATED_KEY);
  return bytes === undefined ? 0 : UNDATED_RECORD.decode(bytes);
}

/** Call this when the cluster's date has fallen. */
export function dropDates(state: PendingState, { level, revision }: StateCounters): void {
  if (level >= STATE_LEVEL.datedHistory) state.put(UNDATED_KEY, UNDATED_RECORD.encode(revision));
}

/**
 * The readable revisions on both sides of a date: the last one that was made by then, and the first one
 * after it. Revisions without a date come before all others. Those before `from` are passed over.
 */
export function revisionsAround(
  reader: StateReader,
  dateMs: number,
  from = 0,
): { readonly last: DatedRevision | undefined; readonly next: DatedRevision | undefined } {
  const counters = readCounters(reader);
  let low = Math.max(from, oldestRevision(counters), readLastUndated(reader) + 1);
  let last: DatedRevision | undefined;
  let next: DatedRevision | undefined;
  for (let high = counters.revision; low <= high; ) {
    const middle = low + Math.floor((high - low) / 2);
    // After a restore or an import, some revisions do not exist.
    const [row] = reader.scan({ from: eventsKey(middle, 0), to: eventsKey(high + 1, 0), limit: 1 });
    const found = row && {
      revision: parseEventsKey(row.key).revision,
      dateMs: decodeStamp(row.value).dateMs,
    };
    if (found !== undefined && found.dateMs <= dateMs) [last, low] = [found, found.revision + 1];
    else [next, high] = [found ?? next, middle - 1];
  }
  return { last, next };
}
