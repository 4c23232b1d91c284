/** The compression of headers (RFC 7541). */
import { areEqualBytes, latin1 } from "@caucus/base";
import { ConnectionError, ERRORS } from "./frames.ts";
import { decodeHuffman } from "./huffman.ts";

/** By lower-case name. Of a repeated field, the first value counts. */
export type Headers = ReadonlyMap<string, string>;

/** The most bytes of one block, and of its fields as HPACK counts them. */
export const HEADER_BYTES_MAX: number = 64 * 1_024;
/** The size of the dynamic table, which is the default and is never changed. */
const TABLE_BYTES_MAX = 4_096;
const FIELD_OVERHEAD_BYTES = 32;
/** Most calls repeat the blocks of the call before: one in a request, and two in an answer. */
const RECENT_BLOCKS = 2;
/** Larger headers are decoded each time, so that a connection keeps little. */
const RECENT_BYTES_MAX = 1_024;
const NO_BYTES: Uint8Array = new Uint8Array(0);

interface Field {
  readonly name: string;
  readonly value: string;
  readonly isNameValid: boolean;
  readonly isValid: boolean;
}

const STATIC_TABLE: readonly Field[] = [
  ":authority|:method=GET|:method=POST|:path=/|:path=/index.html|:scheme=http|:scheme=https",
  ":status=200|:status=204|:status=206|:status=304|:status=400|:status=404|:status=500",
  "accept-charset|accept-encoding=gzip, deflate|accept-language|accept-ranges|accept",
  "access-control-allow-origin|age|allow|authorization|cache-control|content-disposition",
  "content-encoding|content-language|content-length|content-location|content-range|content-type",
  "cookie|date|etag|expect|expires|from|host|if-match|if-modified-since|if-none-match|if-range",
  "if-unmodified-since|last-modified|link|location|max-forwards|proxy-authenticate",
  "proxy-authorization|range|referer|refresh|retry-after|server|set-cookie",
  "strict-transport-security|transfer-encoding|user-agent|vary|via|www-authenticate",
]
  .flatMap((line) => line.split("|"))
  .map((entry) => entry.split("="))
  .map(([name = "", value = ""]) => fieldOf(name, true, value));

/** Validity (RFC 9113 §8.2.1) is judged once for each text, because one byte can repeat 4 KiB of the table. */
function fieldOf(name: string, isNameValid: boolean, value: string): Field {
  return { name, value, isNameValid, isValid: isNameValid && !/[\0\r\n]/.test(value) };
}

function sizeOf({ name, value }: Field): number {
  return name.length + value.length + FIELD_OVERHEAD_BYTES;
}

/** Decodes the blocks of one connection. It must see all of them, also those of refused streams. */
export class HeaderDecoder {
  /** The newest entry comes last. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;
  /** Blocks that were decoded since the table last changed, the newest first. */
  #recent: { readonly block: Uint8Array; readonly headers: Headers }[] = [];

  /** A text says why only this block's stream must be refused. @throws ConnectionError */
  decode(block: Uint8Array): Headers | "malformed" | "too large" {
    const recent = this.#recent;
    for (const known of recent) if (areEqualBytes(known.block, block)) return known.headers;
    const headers = new Map<string, string>();
    let size = 0;
    let isValid = true;
    let hasRegular = false;
    this.#bytes = block;
    for (this.#at = 0; this.#at < block.length; ) {
      const field = this.#field(size === 0);
      if (field === undefined) continue;
      size += sizeOf(field);
      if (size > HEADER_BYTES_MAX) continue;
      const isPseudo = field.name.charCodeAt(0) === 0x3a;
      const isRepeated = headers.has(field.name);
      if (!field.isValid || (isPseudo && (hasRegular || isRepeated))) isValid = false;
      hasRegular ||= !isPseudo;
      if (!isRepeated) headers.set(field.name, field.value);
    }
    // The block is a view of all that arrived with it.
    this.#bytes = NO_BYTES;
    if (size > HEADER_BYTES_MAX) return "too large";
    if (!isValid || headers.has("connection")) return "malformed";
    // A block that has changed the table would change it again.
    if (recent === this.#recent && size <= RECENT_BYTES_MAX) {
      recent.unshift({ block: new Uint8Array(block), headers });
      if (recent.length > RECENT_BLOCKS) recent.pop();
    }
    return headers;
  }

