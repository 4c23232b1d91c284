/**
 * Compaction makes old revisions unreadable at once, and frees their space later: `sweep-history`
 * commands remove what no readable revision needs, a bounded part each. No answer depends on how far
 * they have come.
 *
 * After a compaction at revision C, everything at C and later is complete. A replaced record that
 * ended at or before C is not needed any more, and neither are the events before C. The events of C
 * itself stay, so that a watch can begin there, deletions included.
 */

import { eventsKey, largeValueKey, parseEventsKey, versionKey } from "../../model/key-layout.ts";
import type { KeyEvent } from "../../model/record.ts";
import type { HistoryCounters, StateCounters } from "../../model/state-records.ts";
import type { PointReader, StateRecord } from "../../model/state-store.ts";
import { decodeEvents } from "../../wire/record-codec.ts";
import { SMALL_VALUE_BYTES } from "../keys/key-records.ts";
import { RowCursor } from "../keys/row-cursor.ts";
import type { PendingState } from "../pending-state.ts";

/**
 * Maximum number of parts of events that one command sweeps. Each has at most 1,000 events, but most
 * have one. So many take 2 to 3 ms.
 */
const SWEPT_PARTS_MAX = 128;
/** A command stops after the part with which it has removed this many records. */
const SWEPT_RECORDS_MAX = 1_000;

/** Stands behind the last part of a revision. No revision has that many parts. */
const ALL_PARTS = 0xffff_ffff;

/** The counters of a history that begins after `revision`. */
export function newHistory(revision: number): HistoryCounters {
  const begin = { compactedRevision: revision, sweptRevision: revision, sweptPart: ALL_PARTS };
  return { ...begin, revisions: 0, bytes: 0 };
}

/** Makes the revisions before `revision` unreadable. Check that it is a readable one. */
export function compact(counters: StateCounters, revision: number): StateCounters {
  const { history } = counters;
  // The events of the revision that was the oldest one so far are not needed any more.
  const isBehind = history.sweptRevision < history.compactedRevision;
  const sweptPart = isBehind ? history.sweptPart : 0;
  return { ...counters, history: { ...history, compactedRevision: revision, sweptPart } };
}

/** Whether everything that no readable revision needs has been removed. */
export function isSwept({ compactedRevision, sweptPart, sweptRevision }: HistoryCounters): boolean {
  return sweptRevision === compactedRevision && sweptPart === ALL_PARTS;
}

/**
 * K40: removes the next records that no readable revision needs. Each event says what it replaced,
 * so none of that is read.
 */
export function sweepHistory(state: PendingState, counters: StateCounters): StateCounters {
  const { compactedRevision, sweptPart, sweptRevision } = counters.history;
  const from = eventsKey(sweptRevision, sweptPart);
  const to = eventsKey(compactedRevision + 1, 0);
  // In pages, because one part of a large deletion is enough for a command.
  const rows = new RowCursor(state, to);
  let { bytes, revisions } = counters.history;
  let removed = 0;
  let next = { sweptRevision: compactedRevision, sweptPart: ALL_PARTS };
  for (let place = 0, row = rows.seek(from); row !== undefined; place++, row = rows.next()) {
    const { part, revision } = parseEventsKey(row.key);
    if (removed >= SWEPT_RECORDS_MAX || place === SWEPT_PARTS_MAX) {
      next = { sweptRevision: revision, sweptPart: part };
      break;
    }
    const swept = sweptPartOf(state, counters.history, row);
    for (const event of swept.replaced) removeReplaced(state, event, revision);
    if (!swept.isKept) state.delete(row.key);
    removed += swept.replaced.length + Number(!swept.isKept);
    bytes -= swept.bytes;
    revisions -= swept.revisions;
  }
  return { ...counters, history: { compactedRevision, ...next, bytes, revisions } };
}

/** What the sweep takes from one part of the events. */
export interface SweptPart {
  /** The events whose replaced record goes. */
  readonly replaced: readonly KeyEvent[];
  /** Whether the part itself stays. */
  readonly isKept: boolean;
  /** By how much the counters of the history fall. */
  readonly bytes: number;
  readonly revisions: number;
}

/** `row` holds events of the compacted revision or an earlier one. */
export function sweptPartOf(
  reader: PointReader,
  { compactedRevision, sweptRevision }: HistoryCounters,
  row: StateRecord,
): SweptPart {
  const { part, revision } = parseEventsKey(row.key);
  const replaced = decodeEvents(row.value).events.filter(
    // The last sweep may have removed the record already, and has kept the event.
    ({ key, previousBytes }) =>
      previousBytes > 0 &&
      (revision > sweptRevision || reader.get(versionKey(key, revision)) !== undefined),
  );
  const isKept = revision === compactedRevision;
  let bytes = isKept ? 0 : row.value.length;
  for (const { previousBytes } of replaced) bytes += previousBytes;
  return { replaced, isKept, bytes, revisions: !isKept && part === 0 ? 1 : 0 };
}

/** The counters of a history once its sweep has ended, which took `swept` in all. */
export function sweptHistory(
  { bytes, compactedRevision, revisions }: HistoryCounters,
  swept: Pick<SweptPart, "bytes" | "revisions">,
): HistoryCounters {
  const left = { bytes: bytes - swept.bytes, revisions: revisions - swept.revisions };
  return { ...newHistory(compactedRevision), ...left };
}

/** Removes the record that an event replaced or deleted. */
function removeReplaced(
  state: PendingState,
  { key, previousBytes, previousRevision, previousValueRevision = previousRevision }: KeyEvent,
  revision: number,
): void {
  state.delete(versionKey(key, revision));
  // If the value was small after all, there is nothing to delete.
  if (previousBytes > SMALL_VALUE_BYTES && previousValueRevision !== 0)
    state.delete(largeValueKey(previousValueRevision, key));
}
