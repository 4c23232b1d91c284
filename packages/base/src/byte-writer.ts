import { assert } from "./assert.ts";
import { SlabPool } from "./slab-pool.ts";
import { textCodecs } from "./text-codecs.ts";

let sharedEncoder: InstanceType<typeof TextEncoder> | undefined;
/** Splits a bigint into two 32-bit halves, which is far faster than arithmetic on bigints. */
const scratch = new DataView(new ArrayBuffer(8));

/** The UTF-8 bytes of `text`; a lone surrogate becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  return encoder().encode(text);
}

function encoder(): InstanceType<typeof TextEncoder> {
  sharedEncoder ??= new (textCodecs().TextEncoder)();
  return sharedEncoder;
}

/** V8 keeps arrays of up to this size on its own heap, where creating them is far cheaper. */
const HEAP_BYTES_MAX = 64;

/** Up to this length, a loop over ASCII is faster than the platform's encoder. */
const ASCII_LOOP_LENGTH_MAX = 48;

/**
 * Larger arrays need memory outside the heap, which takes longer to get and to free than to fill. So
 * up to this size, {@link ByteWriter.pooled} cuts them from a slab.
 */
const POOLED_BYTES_MAX = 512;
const SHORT_LIVED: SlabPool = new SlabPool();

/** Builds the message only on failure, because building it costs more than the check. */
function assertInteger(value: number, max: number): void {
  if (Number.isInteger(value) && value >= 0 && value <= max) return;
  assert(false, `the value must be an integer from 0 to ${max}, not ${value}`);
}

/** Growing little-endian byte buffer. Varints are unsigned LEB128 of safe integers. */
export class ByteWriter {
  #buffer: Uint8Array;
  #length = 0;

  /** `room` is the size to begin with, in bytes, or an array that the writer takes over. */
  constructor(room: number | Uint8Array = HEAP_BYTES_MAX) {
    this.#buffer = typeof room === "number" ? new Uint8Array(room) : room;
  }

  /**
   * For what is written for each request. The result may share its `buffer` with others, so never
   * transfer that to a thread, and it keeps up to 4 KiB alive. What is kept needs its own `pool`.
   */
  static pooled(bytes: number, pool: SlabPool = SHORT_LIVED): ByteWriter {
    if (bytes > POOLED_BYTES_MAX) return new ByteWriter(bytes);
    // Not on the heap either, because V8 would move it from there when a reader takes a view.
    return new ByteWriter(pool.take(Math.max(bytes, HEAP_BYTES_MAX + 1)));
  }

  get length(): number {
    return this.#length;
  }

  u8(value: number): void {
    if (this.#length === this.#buffer.length) this.#reserve(1);
    this.#buffer[this.#length++] = value;
  }

  u16(value: number): void {
    assertInteger(value, 0xffff);
    this.#reserve(2);
    this.#buffer[this.#length++] = value;
    this.#buffer[this.#length++] = value >>> 8;
  }

  u32(value: number): void {
    this.#reserve(4);
    this.#setU32(this.#length, value);
    this.#length += 4;
  }

  /** A safe integer in eight bytes. */
  u64(value: number): void {
    assertInteger(value, Number.MAX_SAFE_INTEGER);
    this.#reserve(8);
    this.#setU32(this.#length, value >>> 0);
    this.#setU32(this.#length + 4, Math.floor(value / 0x100000000));
    this.#length += 8;
  }

  /** An unsigned 64-bit integer, which may exceed 2^53 - 1. */
  u64BigInt(value: bigint): void {
    if (BigInt.asUintN(64, value) !== value)
      assert(false, `the value must fit into 64 bits, which ${value} does not`);
    scratch.setBigUint64(0, value);
    this.#reserve(8);
    this.#setU32(this.#length, scratch.getUint32(4));
    this.#setU32(this.#length + 4, scratch.getUint32(0));
    this.#length += 8;
  }

  varint(value: number): void {
    // Until V8 has optimized this, two calls would cost more than all the rest.
    if (value >>> 0 !== value) assertInteger(value, Number.MAX_SAFE_INTEGER);
    if (this.#length + 8 > this.#buffer.length) this.#reserve(value > 0x7f ? 8 : 1);
    let rest = value;
    while (rest > 0x7f) {
      this.#buffer[this.#length++] = (rest & 0x7f) | 0x80;
      rest = Math.floor(rest / 128);
    }
    this.#buffer[this.#length++] = rest;
  }

  boolean(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  /** Bytes without a length prefix; the reader must know how many there are. */
  raw(bytes: Uint8Array): void {
    if (this.#length + bytes.length > this.#buffer.length) this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** A varint length, then the bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }

  /** A varint length, then UTF-8. */
  string(text: string): void {
    const start = this.#length;
    if (text.length <= ASCII_LOOP_LENGTH_MAX) {
      this.u8(text.length);
      this.#reserve(text.length);
      if (this.#ascii(text)) return;
    }
    this.#length = start;
    this.bytes(encodeUtf8(text));
  }

  /** UTF-8 without a length prefix; returns the number of bytes written. */
  utf8(text: string): number {
    const start = this.#length;
    // A UTF-16 code unit needs at most three bytes.
    this.#reserve(3 * text.length);
    if (text.length > ASCII_LOOP_LENGTH_MAX || !this.#ascii(text)) {
      this.#length += encoder().encodeInto(text, this.#buffer.subarray(start)).written;
    }
    return this.#length - start;
  }

  /** The length as a u16, then UTF-8; the text must not exceed 65,535 bytes. */
  string16(text: string): void {
    const start = this.#length;
    this.u16(0);
    const bytes = this.utf8(text);
    assertInteger(bytes, 0xffff);
    this.#buffer[start] = bytes;
    this.#buffer[start + 1] = bytes >>> 8;
  }

  /** Keeps only the first `length` bytes. */
  truncate(length: number): void {
    if (length > this.#length)
      assert(false, `${this.#length} bytes can't be truncated to ${length}`);
    this.#length = length;
  }

  /** Drops the first `length` bytes; the rest moves to the start. */
  dropFirst(length: number): void {
    assert(length <= this.#length, `${length} bytes can't be dropped from ${this.#length}`);
    this.#buffer.copyWithin(0, length, this.#length);
    this.#length -= length;
  }

  /** The bytes written so far. They may be a view that is valid until the next write. */
  finish(): Uint8Array {
    if (this.#length === this.#buffer.length) return this.#buffer;
    // A view would move a small array off V8's heap, which costs far more than a copy.
    if (this.#buffer.length <= HEAP_BYTES_MAX) return this.#buffer.slice(0, this.#length);
    return this.#buffer.subarray(0, this.#length);
  }

  /** Writes `text` if it is all ASCII; otherwise writes nothing and returns false. */
  #ascii(text: string): boolean {
    const buffer = this.#buffer;
    const start = this.#length;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      if (unit >= 0x80) return false;
      buffer[start + at] = unit;
    }
    this.#length += text.length;
    return true;
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#buffer.length) return;
    // Leave some room after a large value. Otherwise the few bytes that follow it would double the
    // buffer.
    const grown = new Uint8Array(Math.max(needed + (needed >>> 3), this.#buffer.length * 2));
    grown.set(this.#buffer);
    this.#buffer = grown;
  }

  #setU32(at: number, value: number): void {
    const buffer = this.#buffer;
    buffer[at] = value;
    buffer[at + 1] = value >>> 8;
    buffer[at + 2] = value >>> 16;
    buffer[at + 3] = value >>> 24;
  }
}
