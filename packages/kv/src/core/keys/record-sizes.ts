import { dataBounds, parseVersionKey, userKey, versionBounds } from "../../model/key-layout.ts";
import { compareBytes, type KeyRange } from "../../model/key-range.ts";
import type { StateReader, StateRecord } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { currentRevision } from "./query.ts";
import { RowCursor } from "./row-cursor.ts";

const STEP_RECORDS = 512;

/**
 * Visits the current and the past records of a range in the order of their keys, with the size of key and
 * value. It reads no large value. Each step sees the state as it is then.
 */
export function* visitRecordSizes(
  state: StateReader,
  { from, to }: KeyRange,
  visit: (key: Uint8Array, bytes: number, isPast: boolean) => void,
): Generator<undefined, void> {
  const [data, versions] = [dataBounds(from, to), versionBounds(from, to)];
  const tell = (key: Uint8Array, { value }: StateRecord, isPast: boolean): void =>
    visit(key, key.length + decodeStoredRecord(value).valueBytes, isPast);
  for (let [nextData, nextVersion] = [data.from, versions.from]; ; yield) {
    const [current, replaced] = [new RowCursor(state, data.to), new RowCursor(state, versions.to)];
    const now = currentRevision(state);
    let [row, pastRow] = [current.seek(nextData), replaced.seek(nextVersion)];
    for (let count = 0; count < STEP_RECORDS; count++) {
      const past = pastRow && parseVersionKey(pastRow.key);
      if (row && (past === undefined || compareBytes(userKey(row.key), past.key) <= 0)) {
        tell(userKey(row.key), row, false);
        row = current.next();
      } else if (past && pastRow) {
        // K139: a row of a later revision is only a copy of the current record.
        if (past.revision <= now) tell(past.key, pastRow, true);
        pastRow = replaced.next();
      } else return;
    }
    [nextData, nextVersion] = [row?.key ?? data.to, pastRow?.key ?? versions.to];
  }
}
