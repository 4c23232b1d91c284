import { parseVersionKey, versionBounds, versionKey, versionsEnd } from "../../model/key-layout.ts";
import type { KeyRange } from "../../model/key-range.ts";
import type { StateReader } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { findRows } from "../keys/find-keys.ts";
import { RowCursor } from "../keys/row-cursor.ts";

/**
 * Returns the first revision from `first` on that has changed a key of the range, or infinity. It reads
 * the range's own records, and gives undefined if that takes more than `rowsMax`. `first` must be above
 * the compacted revision, whose deletions have left no record.
 */
export function nextChange(
  reader: StateReader,
  range: KeyRange,
  first: number,
  rowsMax: number,
): number | undefined {
  let [next, rows] = [Number.POSITIVE_INFINITY, 0];
  const note = (revision: number): void => {
    if (revision >= first) next = Math.min(next, revision);
  };
  for (const { value } of findRows(reader, range)) {
    if (++rows > rowsMax) return undefined;
    note(decodeStoredRecord(value).modRevision);
  }
  const { from, to } = versionBounds(range.from, range.to);
  const versions = new RowCursor(reader, to);
  for (let row = versions.seek(from); row !== undefined; ) {
    if (++rows > rowsMax) return undefined;
    const { key, revision: ended } = parseVersionKey(row.key);
    note(ended);
    note(decodeStoredRecord(row.value).modRevision);
    row = versions.seek(ended < first ? versionKey(key, first) : versionsEnd(key));
  }
  return next;
}
