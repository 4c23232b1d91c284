/** Finds the format of an import, and reads it. The libraries of a format are loaded only for it. */
import { basename } from "node:path";
import { decodeLines } from "@caucus/base";
import { ExitError, isObject, jsonOf } from "@caucus/cli-base";
import { exactBytes, type ImportedKey, jsonWithFlags, type Unit } from "./imported-keys.ts";
import { readKeyLines } from "./key-lines.ts";
import { Notes } from "./notes.ts";
import { keysOfTree } from "./settings-tree.ts";
import {
  AS_PRINTED,
  consulKeys,
  etcdKeys,
  isConsulDump,
  isEncodedText,
  isEtcdDump,
  reshapedProblem,
} from "./store-dumps.ts";

export const FORMATS = ["ndjson", "etcd", "consul", "env", "json", "yaml"] as const;
export type Format = (typeof FORMATS)[number];

/** All formats but NDJSON are held in memory. A syntax tree takes some fifty times its text. */
const DUMP_CHARACTERS_MAX = 256 * 2 ** 20;
const SETTINGS_CHARACTERS_MAX = 8 * 2 ** 20;

export type Input = { readonly unit: Unit; readonly notes: Notes } & (
  | { readonly kind: "stream"; readonly keys: AsyncIterable<ImportedKey> }
  | { readonly kind: "whole"; readonly keys: readonly ImportedKey[] }
);

