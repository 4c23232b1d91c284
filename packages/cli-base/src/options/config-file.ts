/**
 * Reads the configuration file as a layer of settings. Errors name the file, and the line if known.
 */

import { statSync } from "node:fs";
import { printable } from "@caucus/base";
import { nearestName } from "../command/nearest-name.ts";
import { readFailureText, readTextFile } from "../files/text-file.ts";
import { type InvalidValue, type LayerResult, parseFailure, type RawValue } from "./layers.ts";
import {
  type AnySchema,
  allowedText,
  defaultValue,
  isList,
  type OptionSpec,
  type TableListOption,
} from "./option-schema.ts";
import {
  parseTomlDocument,
  type TomlDocument,
  type TomlEntry,
  type TomlValue,
  tomlText,
} from "./toml-document.ts";
import { IMPLIED_KEYS, keysOf, REFUSED_KEYS } from "./toml-keys.ts";
import { TableProblem, tableTexts } from "./toml-tables.ts";

/** Far above any real configuration. Keeps a mistaken path to a huge file from filling memory. */
export const CONFIG_FILE_BYTES_MAX: number = 64 * 1024;

/** Messages truncate longer names. */
const NAME_SHOWN_MAX = 100;

export type FileText = { readonly kind: "text"; readonly text: string } | InvalidValue;

/** Reads a configuration file. An error message begins with `Failed to read config file '…'`. */
export function readConfigText(path: string): FileText {
  try {
    const found = statSync(path);
    if (found.isDirectory()) return unreadable(path, "it is a directory");
    if (!found.isFile()) return unreadable(path, "it is not a regular file");
    if (found.size > CONFIG_FILE_BYTES_MAX) {
      return unreadable(
        path,
        `it must have at most ${CONFIG_FILE_BYTES_MAX} bytes, not ${found.size}`,
      );
    }
    return { kind: "text", text: readTextFile(path) };
  } catch (thrown) {
    return unreadable(path, readFailureText(thrown));
  }
}

/** Never throws: an error in the text is returned as a message that names the line. */
export function readConfigLayer(schema: AnySchema, path: string, text: string): LayerResult {
  const tables = Object.keys(schema).filter((field) => schema[field]?.type === "tables");
  const document = parseTomlDocument(text, tables);
  if (document.kind === "error") {
    const { column, key, line, reason } = document;
    const where = `column ${column}${key === undefined ? "" : `, key ${key}`}`;
    return { kind: "error", message: `${parseFailure(path, line)}, ${where}: ${reason}` };
  }
  return layerOf(schema, path, document);
}

function layerOf(schema: AnySchema, path: string, document: TomlDocument): LayerResult {
  const keys = keysOf(schema);
  const layer = new Map<string, RawValue>();
  const at = (line: number, problem: string): InvalidValue => ({
    kind: "error",
    message: `${parseFailure(path, line)}: ${problem}`,
  });
  for (const { line, name } of document.sections) {
    const problem = sectionProblem(name, keys, schema);
    if (problem !== undefined) return at(line, problem);
  }
  for (const { key, line, value } of document.entries) {
    const field = keys.get(key);
    if (field === undefined) {
      if (IMPLIED_KEYS.has(key)) continue;
      const reason = REFUSED_KEYS.get(key);
      if (reason !== undefined) return at(line, `key ${key} is refused: ${reason}`);
      return at(line, unknownKey(key, keys));
    }
    const before = layer.get(field)?.source;
    if (before?.kind === "file") {
      const message = `key ${key} sets the same option as ${before.key} on line ${before.line}`;
      return at(line, `${message}; remove one of them`);
    }
    const texts = textsOf(schema[field] as OptionSpec, value);
    if (texts === undefined) return at(line, wrongType(key, schema[field] as OptionSpec, value));
    layer.set(field, { source: { kind: "file", path, line, key }, texts });
  }
  for (const entry of document.entries) {
    const problem = impliedProblem(schema, layer, entry);
    if (problem !== undefined) return at(entry.line, problem);
  }
  for (const [key, tree] of document.trees) {
    try {
      const texts = tableTexts(key, tree, schema[key] as TableListOption, new Set(keys.keys()));
      layer.set(key, { source: { kind: "file", path, line: tree.line, key }, texts });
    } catch (thrown) {
      if (thrown instanceof TableProblem) return at(thrown.line, thrown.message);
      throw thrown;
    }
  }
  return { kind: "layer", layer };
}

