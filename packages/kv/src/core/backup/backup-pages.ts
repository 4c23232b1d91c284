import { ByteWriter } from "@caucus/base";
import { historyRevision, isDataKey, userKey } from "../../model/key-layout.ts";
import type { KeyEntry } from "../../model/record.ts";
import type { StateReader, StateRecord, StateSnapshot } from "../../model/state-store.ts";
import { CONSUL_FIELDS } from "../../wire/consul-codec.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { completeRecords, type StoredEntry } from "../keys/key-records.ts";
import { readCounters } from "../state-meta.ts";
import { type RecordFilter, withoutRemoved } from "./removed-records.ts";

/** A page ends at this many records, or once it has this many bytes. That takes a few ms to read. */
export const BACKUP_PAGE_RECORDS = 1_000;
const PAGE_BYTES: number = 256 * 1_024;
const READ_BYTES: number = 16 * 1_024;

export interface BackupPage {
  readonly records: readonly StateRecord[];
  /** The current keys among the records, with their values, also if those are stored apart. */
  readonly entries: readonly KeyEntry[];
}

/**
 * Reads a whole snapshot, without the history of a revision that is not complete (K139), and with what
 * `kept` leaves of the other records. So a page can be empty. `later` is a later state of the same store,
 * whose point reads are faster.
 * @throws DecodeError if the state is damaged
 */
export function* backupPages(
  snapshot: StateSnapshot,
  later?: StateReader,
  kept: RecordFilter = withoutRemoved(snapshot),
): Generator<BackupPage, undefined> {
  const { revision } = readCounters(snapshot);
  const values = largeValuesOf(snapshot, later);
  let records: StateRecord[] = [];
  let found: StoredEntry[] = [];
  let [passed, bytes] = [0, 0];
  for (let rows = snapshot.next(READ_BYTES); rows.length > 0; rows = snapshot.next(READ_BYTES)) {
    for (const row of rows) {
      const record = historyRevision(row.key) <= revision ? kept(row) : undefined;
      if (record !== undefined) records.push(record);
      bytes += row.key.length + row.value.length;
      if (isDataKey(row.key)) {
        const stored = decodeStoredRecord(row.value);
        found.push({ key: userKey(row.key), stored });
        if (stored.value === undefined) bytes += stored.valueBytes;
      }
      if (++passed < BACKUP_PAGE_RECORDS && bytes < PAGE_BYTES) continue;
      yield { records, entries: completeRecords(values, found) };
      [records, found, passed, bytes] = [[], [], 0, 0];
    }
  }
  if (records.length > 0) yield { records, entries: completeRecords(values, found) };
  return undefined;
}

/** A large value never changes, so a later state has the same one unless a compaction has removed it. */
function largeValuesOf(snapshot: StateSnapshot, later: StateReader | undefined): StateReader {
  return {
    get: (key) => snapshot.get(key),
    scan: (range) => snapshot.scan(range),
    getMany(keys, texts) {
      const values = later?.getMany?.(keys, texts);
      return keys.map((key, at) => values?.[at] ?? snapshot.get(key));
    },
  };
}

/** What the digest of a backup covers of these keys (docs/wire/backup.md). */
export function digestedBytes(entries: readonly KeyEntry[]): Uint8Array {
  const writer = new ByteWriter(
    entries.reduce((bytes, { key, record }) => bytes + key.length + record.value.length + 40, 0),
  );
  for (const { key, record } of entries) {
    writer.bytes(key);
    writer.varint(record.createRevision);
    writer.varint(record.modRevision);
    writer.varint(record.version);
    writer.u64BigInt(record.lease);
    writer.bytes(record.value);
    if (record.consul !== undefined) CONSUL_FIELDS.write(writer, record.consul);
  }
  return writer.finish();
}
