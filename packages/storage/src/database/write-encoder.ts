import { assertNever, ByteReader, ByteWriter } from "@caucus/base";
import type { StateChange } from "@caucus/kv";
import type { LogWrite, StorageWrite } from "../storage-write.ts";
import {
  ENTRIES_FROM,
  entryKey,
  generationKey,
  LOG_COLUMN,
  META_KEY,
  STATE_COLUMN,
} from "./key-layout.ts";
import { encodeLogRecord } from "./log-record.ts";
import { encodeMetaRecord, type MetaRecord } from "./meta-record.ts";

/** One operation of a batch, in the form that the writer thread reads. */
export interface BatchOperation {
  readonly column: "log" | "state";
  readonly key: Uint8Array;
  /** The value to write. If undefined, the key is deleted. */
  readonly value: Uint8Array | undefined;
}

/**
 * A range [from, to) to delete. The binding can't put it into a batch, so nothing may rely on the
 * deletion being atomic with the batch.
 */
export interface ClearedRange {
  readonly column: "log" | "state";
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** A buffer is larger than this only if a single operation needs it. */
const BUFFER_BYTES_MAX: number = 256 * 1024;

/**
 * A buffer above this size gets the full size, and is used again and again. Fresh memory costs more than
 * filling it, and the writer thread would free it late.
 */
const REUSED_BYTES_MIN: number = 16 * 1024;
const SPARE_BUFFERS_MAX = 16;

/** The most that an operation takes in addition to its key and value: flags and two lengths. */
const HEADER_BYTES_MAX = 17;
const NO_PREFIX = new Uint8Array(0);

/** What was written since the last `take`. */
export interface PackedWrites {
  /** Operations, in order. Each is in one buffer. */
  readonly operations: readonly Uint8Array[];
  readonly cleared: readonly ClearedRange[];
}

/**
 * Encodes writes as operations in buffers, which can be transferred to another thread without a
 * copy. No buffer ever grows, because that would copy large values again. Also keeps track of the
 * meta record, and writes it whenever one of its fields changes.
 */
export class WriteEncoder {
  #meta: MetaRecord;
  readonly #buffers: OperationBuffers = new OperationBuffers();
  #cleared: ClearedRange[] = [];

  constructor(meta: MetaRecord) {
    this.#meta = meta;
  }

  /** Number of bytes encoded since the last `take`. */
  get bytes(): number {
    return this.#buffers.bytes;
  }

  add(write: StorageWrite): void {
    switch (write.kind) {
      case "log":
        this.#addLog(write);
        return;
      case "compact":
        this.#setMeta({ ...this.#meta, compacted: { index: write.index, term: write.term } });
        this.#clearCompacted();
        return;
      case "state":
        if (write.encoded === undefined) this.#buffers.addState(write.generation, write.changes);
        else this.#buffers.addBuffers(write.encoded);
        return;
      case "generation-put":
        this.#buffers.addState(write.generation, write.records);
        return;
      case "generation-seal":
        return;
      case "generation-drop":
        this.#cleared.push({
          column: "state",
          from: generationKey(write.generation),
          to: generationKey(write.generation + 1),
        });
        return;
      default:
        assertNever(write);
    }
  }

  /**
   * Writes the current meta record. In a new database, it records which member
   * the database belongs to.
   */
  addMeta(): void {
    this.#setMeta(this.#meta);
  }

  take(): PackedWrites {
    const taken = { operations: this.#buffers.take(), cleared: this.#cleared };
    this.#cleared = [];
    return taken;
  }

  reuse(spent: readonly ArrayBuffer[]): void {
    this.#buffers.reuse(spent);
  }

  #addLog(write: LogWrite): void {
    for (let index = write.dropFrom; index < write.dropTo; index++) {
      this.#buffers.add("log", entryKey(index), undefined);
    }
    for (const entry of write.entries) {
      this.#buffers.add("log", entryKey(entry.index), encodeLogRecord(entry));
    }
    if (!write.fence.hardStateChanged && write.install === undefined) return;
    const generation = write.install?.generation ?? this.#meta.generation;
    const { hardState, compacted } = write;
    this.#setMeta({ ...this.#meta, hardState, compacted, generation });
    if (write.install !== undefined) this.#clearCompacted();
  }

  #setMeta(meta: MetaRecord): void {
    this.#meta = meta;
    this.#buffers.add("log", META_KEY, encodeMetaRecord(meta));
  }

  /**
   * Deletes the compacted entries. A crash may leave some of them: opening skips them, and the next
   * compaction deletes them.
   */
  #clearCompacted(): void {
    const to = entryKey(this.#meta.compacted.index + 1);
    this.#cleared.push({ column: "log", from: ENTRIES_FROM, to });
  }
}