  /** Undefined for a change of the table's size, which may only precede the fields. */
  #field(isFirst: boolean): Field | undefined {
    const kind = this.#bytes[this.#at] as number;
    if (kind >= 0x80) return this.#entry(this.#integer(0x7f));
    if ((kind & 0xe0) === 0x20) {
      this.#tableBytesMax = this.#integer(0x1f);
      if (!isFirst || this.#tableBytesMax > TABLE_BYTES_MAX) throw broken("the table's size");
      this.#evict();
      return undefined;
    }
    const isKept = kind >= 0x40;
    const index = this.#integer(isKept ? 0x3f : 0x0f);
    const named = index === 0 ? undefined : this.#entry(index);
    const name = named?.name ?? this.#text();
    const field = fieldOf(name, named?.isNameValid ?? /^:?[!-9;-@[-~]+$/.test(name), this.#text());
    if (isKept) {
      this.#table.push(field);
      this.#tableBytes += sizeOf(field);
      this.#evict();
    }
    return field;
  }

  #entry(index: number): Field {
    const entry =
      index <= STATIC_TABLE.length
        ? STATIC_TABLE[index - 1]
        : this.#table[this.#table.length + STATIC_TABLE.length - index];
    if (entry === undefined) throw broken("an index");
    return entry;
  }

  /** Follows every change of the table. */
  #evict(): void {
    this.#recent = [];
    while (this.#tableBytes > this.#tableBytesMax)
      this.#tableBytes -= sizeOf(this.#table.shift() as Field);
  }

  #integer(mask: number): number {
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw broken("an integer");
  }

  #byte(): number {
    if (this.#at >= this.#bytes.length) throw broken("the end");
    return this.#bytes[this.#at++] as number;
  }

  #text(): string {
    const isHuffman = (this.#bytes[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(0x7f);
    const start = this.#at;
    const end = start + length;
    if (end > this.#bytes.length) throw broken("the end");
    this.#at = end;
    if (isHuffman) return decodeHuffman(this.#bytes, start, end);
    let text = "";
    for (let at = start; at < end; at += 8_192)
      text += latin1(this.#bytes.subarray(at, Math.min(end, at + 8_192)));
    return text;
  }
}

function broken(what: string): ConnectionError {
  return new ConnectionError(ERRORS.compression, `${what} is wrong in a block of headers`);
}

/** Says that the encoder's dynamic table is empty and stays so. */
export const EMPTY_TABLE: Uint8Array = Uint8Array.of(0x20);

/**
 * Encodes fields whose characters are bytes. It uses only the static table, so a block depends on no
 * other, and can be made once for all calls.
 */
export function encodeHeaders(fields: Readonly<Record<string, string | undefined>>): Uint8Array {
  const bytes: number[] = [];
  const integer = (flags: number, mask: number, value: number): void => {
    bytes.push(flags | Math.min(value, mask));
    if (value < mask) return;
    let rest = value - mask;
    for (; rest >= 0x80; rest >>= 7) bytes.push(0x80 | (rest & 0x7f));
    bytes.push(rest);
  };
  const text = (letters: string): void => {
    integer(0, 0x7f, letters.length);
    for (let at = 0; at < letters.length; at++) bytes.push(letters.charCodeAt(at));
  };
  for (const [name, value] of Object.entries(fields)) {
    if (value === undefined) continue;
    const whole = STATIC_TABLE.findIndex((each) => each.name === name && each.value === value);
    if (whole >= 0) {
      integer(0x80, 0x7f, whole + 1);
      continue;
    }
    const named = STATIC_TABLE.findIndex((each) => each.name === name);
    integer(0, 0x0f, named + 1);
    if (named < 0) text(name);
    text(value);
  }
  return Uint8Array.from(bytes);
}
