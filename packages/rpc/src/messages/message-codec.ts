/**
 * Writes and reads plain objects by the descriptor of a message. The library's own `toBinary` and
 * `fromBinary` take 2 to 4 times as long for forwarded writes (docs/design/transport.md), and their
 * objects have a bigint for each counter.
 */
import { type DescEnum, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { assert, ByteWriter, DecodeError, encodeUtf8 } from "@caucus/base";

type Fields = Record<string, unknown>;

/** Varints and bytes, in order. They are collected first, because a message's length precedes it. */
type Parts = (number | Uint8Array)[];

interface Kind<Value = unknown> {
  readonly wireType: WireType;
  /** The value of a field that was not sent. */
  readonly missing: Value | null;
  /** Returns the number of bytes that it has added. */
  add(parts: Parts, value: Value): number;
  read(reader: BinaryReader): Value;
}

interface Field {
  readonly name: string;
  readonly tag: number;
  readonly kind: Kind;
  /** An `option` is part of a `oneof`, and is absent unless it was sent. */
  readonly form: "single" | "option" | "list" | "map";
}

/** ByteWriter wants this much room for any varint. */
const VARINT_BYTES_MAX = 8;

const SCALARS: Partial<Record<ScalarType, Kind>> = {
  [ScalarType.BOOL]: {
    wireType: WireType.Varint,
    missing: false,
    add: (parts, value) => addVarint(parts, value ? 1 : 0),
    read: (reader) => reader.bool(),
  },
  [ScalarType.UINT32]: {
    wireType: WireType.Varint,
    missing: 0,
    add: (parts, value: number) => addVarint(parts, value >>> 0),
    read: (reader) => reader.uint32(),
  },
  [ScalarType.UINT64]: {
    wireType: WireType.Varint,
    missing: 0,
    add: addInteger,
    read: (reader) => Number(reader.uint64()),
  },
  [ScalarType.STRING]: {
    wireType: WireType.LengthDelimited,
    missing: "",
    add: (parts, value: string) => addBytes(parts, encodeUtf8(value)),
    read: (reader) => reader.string(),
  },
  [ScalarType.BYTES]: {
    wireType: WireType.LengthDelimited,
    missing: new Uint8Array(0),
    add: addBytes,
    read: (reader) => reader.bytes(),
  },
};

export interface MessageCodec {
  readonly encode: (message: object) => Buffer;
  /** Bytes in the result are views of the input. Throws if the input is damaged. */
  readonly decode: (bytes: Uint8Array) => object;
}

export function codecOf(descriptor: DescMessage): MessageCodec {
  const fields = fieldsOf(descriptor);
  return {
    encode(message) {
      const parts: Parts = [];
      const length = addFields(parts, fields, message as Fields);
      const bytes = Buffer.allocUnsafe(length + VARINT_BYTES_MAX);
      const writer = new ByteWriter(bytes);
      for (const part of parts) {
        if (typeof part === "number") writer.varint(part);
        else writer.raw(part);
      }
      return bytes.subarray(0, length);
    },
    decode: (bytes) => readFields(new BinaryReader(bytes), fields, bytes.length),
  };
}

function fieldsOf({ fields }: DescMessage): readonly Field[] {
  return fields
    .toSorted((one, other) => one.number - other.number)
    .map((field) => {
      const { fieldKind, localName, number, oneof } = field;
      const kind = fieldKind === "map" ? entryKind(valueKind(field)) : valueKind(field);
      const isPacked = fieldKind === "list" && kind.wireType === WireType.Varint;
      assert(!isPacked, `${field} is a list of numbers, which is not supported`);
      const form = fieldKind === "list" || fieldKind === "map" ? fieldKind : "single";
      return fieldOf(localName, number, kind, oneof === undefined ? form : "option");
    });
}

function fieldOf(name: string, number: number, kind: Kind, form: Field["form"]): Field {
  return { name, tag: (number << 3) | kind.wireType, kind, form };
}

function valueKind(field: DescField): Kind {
  if (field.message !== undefined) return messageKind(fieldsOf(field.message));
  return field.enum === undefined ? scalarKind(field.scalar) : enumKind(field.enum);
}

function scalarKind(type: ScalarType): Kind {
  const kind = SCALARS[type];
  assert(kind !== undefined, `fields of the type ${ScalarType[type]} are not supported`);
  return kind;
}

/** Values that only a newer version knows stay numbers. */
function enumKind({ value: byNumber, values }: DescEnum): Kind<string | number> {
  return {
    wireType: WireType.Varint,
    missing: values[0]?.name ?? 0,
    add: (parts, value) =>
      addInteger(parts, values.find(({ name }) => name === value)?.number ?? Number(value)),
    read(reader) {
      const number = reader.int32();
      return byNumber[number]?.name ?? number;
    },
  };
}

function entryKind(value: Kind): Kind {
  const key = scalarKind(ScalarType.STRING);
  return messageKind([fieldOf("key", 1, key, "single"), fieldOf("value", 2, value, "single")]);
}

function messageKind(fields: readonly Field[]): Kind<Fields> {
  return {
    wireType: WireType.LengthDelimited,
    missing: null,
    add(parts, message) {
      const at = parts.push(0) - 1;
      const length = addFields(parts, fields, message);
      parts[at] = length;
      return varintBytes(length) + length;
    },
    read: (reader) => readFields(reader, fields, reader.uint32() + reader.pos),
  };
}

function addFields(parts: Parts, fields: readonly Field[], message: Fields): number {
  let length = 0;
  for (const { form, kind, name, tag } of fields) {
    const given = message[name];
    if (given === undefined || given === null) continue;
    if (form === "list") {
      for (const item of given as unknown[])
        length += addVarint(parts, tag) + kind.add(parts, item);
    } else if (form === "map") {
      for (const [key, value] of Object.entries(given))
        length += addVarint(parts, tag) + kind.add(parts, { key, value });
    } else length += addVarint(parts, tag) + kind.add(parts, given);
  }
  return length;
}

function readFields(reader: BinaryReader, fields: readonly Field[], end: number): Fields {
  const message: Fields = {};
  for (const { form, kind, name } of fields) {
    if (form === "single") message[name] = kind.missing;
    else if (form !== "option") message[name] = form === "list" ? [] : {};
  }
  while (reader.pos < end) {
    const tag = reader.uint32();
    const field = fields.find((each) => each.tag === tag);
    if (field === undefined) reader.skip(tag & 7);
    else if (field.form === "list")
      (message[field.name] as unknown[]).push(field.kind.read(reader));
    else if (field.form === "map") putEntry(message[field.name], field.kind.read(reader) as Fields);
    else message[field.name] = field.kind.read(reader);
  }
  if (reader.pos > end) throw new DecodeError("a field is longer than its message");
  return message;
}

/** An assignment to the key `__proto__` would not add an entry. */
function putEntry(map: unknown, { key, value }: Fields): void {
  if (value === null) throw new DecodeError("an entry of a map has no value");
  const property = { value, enumerable: true, writable: true, configurable: true };
  Object.defineProperty(map, key as string, property);
}

/** Drops a fraction, and writes 0 for a number that 64 unsigned bits can't hold. */
function addInteger(parts: Parts, value: number): number {
  const whole = value >= 0 && value < 2 ** 64 ? Math.trunc(value) : 0;
  if (whole <= Number.MAX_SAFE_INTEGER) return addVarint(parts, whole);
  const bytes = new BinaryWriter().uint64(BigInt(whole)).finish();
  parts.push(bytes);
  return bytes.length;
}

function addBytes(parts: Parts, bytes: Uint8Array): number {
  parts.push(bytes.length, bytes);
  return varintBytes(bytes.length) + bytes.length;
}

function addVarint(parts: Parts, value: number): number {
  parts.push(value);
  return varintBytes(value);
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let limit = 0x80; limit <= value; limit *= 0x80) bytes++;
  return bytes;
}
