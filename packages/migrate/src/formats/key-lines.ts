/** The lines that `caucus export` writes and `caucus import` reads. Their fields are those of the API. */
import { terminalText } from "@caucus/base";
import { isObject, jsonOf } from "@caucus/cli-base";
import type { ListEntry } from "@caucus/client";
import { exactBytes, type ImportedKey, importedFlags, invalid } from "./imported-keys.ts";
import { reshapedProblem } from "./store-dumps.ts";

const FIELDS = ["key", "key_encoding", "value", "encoding", "flags"];

/** `GET /api/kv` streams these too, but a cluster chooses them itself. */
const IGNORED_FIELDS = ["create_revision", "mod_revision", "version"];

export function lineOf({ encoding, flags, key, keyEncoding, value }: ListEntry): string {
  const unusual = (name?: string): string | undefined => (name === "base64" ? name : undefined);
  return `${terminalText(JSON.stringify({ key, key_encoding: unusual(keyEncoding), value, encoding: unusual(encoding), flags }))}\n`;
}

/** Skips empty lines. Throws ExitError `usage`, which names the line and never shows a value. */
export async function* readKeyLines(lines: AsyncIterable<string>): AsyncGenerator<ImportedKey> {
  let number = 0;
  for await (const line of lines) {
    number += 1;
    const text = line.trim();
    if (text !== "") yield parseLine(number, text);
  }
}

function parseLine(number: number, text: string): ImportedKey {
  const fields = jsonOf(text);
  if (!isObject(fields)) {
    const cut = text.endsWith("}") ? "" : "; an export that fails leaves its last line cut off";
    const hint = text.endsWith(",") ? ", with no comma after it" : cut;
    throw invalid(number, `it must be a JSON object such as {"key":"a","value":"1"}${hint}`);
  }
  const reshaped = reshapedProblem(fields);
  if (reshaped !== undefined) throw invalid(number, reshaped);
  const unknown = Object.keys(fields).find(
    (name) => !FIELDS.includes(name) && !IGNORED_FIELDS.includes(name),
  );
  if (unknown !== undefined) {
    const problem = `a field must be one of ${FIELDS.join(", ")}, not ${shown(unknown)}`;
    throw invalid(
      number,
      number === 1 ? `${problem}; --format json reads a configuration` : problem,
    );
  }
  const bytesOf = (name: string, encodingName: string): Buffer => {
    const { [name]: given, [encodingName]: encoding = "utf-8" } = fields;
    if (typeof given !== "string") throw invalid(number, `${name} must be a string`);
    if (encoding !== "utf-8" && encoding !== "base64")
      throw invalid(number, `${encodingName} must be utf-8 or base64, not ${shown(encoding)}`);
    const bytes = exactBytes(given, encoding);
    if (bytes === undefined) throw invalid(number, `${name} must be valid ${encoding}`);
    return bytes;
  };
  const [key, value] = [bytesOf("key", "key_encoding"), bytesOf("value", "encoding")];
  return { number, key, value, flags: importedFlags(fields["flags"], number, "line") };
}

function shown(given: unknown): string {
  return typeof given === "string" ? JSON.stringify(given.slice(0, 40)) : `of type ${typeof given}`;
}