/** Operations in buffers. */
export class OperationBuffers {
  /** Buffers that are full. */
  #operations: Uint8Array[] = [];
  #fullBytes = 0;
  #buffer: ByteWriter = new ByteWriter(0);
  #bufferBytes = 0;
  /** Size of the next buffer. */
  #nextBytes = 0;
  readonly #spare: ArrayBuffer[] = [];

  get bytes(): number {
    return this.#fullBytes + this.#buffer.length;
  }

  addState(generation: number, changes: readonly StateChange[]): void {
    const prefix = generationKey(generation);
    for (const { key, value } of changes) this.add("state", key, value, prefix);
  }

  /** Adds what `take` of another has returned. */
  addBuffers(buffers: readonly Uint8Array[]): void {
    this.#endBuffer();
    for (const buffer of buffers) {
      this.#operations.push(buffer);
      this.#fullBytes += buffer.length;
    }
  }

  take(): readonly Uint8Array[] {
    // The next batch probably has a similar size.
    this.#nextBytes = this.bytes;
    this.#endBuffer();
    const taken = this.#operations;
    this.#operations = [];
    this.#fullBytes = 0;
    return taken;
  }

  /** Takes what {@link spentBuffers} has returned. */
  reuse(spent: readonly ArrayBuffer[]): void {
    this.#spare.push(...spent.slice(0, SPARE_BUFFERS_MAX - this.#spare.length));
  }

  /** The stored key is `prefix` and `key`. Joining them first was 5 % of what a write allocates. */
  add(
    column: "log" | "state",
    key: Uint8Array,
    value: Uint8Array | undefined,
    prefix: Uint8Array = NO_PREFIX,
  ): void {
    const keyBytes = prefix.length + key.length;
    const flags = (column === STATE_COLUMN ? 1 : 0) | (value === undefined ? 2 : 0);
    const bytesMax = HEADER_BYTES_MAX + keyBytes + (value?.length ?? 0);
    if (this.#buffer.length + bytesMax > this.#bufferBytes) this.#beginBuffer(bytesMax);
    this.#buffer.u8(flags);
    this.#buffer.varint(keyBytes);
    this.#buffer.raw(prefix);
    this.#buffer.raw(key);
    if (value !== undefined) this.#buffer.bytes(value);
  }

  #beginBuffer(bytesMin: number): void {
    this.#endBuffer();
    const wanted = Math.max(bytesMin, this.#nextBytes, 2 * this.#fullBytes);
    this.#bufferBytes = wanted < REUSED_BYTES_MIN ? wanted : Math.max(bytesMin, BUFFER_BYTES_MAX);
    const spare = this.#bufferBytes === BUFFER_BYTES_MAX ? this.#spare.pop() : undefined;
    this.#buffer = new ByteWriter(spare === undefined ? this.#bufferBytes : new Uint8Array(spare));
  }

  #endBuffer(): void {
    if (this.#buffer.length === 0) return;
    this.#operations.push(this.#buffer.finish());
    this.#fullBytes += this.#buffer.length;
    this.#buffer = new ByteWriter(0);
    this.#bufferBytes = 0;
  }
}

/** The memory of these operations that is worth using again. Nobody may read them any more. */
export function spentBuffers(operations: readonly Uint8Array[]): ArrayBuffer[] {
  const all = operations.map(({ buffer }) => buffer as ArrayBuffer);
  return all
    .filter(({ byteLength }) => byteLength === BUFFER_BYTES_MAX)
    .slice(0, SPARE_BUFFERS_MAX);
}

/**
 * Copies operations of a large write into memory that decoding gives back at once. The engine makes two
 * more copies of the write, long before the garbage collector would come.
 */
export function releasable(operations: Uint8Array): Uint8Array {
  const { length } = operations;
  const copy = new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }), 0, length);
  copy.set(operations);
  return copy;
}

/** Code that has once met resizable memory stays slower, so it is only ever copied. */
function released(operations: Uint8Array): Uint8Array {
  const memory = operations.buffer as ArrayBuffer;
  if (!memory.resizable) return operations;
  const copy = new Uint8Array(operations);
  memory.resize(0);
  return copy;
}

/**
 * Unpacks the operations that `WriteEncoder.take` returned. Keys and values are views into the
 * buffers.
 */
export function* decodeOperations(buffers: readonly Uint8Array[]): Generator<BatchOperation> {
  for (const buffer of buffers) {
    const reader = new ByteReader(released(buffer));
    while (reader.remaining > 0) {
      const flags = reader.u8();
      const column = (flags & 1) === 1 ? STATE_COLUMN : LOG_COLUMN;
      const key = reader.bytes();
      yield { column, key, value: (flags & 2) === 2 ? undefined : reader.bytes() };
    }
  }
}
