import { assert } from "@caucus/base";

const FIELDS_MAX = 16;

/** Reads one protobuf message after another in place, so that a large answer makes no objects. */
export class Fields {
  /** By the number of a field: its varint, or the length of its bytes. 0 if it is absent. */
  readonly #values = new Float64Array(FIELDS_MAX);
  readonly #starts = new Uint32Array(FIELDS_MAX);
  #bytes: Uint8Array = new Uint8Array();
  #at = 0;

  /** `each` is called after every field of bytes, which is how a repeated one is read. */
  read(
    bytes: Uint8Array,
    each?: (field: number) => void,
    start = 0,
    end: number = bytes.length,
  ): this {
    this.#bytes = bytes;
    this.#values.fill(0);
    for (this.#at = start; this.#at < end; ) {
      const tag = this.#varint();
      this.#values[tag >> 3] = this.#varint();
      if ((tag & 7) === 0) continue;
      assert((tag & 7) === 2, "a field is neither a varint nor bytes");
      this.#starts[tag >> 3] = this.#at;
      this.#at += this.number(tag >> 3);
      each?.(tag >> 3);
    }
    assert(this.#at === end, "a message is cut off");
    return this;
  }

  /** Reads the message in a field of `outer`. */
  within(outer: Fields, field: number): this {
    const start = outer.#starts[field] as number;
    return this.read(outer.#bytes, undefined, start, start + outer.number(field));
  }

  /** The varint of a field, or the length of its bytes. */
  number(field: number): number {
    return this.#values[field] as number;
  }

  bytes(field: number): Uint8Array {
    const start = this.#starts[field] as number;
    return this.#bytes.subarray(start, start + this.number(field));
  }

  /** Whether the field consists of `length` bytes of `expected`, from `from` on. */
  equals(field: number, expected: Uint8Array, from: number, length: number): boolean {
    const bytes = this.#bytes;
    const start = this.#starts[field] as number;
    let same = 0;
    while (same < length && bytes[start + same] === expected[from + same]) same++;
    return same === length && this.number(field) === length;
  }

  #varint(): number {
    let value = 0;
    for (let weight = 1; ; weight *= 128) {
      const byte = this.#bytes[this.#at++] ?? 0;
      value += (byte & 127) * weight;
      if (byte < 128) return value;
    }
  }
}

/** The revision in the header of one of etcd's answers. */
export function revisionOf(answer: Fields): number {
  return HEADER.within(answer, 1).number(3);
}

const HEADER: Fields = new Fields();
