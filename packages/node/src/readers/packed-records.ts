/** Records cross from a reader thread in one buffer. Copying them as objects would cost more than reading. */
import { ByteReader, ByteWriter } from "@caucus/base";
import { decodeRecord, encodeRecord, type KeyEntry } from "@caucus/kv";
import type { RevisionMessage, WatchEvent } from "../api/key-watch.ts";
import type { RowFormat } from "../runtime/page-format.ts";

const HEAD_BYTES = 32;
const NO_RECORD = new Uint8Array(0);
const KINDS: readonly WatchEvent["kind"][] = ["put", "delete", "expired", "revoked"];

export const PACKED_ENTRIES: RowFormat = {
  module: import.meta.url,
  name: "PACKED_ENTRIES",
  run(entries) {
    const writer = new ByteWriter(
      entries.reduce(
        (sum, { key, record }) => sum + HEAD_BYTES + key.length + record.value.length,
        0,
      ),
    );
    const ends = entries.map(({ key, record }) => {
      writer.bytes(key);
      writer.bytes(encodeRecord(record));
      return writer.length;
    });
    return { bytes: writer.finish(), ends };
  },
};

export function unpackEntries({ buffer, byteOffset, length }: Uint8Array): KeyEntry[] {
  // Views of a Buffer take longer to make.
  const packed = new Uint8Array(buffer, byteOffset, length);
  const entries: KeyEntry[] = [];
  for (const reader = new ByteReader(packed); reader.remaining > 0; )
    entries.push({ key: field(reader), record: decodeRecord(field(reader)) });
  return entries;
}

export function packRevision(
  writer: ByteWriter,
  revision: number,
  events: readonly WatchEvent[],
): void {
  writer.varint(revision);
  writer.varint(events.length);
  for (const { isPreviousCompacted, key, kind, previous, record } of events) {
    writer.u8(2 * KINDS.indexOf(kind) + Number(isPreviousCompacted === true));
    writer.bytes(key);
    for (const each of [record, previous]) writer.bytes(each ? encodeRecord(each) : NO_RECORD);
  }
}

export function unpackRevision(reader: ByteReader): RevisionMessage {
  const revision = reader.varint();
  const events: WatchEvent[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    const flags = reader.u8();
    const event: WatchEvent = {
      kind: KINDS[flags >> 1] as WatchEvent["kind"],
      key: field(reader),
      record: recordOrNone(field(reader)),
      previous: recordOrNone(field(reader)),
    };
    events.push(flags % 2 === 0 ? event : { ...event, isPreviousCompacted: true });
  }
  return { kind: "events", revision, events, isLast: true };
}

function recordOrNone(bytes: Uint8Array): WatchEvent["record"] {
  return bytes.length === 0 ? undefined : decodeRecord(bytes);
}

function field(reader: ByteReader): Uint8Array {
  return reader.raw(reader.varint());
}
