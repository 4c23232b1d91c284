import { textCodecs } from "./text-codecs.ts";

/** The bytes do not match the format. Decoders throw no other error. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

/** Combines two 32-bit halves into a bigint, which is far faster than arithmetic on bigints. */
const scratch = new DataView(new ArrayBuffer(8));

let decoder: InstanceType<typeof TextDecoder> | undefined;

/**
 * Up to this length, a loop over ASCII is faster than the platform's decoder. For longer text, the
 * loop would leave V8 with a rope of single characters instead of a flat string.
 */
const ASCII_LOOP_BYTES_MAX = 12;

/**
 * Decodes `length` bytes, starting at `offset`. They must lie within `bytes`. Throws {@link
 * DecodeError} if they are not UTF-8.
 */
export function utf8At(bytes: Uint8Array, offset: number, length: number): string {
  if (length <= ASCII_LOOP_BYTES_MAX) {
    const text = asciiAt(bytes, offset, length);
    if (text !== undefined) return text;
  }
  try {
    decoder ??= new (textCodecs().TextDecoder)("utf-8", { fatal: true, ignoreBOM: true });
    return decoder.decode(bytes.subarray(offset, offset + length));
  } catch (cause) {
    throw new DecodeError("text is not UTF-8", { cause });
  }
}

function asciiAt(bytes: Uint8Array, offset: number, length: number): string | undefined {
  let text = "";
  for (let at = offset; at < offset + length; at++) {
    const byte = bytes[at] as number;
    if (byte >= 0x80) return undefined;
    text += String.fromCharCode(byte);
  }
  return text;
}

/** Bounds-checked little-endian cursor. Every method throws {@link DecodeError} and nothing else. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  /** Bytes read so far. */
  get offset(): number {
    return this.#offset;
  }

  skip(length: number): void {
    this.#advance(length);
  }

  /** The bytes read since `offset`, as a view. */
  since(offset: number): Uint8Array {
    return this.#bytes.subarray(offset, this.#offset);
  }

  u8(): number {
    const byte = this.#bytes[this.#offset];
    if (byte === undefined) throw this.#tooShort(1);
    this.#offset++;
    return byte;
  }

  u16(): number {
    const at = this.#advance(2);
    return (this.#bytes[at] as number) | ((this.#bytes[at + 1] as number) << 8);
  }

  u32(): number {
    return this.#u32At(this.#advance(4));
  }

  u64(): number {
    const at = this.#advance(8);
    const value = this.#u32At(at) + this.#u32At(at + 4) * 0x100000000;
    if (!Number.isSafeInteger(value)) throw new DecodeError("an integer is above 2^53 - 1");
    return value;
  }

  /** An unsigned 64-bit integer, which may exceed 2^53 - 1. */
  u64BigInt(): bigint {
    const at = this.#advance(8);
    scratch.setUint32(4, this.#u32At(at));
    scratch.setUint32(0, this.#u32At(at + 4));
    return scratch.getBigUint64(0);
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let count = 0; count < 8; count++) {
      // Until V8 has optimized this, a call for each byte would cost more than all the rest.
      const byte = this.#bytes[this.#offset];
      if (byte === undefined) throw this.#tooShort(1);
      this.#offset++;
      if (byte < 0x80 && count === 0) return byte;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) throw new DecodeError("an integer is above 2^53 - 1");
        return value;
      }
      scale *= 128;
    }
    throw new DecodeError("a varint is longer than 8 bytes");
  }

  boolean(): boolean {
    const value = this.u8();
    if (value > 1) throw new DecodeError(`a boolean must be 0 or 1, not ${value}`);
    return value === 1;
  }

  /** `length` bytes as a view into the input, not a copy. */
  raw(length: number): Uint8Array {
    const at = this.#advance(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** A varint length, then that many bytes, as a view. Throws if the length exceeds `maxBytes`. */
  bytes(maxBytes: number = Number.MAX_SAFE_INTEGER): Uint8Array {
    const length = this.varint();
    if (length > maxBytes)
      throw new DecodeError(`a field must have at most ${maxBytes} bytes, not ${length}`);
    return this.raw(length);
  }

  string(maxBytes: number = Number.MAX_SAFE_INTEGER): string {
    const length = this.varint();
    if (length > maxBytes)
      throw new DecodeError(`a field must have at most ${maxBytes} bytes, not ${length}`);
    return this.utf8(length);
  }

  /** `length` bytes as UTF-8. */
  utf8(length: number): string {
    return utf8At(this.#bytes, this.#advance(length), length);
  }

  /**
   * A varint count of items, each at least `itemBytesMin` bytes long. Throws if the remaining input
   * is too short for that many.
   */
  count(itemBytesMin: number): number {
    const count = this.varint();
    if (count * itemBytesMin > this.remaining) {
      throw new DecodeError(
        `a list claims ${count} items, but only ${this.remaining} bytes are left`,
      );
    }
    return count;
  }

  /** Call this last: it throws if any bytes remain. */
  end(): void {
    if (this.remaining > 0)
      throw new DecodeError(`there are ${this.remaining} extra bytes at the end`);
  }

  #u32At(at: number): number {
    const bytes = this.#bytes;
    const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
    const high = (bytes[at + 2] as number) | ((bytes[at + 3] as number) << 8);
    return low + high * 0x10000;
  }

  #advance(length: number): number {
    const at = this.#offset;
    if (length < 0 || length > this.#bytes.length - at) throw this.#tooShort(length);
    this.#offset = at + length;
    return at;
  }

  #tooShort(length: number): DecodeError {
    return new DecodeError(
      `${length} bytes are needed at offset ${this.#offset}, but only ${this.remaining} are left`,
    );
  }
}
