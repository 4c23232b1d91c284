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
  count(schema, bytes, { fields: 0 }, 0);
}

function count(
  schema: DescMessage,
  bytes: Uint8Array,
  seen: { fields: number },
  depth: number,
): void {
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len; ) {
    if (++seen.fields > FIELDS_MAX || depth > DEPTH_MAX) throw tooComplex();
    const [number, type] = reader.tag();
    const field = schema.fields.find((known) => known.number === number);
    if (field !== undefined && !fits(field, type))
      throw new Error(`wrong wireType = ${type} for field ${field.name}`);
    if (type !== WireType.LengthDelimited) reader.skip(type, number);
    else if (field?.message !== undefined) count(field.message, reader.bytes(), seen, depth + 1);
    else if (field?.fieldKind === "list") seen.fields += reader.bytes().length;
    else reader.skip(type, number);
  }
  if (seen.fields > FIELDS_MAX) throw tooComplex();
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
