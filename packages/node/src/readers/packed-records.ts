/** Records cross from a reader thread in one buffer. Copying them as objects would cost more than reading. */
import { ByteReader, ByteWriter } from "@caucus/base";
import { decodeRecord, encodeRecord, type KeyEntry } from "@caucus/kv";
import type { RowFormat } from "../runtime/page-format.ts";

const HEAD_BYTES = 32;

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

function field(reader: ByteReader): Uint8Array {
  return reader.raw(reader.varint());
}
