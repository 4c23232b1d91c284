/** The lines that `caucus export` writes and `caucus import` reads. Their fields are those of the API. */
import { isUtf8 } from "node:buffer";
import { type ListEntry, VALUE_BYTES_MAX } from "@caucus/client";
import { ExitError } from "../command/exit-codes.ts";

const KEY_BYTES_MAX = 3_900;

/** JSON can need six bytes for each byte of a value. */
const LINE_BYTES_MAX = 7 * VALUE_BYTES_MAX;

const FIELDS = ["key", "key_encoding", "value", "encoding"];

/** `GET /api/kv` streams these too, but a cluster chooses them itself. */
const IGNORED_FIELDS = ["create_revision", "mod_revision", "version"];

export interface KeyLine {
  /** Counted from 1. */
  readonly number: number;
  readonly key: Buffer;
  readonly value: Buffer;
}

export function keysText(count: number): string {
  return `${count} ${count === 1 ? "key" : "keys"}`;
}

export function lineOf({ encoding, key, keyEncoding, value }: ListEntry): string {
  const unusual = (name?: string): string | undefined => (name === "base64" ? name : undefined);
  return `${JSON.stringify({ key, key_encoding: unusual(keyEncoding), value, encoding: unusual(encoding) })}\n`;
}

/** Skips empty lines. Throws ExitError `usage`, which names the line and never shows a value. */
export async function* readKeyLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<KeyLine> {
  let number = 0;
  for await (const bytes of splitLines(source)) {
    number += 1;
    if (bytes.length > LINE_BYTES_MAX)
      throw invalid(number, `it must have at most ${LINE_BYTES_MAX} bytes`);
    if (!isUtf8(bytes)) throw invalid(number, "it must be UTF-8");
    const text = bytes.toString().trim();
    if (text !== "") yield parseLine(number, text);
  }
}

/** Ends early, with the beginning of the line, if that is too long. */
async function* splitLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0);
  for await (const chunk of source) {
    rest = Buffer.concat([rest, chunk]);
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      yield rest.subarray(0, end);
      rest = rest.subarray(end + 1);
    }
    if (rest.length > LINE_BYTES_MAX) break;
  }
  yield rest;
}

function parseLine(number: number, text: string): KeyLine {
  const fields = parseObject(text);
  if (fields === undefined)
    throw invalid(number, 'it must be a JSON object such as {"key":"a","value":"1"}');
  const unknown = Object.keys(fields).find(
    (name) => !FIELDS.includes(name) && !IGNORED_FIELDS.includes(name),
  );
  if (unknown !== undefined)
    throw invalid(number, `a field must be one of ${FIELDS.join(", ")}, not ${shown(unknown)}`);
  const bytesOf = (name: string, encodingName: string, min: number, max: number): Buffer => {
    const { [name]: given, [encodingName]: encoding = "utf-8" } = fields;
    if (typeof given !== "string") throw invalid(number, `${name} must be a string`);
    if (encoding !== "utf-8" && encoding !== "base64")
      throw invalid(number, `${encodingName} must be utf-8 or base64, not ${shown(encoding)}`);
    const bytes = Buffer.from(given, encoding);
    if (bytes.toString(encoding) !== given)
      throw invalid(number, `${name} must be valid ${encoding}`);
    if (bytes.length >= min && bytes.length <= max) return bytes;
    throw invalid(number, `${name} must have ${min} to ${max} bytes, not ${bytes.length}`);
  };
  const key = bytesOf("key", "key_encoding", 1, KEY_BYTES_MAX);
  const counted = key.reduce((sum, byte) => sum + (byte === 0 ? 2 : 1), 0);
  if (counted > KEY_BYTES_MAX) {
    const problem = `key must have 1 to ${KEY_BYTES_MAX} bytes, not ${counted}`;
    throw invalid(number, `${problem} (each zero byte counts twice)`);
  }
  return { number, key, value: bytesOf("value", "encoding", 0, VALUE_BYTES_MAX) };
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return text.startsWith("{") ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

function shown(given: unknown): string {
  return typeof given === "string" ? JSON.stringify(given.slice(0, 40)) : `of type ${typeof given}`;
}

function invalid(number: number, problem: string): ExitError {
  return new ExitError("usage", `line ${number}: ${problem}`);
}