/** Undefined if the value has the wrong type for the option. Its range is checked later. */
function textsOf(spec: OptionSpec, value: TomlValue): readonly string[] | undefined {
  if (spec.type === "address" && spec.takesSeveral && value.kind === "array") {
    const texts = textsOf({ ...spec, type: "address-list" }, value);
    return texts && [texts.join()];
  }
  if (isList(spec)) {
    if (value.kind !== "array") return undefined;
    const texts = value.items.map((item) => (item.kind === "string" ? item.text : undefined));
    return texts.every((text) => text !== undefined) ? texts : undefined;
  }
  switch (spec.type) {
    case "flag":
      return value.kind === "boolean" ? [String(value.value)] : undefined;
    case "integer":
      return value.kind === "integer" ? [String(value.value)] : undefined;
    case "number":
      return value.kind === "integer" || value.kind === "float" ? [String(value.value)] : undefined;
    default:
      return value.kind === "string" ? [value.text] : undefined;
  }
}

function wrongType(key: string, spec: OptionSpec, value: TomlValue): string {
  const lacksQuotes = spec.type === "choice" && spec.choices.includes(tomlText(value));
  return `key ${key} must be ${typeText(spec)}, not ${tomlText(value)}${lacksQuotes ? "; put it in quotes" : ""}`;
}

function typeText(spec: OptionSpec): string {
  const allowed = allowedText(spec);
  if (isList(spec)) return `a list of strings (${allowed})`;
  const isNumberOrFlag = spec.type === "flag" || spec.type === "integer" || spec.type === "number";
  return isNumberOrFlag ? allowed : `a string (${allowed})`;
}

function sectionProblem(
  name: string,
  keys: ReadonlyMap<string, string>,
  schema: AnySchema,
): string | undefined {
  const known = new Set([...keys.keys()].filter((key) => key.includes(".")).map(sectionOf));
  if (known.has(name)) return undefined;
  const tables = Object.keys(schema).filter((field) => schema[field]?.type === "tables");
  const table = nearestName(name.replace(/^\[|[.\]].*/g, ""), tables);
  if (table !== undefined)
    return `unknown section [${shortened(name)}]; did you mean [[${table}]]?`;
  const nearest = nearestName(name, [...known]);
  const hint =
    nearest === undefined
      ? `known sections: ${[...known].join(", ")}`
      : `did you mean [${nearest}]?`;
  return `unknown section [${shortened(name)}]; ${hint}`;
}

function unknownKey(key: string, keys: ReadonlyMap<string, string>): string {
  const bare = key.slice(key.lastIndexOf(".") + 1);
  const isOutside = bare !== key && keys.has(bare);
  if (isOutside) {
    return `unknown key ${shortened(key)}; ${bare} must be above the first section`;
  }
  const nearest = nearestName(key, [...keys.keys()]) ?? nearestName(bare, [...keys.keys()]);
  const hint =
    nearest === undefined
      ? "caucus node --help lists the options, which are also the keys"
      : `did you mean ${nearest}?`;
  return `unknown key ${shortened(key)}; ${hint}`;
}

function shortened(name: string): string {
  const shown = printable(name.slice(0, NAME_SHOWN_MAX));
  return name.length <= NAME_SHOWN_MAX ? shown : `${shown}…`;
}

function sectionOf(key: string): string {
  return key.slice(0, key.indexOf("."));
}

function impliedProblem(
  schema: AnySchema,
  layer: ReadonlyMap<string, RawValue>,
  { key, value }: TomlEntry,
): string | undefined {
  const rule = IMPLIED_KEYS.get(key);
  const spec = rule === undefined ? undefined : schema[rule.field];
  if (rule === undefined || spec === undefined) return undefined;
  const base = Number(layer.get(rule.field)?.texts[0] ?? defaultValue(spec));
  const expected = base * rule.factor;
  if (value.kind === "integer" && Number(value.value) === expected) return undefined;
  return `key ${key} must be ${expected}, not ${tomlText(value)}, because ${rule.why}`;
}

function unreadable(path: string, reason: string): InvalidValue {
  return { kind: "error", message: `Failed to read config file '${path}': ${reason}` };
}
