/**
 * A snapshot is a sequence of chunks with all records of the state, in key order. Each chunk has a
 * sequence number and its own CRC-32. Instead of records, the last chunk has the total record count
 * and the CRC-32 over all records, so neither damage nor loss goes unnoticed. The version byte is
 * the state's level, so a build that does not know the level refuses the first chunk.
 */
import { assert, ByteReader, ByteWriter, crc32, DecodeError } from "@caucus/base";
import { descriptionName } from "../model/key-layout.ts";
import { compareBytes } from "../model/key-range.ts";
import { KNOWN_STATE_LEVEL } from "../model/state-level.ts";
import type { PointReader, StateRecord } from "../model/state-store.ts";
import { readFormatVersion } from "./field-codec.ts";

/**
 * Size limit of a chunk, passed to StateSnapshot.next. A single larger record makes a larger chunk.
 */
export const SNAPSHOT_CHUNK_BYTES: number = 256 * 1024;
/**
 * Size limit of a received chunk. Writers stay below it: their chunks have at most 256 KiB, or a
 * single record of slightly more than 1.5 MiB.
 */
export const SNAPSHOT_CHUNK_BYTES_MAX: number = 2 * 1024 * 1024;

const CHECKSUM_BYTES = 4;

/** Encodes the chunks of one snapshot, in order. */
export class SnapshotChunkWriter {
  #sequence = 0;
  #records = 0;
  #checksum = 0;
  #isFinished: boolean = false;
  readonly #level: number;

  constructor(stateLevel: number) {
    this.#level = stateLevel;
  }

  /** Whether the last chunk has been made. */
  get finished(): boolean {
    return this.#isFinished;
  }

  /** Encodes the next records, in key order. An empty list makes the last chunk. */
  chunk(records: readonly StateRecord[]): Uint8Array {
    assert(!this.#isFinished, "a snapshot chunk was requested after the last one");
    const writer = new ByteWriter(
      records.reduce((bytes, { key, value }) => bytes + key.length + value.length + 6, 32),
    );
    writer.u8(this.#level);
    writer.varint(this.#sequence++);
    writer.varint(records.length);
    if (records.length === 0) {
      writer.varint(this.#records);
      writer.u32(this.#checksum);
      this.#isFinished = true;
    } else {
      const start = writer.length;
      for (const record of records) {
        writer.bytes(record.key);
        writer.bytes(record.value);
      }
      this.#records += records.length;
      this.#checksum = crc32(writer.finish().subarray(start), this.#checksum);
    }
    writer.u32(crc32(writer.finish()));
    return writer.finish();
  }
}

/** Decodes and verifies the chunks of one snapshot. Do not use it again after a DecodeError. */
export class SnapshotChunkReader implements PointReader {
  #sequence = 0;
  #records = 0;
  #checksum = 0;
  #isFinished: boolean = false;
  #lastKey: Uint8Array | undefined;
  readonly #descriptions = new Map<string, Uint8Array>();
  readonly #knownLevel: number;

  constructor(knownLevel: number = KNOWN_STATE_LEVEL) {
    this.#knownLevel = knownLevel;
  }

  /**
   * Whether the last chunk has been read and its count and checksum match, so
   * that nothing is missing.
   */
  get finished(): boolean {
    return this.#isFinished;
  }

  /**
   * Returns the records of the next chunk, as views into it. The last chunk has none.
   * @throws DecodeError if the chunk is damaged or not the next one, or its keys are out of order
   */
  read(chunk: Uint8Array): readonly StateRecord[] {
    if (this.#isFinished) throw new DecodeError("the snapshot continues after its last chunk");
    if (chunk.length > SNAPSHOT_CHUNK_BYTES_MAX) {
      throw new DecodeError(
        `a snapshot chunk must have at most ${SNAPSHOT_CHUNK_BYTES_MAX} bytes, not ${chunk.length}`,
      );
    }
    const reader = openChunk(chunk, this.#knownLevel);
    const sequence = reader.varint();
    if (sequence !== this.#sequence) {
      throw new DecodeError(`expected snapshot chunk ${this.#sequence}, not ${sequence}`);
    }
    this.#sequence++;
    const count = reader.count(2);
    if (count === 0) this.#end(reader);
    return this.#readRecords(reader, count);
  }

  /**
   * Looks up the applied position, the configuration or the counters in the chunks read so far, so
   * that they can be checked before the snapshot takes effect.
   */
  get(key: Uint8Array): Uint8Array | undefined {
    const name = descriptionName(key);
    return name === undefined ? undefined : this.#descriptions.get(name);
  }

  /** Call this after the last chunk. @throws DecodeError if any chunks are missing */
  finish(): void {
    if (!this.#isFinished) {
      throw new DecodeError(`the snapshot is incomplete: it ends after ${this.#sequence} chunks`);
    }
  }

  #readRecords(reader: ByteReader, count: number): readonly StateRecord[] {
    const records: StateRecord[] = [];
    const bytes = reader.raw(reader.remaining);
    const items = new ByteReader(bytes);
    for (let i = 0; i < count; i++) {
      const record = { key: items.bytes(), value: items.bytes() };
      if (this.#lastKey !== undefined && compareBytes(record.key, this.#lastKey) <= 0) {
        throw new DecodeError("the snapshot's records are not in key order");
      }
      this.#lastKey = record.key;
      const name = descriptionName(record.key);
      if (name !== undefined) this.#descriptions.set(name, record.value.slice());
      records.push(record);
    }
    items.end();
    this.#records += count;
    if (count > 0) this.#checksum = crc32(bytes, this.#checksum);
    return records;
  }

  #end(reader: ByteReader): void {
    const records = reader.varint();
    const checksum = reader.u32();
    if (records !== this.#records) {
      throw new DecodeError(`the snapshot must have ${records} records, not ${this.#records}`);
    }
    if (checksum !== this.#checksum) throw new DecodeError("the snapshot's checksum is wrong");
    this.#isFinished = true;
  }
}

/**
 * Verifies the checksum and the version, and returns a reader positioned after the version byte.
 * The positions of both must never change: a node stops when it reads an unknown level, so a
 * damaged chunk must never look like one with an unknown level.
 */
function openChunk(chunk: Uint8Array, knownLevel: number): ByteReader {
  if (chunk.length < 1 + CHECKSUM_BYTES) throw new DecodeError("a snapshot chunk is truncated");
  const body = chunk.subarray(0, chunk.length - CHECKSUM_BYTES);
  const checksum = new ByteReader(chunk.subarray(body.length)).u32();
  if (crc32(body) !== checksum) throw new DecodeError("the checksum of a snapshot chunk is wrong");
  readFormatVersion(new ByteReader(body), "snapshot chunk", knownLevel);
  return new ByteReader(body.subarray(1));
}
