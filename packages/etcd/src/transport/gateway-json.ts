/** Messages as the gateway reads and writes them. */
import {
  type DescField,
  type DescMessage,
  fromJson,
  type JsonObject,
  type MessageShape,
  ScalarType,
} from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { CaucusError } from "@caucus/base";
import type { Encoded } from "../calls/exchange.ts";
import { Status } from "../calls/status.ts";
import { WatchResponseSchema } from "../generated/rpc_pb.ts";
import { fieldOf } from "./field-count.ts";

const PART_BYTES: number = 64 * 1_024;
const PART_FIELDS = 128;
/** The first byte of the events in the answer to a watch. */
const EVENTS = 0x5a;

/** Matches a string, or an integer that a double can't hold. */
const STRING_OR_LONG = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/** @throws Status */
export function parse<Schema extends DescMessage>(
  schema: Schema,
  bytes: Buffer,
): MessageShape<Schema> {
  try {
    // The ids of leases and members have 64 bits, and must not be rounded.
    const text = bytes
      .toString()
      .replace(STRING_OR_LONG, (token) => (token.startsWith('"') ? token : `"${token}"`));
    const json = JSON.parse(text) as JsonObject;
    refuseUnknownEnums(schema, json);
    return fromJson(schema, json, { ignoreUnknownFields: true });
  } catch (thrown) {
    throw new Status("invalidArgument", `caucus: ${withoutValues(thrown).slice(0, 300)}`);
  }
}

/** The library skips these together with unknown fields, and a comparison would become `EQUAL`. */
function refuseUnknownEnums(schema: DescMessage, json: unknown): void {
  for (const field of schema.fields) {
    const given = Object(json) as Record<string, unknown>;
    for (const value of [given[field.name] ?? given[field.jsonName] ?? []].flat()) {
      if (field.message !== undefined) refuseUnknownEnums(field.message, value);
      const names = field.enum?.values.map(({ name }) => name);
      if (names === undefined || typeof value !== "string" || names.includes(value)) continue;
      const allowed = `one of ${names.join(", ")}`;
      throw new Error(
        `${field.name} must be ${allowed}, not ${JSON.stringify(value.slice(0, 50))}`,
      );
    }
  }
}

/**
 * The JSON of a message that this node has encoded, with one piece for each of its own. The library
 * can only do it all at once, and its base64 blocks the node for a tenth of a second for each MB.
 */
export function* jsonPieces(schema: DescMessage, message: Encoded): Generator<Buffer, undefined> {
  const object = new JsonWriter(schema);
  for (const piece of message) yield Buffer.from(object.add(piece));
  yield Buffer.from(object.end());
  return undefined;
}

const eventTexts = new WeakMap<Uint8Array, Buffer>();

/** Like `jsonPieces` for the answer to a watch. Its last piece has the events, whose JSON many watches share. */
export function* watchPieces(message: Encoded): Generator<Buffer, undefined> {
  const [last, before] = [message.at(-1), message.at(-2)];
  if (last?.[0] !== EVENTS || before?.[0] === EVENTS)
    return yield* jsonPieces(WatchResponseSchema, message);
  const object = new JsonWriter(WatchResponseSchema);
  yield Buffer.from(
    message
      .slice(0, -1)
      .map((piece) => object.add(piece))
      .join(""),
  );
  let events = eventTexts.get(last);
  if (events === undefined) {
    const text = object.add(last) + object.end();
    // A slice of Node's pool would keep all of that alive.
    events = Buffer.allocUnsafeSlow(Buffer.byteLength(text));
    events.write(text);
    eventTexts.set(last, events);
  }
  yield events;
  return undefined;
}

/** Cuts a piece of a message between fields, into parts whose JSON takes about half a millisecond. */
export function* wholeFields(piece: Uint8Array): Generator<Uint8Array> {
  for (const reader = new BinaryReader(piece); reader.pos < reader.len; ) {
    const start = reader.pos;
    const end = Math.min(reader.len, start + PART_BYTES);
    for (let fields = 0; fields < PART_FIELDS && reader.pos < end; fields++)
      reader.skip(reader.tag()[1]);
    yield piece.subarray(start, reader.pos);
  }
}

/** Relies on the items of a list following each other. */
export class JsonWriter {
  readonly #schema: DescMessage;
  #last: DescField | undefined;

  constructor(schema: DescMessage) {
    this.#schema = schema;
  }

  add(bytes: Uint8Array): string {
    let text = "";
    for (const reader = new BinaryReader(bytes); reader.pos < reader.len; ) {
      const [number] = reader.tag();
      const field = fieldOf(this.#schema, number) as DescField;
      if (field === this.#last) text += ",";
      else
        text += `${this.#close(",", "{")}"${field.name}":${field.fieldKind === "list" ? "[" : ""}`;
      text += textOf(field, reader);
      this.#last = field;
    }
    return text;
  }

  end(): string {
    return this.#close("}", "{}");
  }

  #close(next: string, ifEmpty: string): string {
    if (this.#last === undefined) return ifEmpty;
    return this.#last.fieldKind === "list" ? `]${next}` : next;
  }
}

function textOf(field: DescField, reader: BinaryReader): string {
  if (field.message !== undefined) {
    const inner = new JsonWriter(field.message);
    return inner.add(reader.bytes()) + inner.end();
  }
  if (field.enum !== undefined) return `"${field.enum.value[reader.int32()]?.name}"`;
  switch (field.scalar) {
    case ScalarType.BYTES: {
      const { buffer, byteOffset, length } = reader.bytes();
      return `"${Buffer.from(buffer, byteOffset, length).toString("base64")}"`;
    }
    case ScalarType.STRING:
      return JSON.stringify(reader.string());
    case ScalarType.INT64:
      return `"${reader.int64()}"`;
    case ScalarType.UINT64:
      return `"${reader.uint64()}"`;
    case ScalarType.BOOL:
      return `${reader.bool()}`;
    default:
      return `${reader.uint32()}`;
  }
}

/** Both parsers quote what they stumble over, and that may be a password. */
function withoutValues(thrown: unknown): string {
  const { message } = CaucusError.from(thrown);
  if (thrown instanceof SyntaxError)
    return `the request is not JSON${/ at position \d+/.exec(message)?.[0] ?? ""}`;
  return message.replace(/(password from JSON).*/is, "$1");
}