/** Throws `usage` or `invalid_argument`; a stream does so when it comes to the bad line. */
export async function readInput(
  bytes: AsyncIterable<Uint8Array>,
  file: string,
  given: Format | "auto",
): Promise<Input> {
  const notes = new Notes();
  const rest = decodeLines(bytes, DUMP_CHARACTERS_MAX);
  let blanks = 0;
  let next = await rest.next();
  for (; !next.done && next.value.trim() === ""; next = await rest.next()) blanks += 1;
  if (next.done) {
    throw new ExitError(
      "usage",
      "it is empty, so nothing was imported; the command that wrote it has failed, or found no keys",
    );
  }
  const first = next.value;
  if (given === "auto" && /^\{"seq":\d+,"prev":/.test(first))
    throw new ExitError("usage", "it is an audit log, which caucus audit verify reads");
  async function* lines(): AsyncGenerator<string> {
    for (let count = 0; count < blanks; count++) yield "";
    yield first;
    yield* rest;
  }
  if (given === "ndjson" || (given === "auto" && isKeyLine(first))) {
    if (given === "auto") refuseEncodedKey(jsonOf(first));
    return { kind: "stream", unit: "line", notes, keys: readKeyLines(lines()) };
  }
  const text = await wholeText(lines());
  const format = given === "auto" ? formatOf(text, file) : given;
  if (format === "etcd" || format === "consul") {
    const keys = (format === "etcd" ? etcdKeys : consulKeys)(dumpOf(text), notes);
    return { kind: "whole", unit: "entry", notes, keys: [...keys] };
  }
  return { kind: "whole", unit: "line", notes, keys: await settingsKeys(format, text, notes) };
}

/** Nothing else is left of a dump of etcd after `jq '.kvs[] | {key, value}'`. */
function refuseEncodedKey(entry: unknown): void {
  if (!isObject(entry) || "encoding" in entry || "key_encoding" in entry) return;
  const { key, value } = entry;
  if (!isEncodedText(key) || reshapedProblem(entry) !== undefined) return;
  if (typeof value === "string" && exactBytes(value, "base64") === undefined) return;
  throw new ExitError(
    "usage",
    `its first key and value are in base64, like those of etcd; ${AS_PRINTED}. Keys that really have such names need --format ndjson`,
  );
}

/** Also true for a damaged line of that kind, so that it is refused as one. */
function isKeyLine(line: string): boolean {
  if (/^\s*\{\s*"(key|value)"\s*:/.test(line)) return true;
  const fields = /^\s*\{"header"/.test(line) ? undefined : jsonOf(line);
  return isObject(fields) && ("key" in fields || "value" in fields);
}

async function wholeText(lines: AsyncIterable<string>): Promise<string> {
  let text: string | undefined;
  for await (const line of lines) {
    text = text === undefined ? line : `${text}\n${line}`;
    if (text.length > DUMP_CHARACTERS_MAX)
      throw tooLong("all formats but NDJSON", DUMP_CHARACTERS_MAX);
  }
  return text ?? "";
}

function tooLong(what: string, max: number): ExitError {
  return new ExitError("usage", `${what} must have at most ${max} characters; import it in parts`);
}

function dumpOf(text: string): unknown {
  const document = jsonWithFlags(text);
  if (document !== undefined) return document;
  throw new ExitError(
    "usage",
    "it is not valid JSON; it may be cut off, or hold more than one output",
  );
}

/** Only where that is certain: by content that nothing else has, or else by the name of the file. */
function formatOf(text: string, file: string): Exclude<Format, "ndjson"> {
  const document = jsonOf(text);
  if (isEtcdDump(document)) return "etcd";
  if (isConsulDump(document)) return "consul";
  // Anything like a list of keys and values was hardly meant as settings named 0/key and 0/value.
  const [record] = [document ?? jsonOf(text.trimStart().split("\n", 1)[0] ?? "")].flat();
  const reshaped = reshapedProblem(record);
  if (reshaped !== undefined)
    throw new ExitError("usage", `it is only a part of a dump: ${reshaped}`);
  if (isObject(record) && record["action"] === "get" && isObject(record["node"]))
    throw new ExitError("usage", "it is an answer of etcd's v2 API, which can't be imported");
  const isLikeKeys =
    isObject(record) && Object.keys(record).some((name) => /^(key|kvs)$/i.test(name));
  const name = basename(file).toLowerCase();
  // A dump that was edited or cut off must not pass for settings either.
  const isSettings =
    document === undefined
      ? !/"(key|kvs|header)"\s*:/i.test(text)
      : isObject(document) && !isLikeKeys;
  if (/\.jsonc?$/.test(name) && isSettings) return "json";
  if (/\.ya?ml$/.test(name)) return "yaml";
  if (/\.env$|^\.env\./.test(name)) return "env";
  const others = `give --format with one of ${FORMATS.join(", ")}`;
  const dumps = `if it comes from etcd or Consul, ${AS_PRINTED}`;
  const hint = isLikeKeys
    ? `it looks like keys and values; ${dumps}. Otherwise, write plain text as one {"key":"a","value":"1"} on each line, or ${others}`
    : `${guess(text)}${/"(key|kvs)"\s*:/i.test(text) ? `${dumps}. Otherwise, ` : ""}${others}`;
  throw new ExitError("usage", `its format is not certain: ${hint}`);
}

function guess(text: string): string {
  const start = text.split("\n", 1_000).find((line) => !/^\s*(#|\/\/|$)/.test(line)) ?? "";
  if (/^\s*[[{]/.test(start))
    return jsonOf(text) === undefined
      ? "it is not plain JSON, and may be cut off, or have comments or a comma too many; "
      : "it looks like json; ";
  if (/^\s*(export\s+)?[\w.-]+\s*=/.test(start)) return "it looks like env; ";
  return /^(---|[\w.-]+:(\s|$))/.test(start) ? "it looks like yaml; " : "";
}

async function settingsKeys(
  format: "env" | "json" | "yaml",
  text: string,
  notes: Notes,
): Promise<readonly ImportedKey[]> {
  if (text.length > SETTINGS_CHARACTERS_MAX)
    throw tooLong(`the format ${format}`, SETTINGS_CHARACTERS_MAX);
  switch (format) {
    case "env":
      return [...(await import("./env-settings.ts")).envKeys(text, notes)];
    case "json":
      return keysOfTree((await import("./json-settings.ts")).jsonTree(text), notes);
    case "yaml":
      return keysOfTree((await import("./yaml-settings.ts")).yamlTree(text), notes);
  }
}
