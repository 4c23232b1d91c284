/**
 * K197: a value that nobody can read any more is in no backup. The sweep may take minutes to reach it, and
 * only a leader sweeps, so a backup leaves out by itself what the sweep would remove.
 */
import {
  COUNTERS_KEY,
  historyRevision,
  recordKind,
  revisionOfLargeValue,
  userKeyOfLargeValue,
} from "../../model/key-layout.ts";
import { compareBytes } from "../../model/key-range.ts";
import type { StateReader, StateRecord } from "../../model/state-store.ts";
import { decodeSession, encodeSession } from "../../wire/session-codec.ts";
import { encodeCounters } from "../../wire/state-codec.ts";
import { isSwept, sweptHistory, sweptPartOf } from "../history/compaction.ts";
import { getStoredAt } from "../history/history.ts";
import { readCounters } from "../state-meta.ts";

/** Is given all records of a state in their order, and returns what stays of each. */
export type RecordFilter = (record: StateRecord) => StateRecord | undefined;

export function withoutRemoved(state: StateReader): RecordFilter {
  const { history, level } = readCounters(state);
  const afterSweep: RecordFilter = isSwept(history) ? (record) => record : sweepOf(state);
  return (record) => {
    if (recordKind(record.key) !== "session") return afterSweep(record);
    // The result of a write has the value that it replaced. A restore closes all sessions anyway.
    const session = { ...decodeSession(record.value), answers: new Map() };
    return { key: record.key, value: encodeSession(session, level) };
  };
}

function sweepOf(state: StateReader): RecordFilter {
  const counters = readCounters(state);
  const { history } = counters;
  const oldest = history.compactedRevision;
  const swept = { bytes: 0, revisions: 0 };
  return (record) => {
    const { key } = record;
    const kind = recordKind(key);
    if (kind === "largeValue") return isReadable(state, key, oldest) ? record : undefined;
    if (kind === "version") return historyRevision(key) > oldest ? record : undefined;
    if (kind === "events" && historyRevision(key) <= oldest) {
      const part = sweptPartOf(state, history, record);
      swept.bytes += part.bytes;
      swept.revisions += part.revisions;
      return part.isKept ? record : undefined;
    }
    if (kind !== "meta" || compareBytes(key, COUNTERS_KEY) !== 0) return record;
    // All events sort before the counters.
    return { key, value: encodeCounters({ ...counters, history: sweptHistory(history, swept) }) };
  };
}

/** A large value is stored under the revision that wrote it, which may be long before the oldest readable one. */
function isReadable(state: StateReader, valueKey: Uint8Array, oldest: number): boolean {
  const written = revisionOfLargeValue(valueKey);
  if (written >= oldest) return true;
  const stored = getStoredAt(state, userKeyOfLargeValue(valueKey), oldest);
  return stored !== undefined && (stored.valueRevision ?? stored.modRevision) === written;
}
