/** Reads the records of many events together, because a call of the database costs more than a record. */
import { dataKey, versionKey } from "../../model/key-layout.ts";
import { compareBytes } from "../../model/key-range.ts";
import type { KeyEvent, KeyRecord, StoredRecord } from "../../model/record.ts";
import type { StateReader } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { completeRecord } from "../keys/key-records.ts";
import { readEach } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";
import { endedAfter } from "./history.ts";

/** A record that was written below state level 3 may have a megabyte, so this also limits the memory. */
const EVENTS_MAX = 32;

export interface EventRecords {
  readonly event: KeyEvent;
  /** As from `recordOf`. */
  readonly record: KeyRecord | undefined;
  /** As from `recordBefore`, if that was asked for. */
  readonly previous: KeyRecord | undefined;
}

export interface DatedEvent {
  readonly event: KeyEvent;
  readonly revision: number;
}

/** `reader` must not change meanwhile. */
export function* recordsOf(
  reader: StateReader,
  all: readonly DatedEvent[],
  hasPrevious: boolean,
): Generator<EventRecords, undefined> {
  const { compactedRevision } = readCounters(reader).history;
  for (let from = 0; from < all.length; from += EVENTS_MAX) {
    const events = all.slice(from, from + EVENTS_MAX);
    const read = (
      keyOf: (event: KeyEvent, revision: number, at: number) => Uint8Array | undefined,
    ) =>
      readStored(
        reader,
        events.map(({ event, revision }, at) => keyOf(event, revision, at)),
      );
    const ended = events.map((_, at) => endOf(all, from + at));
    const current = read(({ key, kind }, _, at) =>
      kind === "put" && ended[at] === undefined ? dataKey(key) : undefined,
    );
    // The current record names the revision that ended the one before it. Other records need a scan.
    const replaced = read(({ key }, revision, at) => {
      const end = ended[at] ?? current[at]?.modRevision ?? 0;
      return end > revision ? versionKey(key, end) : undefined;
    });
    const before = read(({ key, previousRevision }, revision) =>
      hasPrevious && revision > compactedRevision && previousRevision !== 0
        ? versionKey(key, revision)
        : undefined,
    );
    for (const [at, { event, revision }] of events.entries()) {
      const { key, kind } = event;
      const [near, previous] = [replaced[at] ?? current[at], before[at]];
      const isNear = kind !== "put" || near?.modRevision === revision;
      const stored = isNear ? near : endedAfter(reader, key, revision);
      yield {
        event,
        record: stored && completeRecord(reader, key, stored),
        previous: previous && completeRecord(reader, key, previous),
      };
    }
  }
  return undefined;
}

/** The revision that has replaced or deleted the record of a put, if that is among the events. */
function endOf(all: readonly DatedEvent[], place: number): number | undefined {
  const { event, revision } = all[place] as DatedEvent;
  for (let at = place + 1; event.kind === "put" && at < all.length; at++) {
    const later = all[at] as DatedEvent;
    const isNext = later.event.previousRevision === revision && later.revision > revision;
    if (isNext && compareBytes(later.event.key, event.key) === 0) return later.revision;
  }
  return undefined;
}

/** Returns a list with the record of each key in its place. */
function readStored(
  reader: StateReader,
  wanted: readonly (Uint8Array | undefined)[],
): (StoredRecord | undefined)[] {
  const values = readEach(reader, wanted, (key) => key);
  let at = 0;
  return wanted.map((key) => {
    const bytes = key && values[at++];
    return bytes && decodeStoredRecord(bytes);
  });
}
