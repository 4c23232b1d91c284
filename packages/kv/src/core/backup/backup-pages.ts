import { ByteWriter } from "@caucus/base";
import { isDataKey, userKey } from "../../model/key-layout.ts";
import type { KeyEntry } from "../../model/record.ts";
import type { StateRecord, StateSnapshot } from "../../model/state-store.ts";
import { CONSUL_FIELDS } from "../../wire/consul/consul-codec.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { completeRecord } from "../keys/key-records.ts";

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
 * Reads a whole snapshot. No page is empty.
 * @throws DecodeError if the state is damaged
 */
export function* backupPages(snapshot: StateSnapshot): Generator<BackupPage, undefined> {
  let records: StateRecord[] = [];
  let entries: KeyEntry[] = [];
  let bytes = 0;
  for (let rows = snapshot.next(READ_BYTES); rows.length > 0; rows = snapshot.next(READ_BYTES)) {
    for (const row of rows) {
      records.push(row);
      bytes += row.key.length + row.value.length;
      if (isDataKey(row.key)) {
        const key = userKey(row.key);
        const stored = decodeStoredRecord(row.value);
        entries.push({ key, record: completeRecord(snapshot, key, stored) });
        if (stored.value === undefined) bytes += stored.valueBytes;
      }
      if (records.length < BACKUP_PAGE_RECORDS && bytes < PAGE_BYTES) continue;
      yield { records, entries };
      [records, entries, bytes] = [[], [], 0];
    }
  }
  if (records.length > 0) yield { records, entries };
  return undefined;
}

/** What the digest of a backup covers of these keys (docs/wire/backup.md). */
export function digestedBytes(entries: readonly KeyEntry[]): Uint8Array {
  const writer = new ByteWriter(READ_BYTES);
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
