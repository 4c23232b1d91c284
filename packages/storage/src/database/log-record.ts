import { ByteReader, ByteWriter, CaucusError, crc32, DecodeError } from "@caucus/base";
import type { Entry, EntryKind, LogIndex } from "@caucus/raft";

const LOG_RECORD_FORMAT = 1;
const KINDS: readonly EntryKind[] = ["empty", "command", "configuration"];

const HEADER_BYTES = 14;

/** Encodes a record: format, CRC-32 of (index, term, kind, data), term, kind, data. */
export function encodeLogRecord(entry: Entry): Uint8Array {
  const writer = ByteWriter.pooled(HEADER_BYTES + entry.data.length);
  writer.u8(LOG_RECORD_FORMAT);
  writer.u32(0);
  writer.u64(entry.term);
  writer.u8(KINDS.indexOf(entry.kind));
  writer.raw(entry.data);
  const record = writer.finish();
  const sum = checksum(entry.index, record);
  for (let place = 0; place < 4; place++) record[1 + place] = sum >>> (8 * place);
  return record;
}

/**
 * Throws DecodeError if the record is damaged, and `unsupported` for a newer format. The entry's
 * `data` is a view into the record.
 */
export function decodeLogRecord(index: LogIndex, record: Uint8Array): Entry {
  const reader = new ByteReader(record);
  const format = reader.u8();
  if (format > LOG_RECORD_FORMAT) {
    throw new CaucusError(
      "unsupported",
      `log entry ${index} has format ${format}, but this build of Caucus knows only formats up to ${LOG_RECORD_FORMAT}`,
    );
  }
  if (format !== LOG_RECORD_FORMAT) throw new DecodeError(`unknown format ${format}`);
  if (reader.u32() !== checksum(index, record)) throw new DecodeError("wrong checksum");
  const term = reader.u64();
  const kind = KINDS[reader.u8()];
  if (kind === undefined) throw new DecodeError("unknown entry kind");
  const view = reader.raw(reader.remaining);
  const data = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  return { index, term, kind, data };
}

/**
 * The index is only in the key. The checksum covers it too, so that a misplaced record is detected.
 */
function checksum(index: LogIndex, record: Uint8Array): number {
  indexView.setUint32(0, index, true);
  indexView.setUint32(4, Math.floor(index / 0x100000000), true);
  return crc32(record.subarray(5), crc32(indexBytes));
}

const indexBytes = new Uint8Array(8);
const indexView = new DataView(indexBytes.buffer);
