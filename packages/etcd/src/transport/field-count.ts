import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { Status } from "../calls/status.ts";

/** Enough for the largest transaction. */
const FIELDS_MAX = 20_000;
const DEPTH_MAX = 70;

/**
 * Refuses a message that would keep the decoder busy for long: a megabyte can hold half a million
 * empty operations, each of which becomes an object. The decoder would also overlook a wrong wire type.
 * @throws Status, or any error if the bytes are malformed
 */
export function checkFields(schema: DescMessage, bytes: Uint8Array): void {
  if (count(schema, new BinaryReader(bytes), bytes.length, 0, 0) > FIELDS_MAX) throw tooComplex();
}

/** Reads a message up to `end`, and adds the number of its fields to `before`. */
function count(
  schema: DescMessage,
  reader: BinaryReader,
  end: number,
  before: number,
  depth: number,
): number {
  let fields = before;
  while (reader.pos < end) {
    if (++fields > FIELDS_MAX || depth > DEPTH_MAX) throw tooComplex();
    const [number, type] = reader.tag();
    const field = fieldOf(schema, number);
    if (field !== undefined && !fits(field, type))
      throw new Error(`wrong wireType = ${type} for field ${field.name}`);
    if (type !== WireType.LengthDelimited) {
      reader.skip(type, number);
      continue;
    }
    const length = reader.uint32();
    if (length > end - reader.pos) throw new Error("premature EOF");
    if (field?.message !== undefined) {
      fields = count(field.message, reader, reader.pos + length, fields, depth + 1);
    } else {
      if (field?.fieldKind === "list") fields += length;
      reader.pos += length;
    }
  }
  if (reader.pos > end) throw new Error("premature EOF");
  return fields;
}

export function fieldOf({ fields }: DescMessage, number: number): DescField | undefined {
  for (const field of fields) if (field.number === number) return field;
  return undefined;
}

/** All numbers of this API are varints. Lists of them may be packed. */
function fits({ fieldKind, message, scalar }: DescField, type: WireType): boolean {
  const hasLength =
    message !== undefined || scalar === ScalarType.BYTES || scalar === ScalarType.STRING;
  if (type === WireType.LengthDelimited) return hasLength || fieldKind === "list";
  return type === WireType.Varint && !hasLength;
}

function tooComplex(): Status {
  const limits = `${FIELDS_MAX} fields, and be at most ${DEPTH_MAX} levels deep`;
  return new Status("invalidArgument", `caucus: a request must have at most ${limits}`);
}
