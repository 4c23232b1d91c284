import { COUNTERS_KEY, dataKey, isDataKey, recordKind, userKey } from "../../model/key-layout.ts";
import { compareBytes, keyAfter } from "../../model/key-range.ts";
import type { StateRange, StateReader, StateRecord } from "../../model/state-store.ts";
import { encodeStored } from "../../wire/record-codec.ts";
import { encodeCounters } from "../../wire/state-codec.ts";
import { revisionProblem } from "../history/history.ts";
import { findKeys } from "../keys/find-keys.ts";
import { readCounters } from "../state-meta.ts";
import { DeletionInTheWay, unguarded } from "./open-deletion.ts";

/**
 * Shows the keys and the revision as they were just before the open deletion. Leases and locks have no history,
 * so they stay as they are, and a guarded reader still guards them.
 */
export function stateBefore(reader: StateReader): StateReader {
  const { deletion, ...now } = readCounters(reader);
  if (deletion === undefined) return reader;
  const revision = deletion.revision - 1;
  const counters = encodeCounters({ ...now, revision });
  const scan = (range: StateRange): readonly StateRecord[] => {
    // The deletion may end, and be compacted, between two steps of a read.
    if (revisionProblem(reader, revision)) throw new DeletionInTheWay(deletion, deletion.rest);
    if (recordKind(range.from) === "version") return unguarded(reader).scan(range);
    if (!isDataKey(range.from)) return reader.scan(range);
    const to = range.to && isDataKey(range.to) ? userKey(range.to) : undefined;
    const rows: StateRecord[] = [];
    for (const { key, stored } of findKeys(reader, { from: userKey(range.from), to }, revision)) {
      if (stored === undefined) continue;
      const value = encodeStored(stored, stored.value, stored.valueBytes, stored.valueRevision);
      if (rows.push({ key: dataKey(key), value }) >= range.limit) break;
    }
    return rows;
  };
  return {
    scan,
    get(key, text) {
      if (isDataKey(key)) return scan({ from: key, to: keyAfter(key), limit: 1 })[0]?.value;
      return compareBytes(key, COUNTERS_KEY) === 0 ? counters : reader.get(key, text);
    },
  };
}
