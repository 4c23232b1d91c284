/** Parses TOML into a flat list of keys, each with its line, because messages name both. */
import { printable } from "@caucus/base";
import { type AST, ParseError, parseTOML } from "toml-eslint-parser";
import { type TomlTree, treeOf } from "./toml-tables.ts";

/** A value with the type that TOML gives it; the type is never guessed from the text. */
export type TomlValue =
  | { readonly kind: "string"; readonly text: string }
  | { readonly kind: "integer"; readonly value: bigint }
  | { readonly kind: "float"; readonly value: number }
  | { readonly kind: "boolean"; readonly value: boolean }
  | { readonly kind: "array"; readonly items: readonly TomlValue[] }
  /** Dates, and tables within arrays. No option accepts them. */
  | { readonly kind: "other"; readonly what: string };

export interface TomlEntry {
  /** Includes the section, as in `raft.addr`. */
  readonly key: string;
  /** Counted from 1. */
  readonly line: number;
  readonly value: TomlValue;
}

export interface TomlDocument {
  readonly kind: "document";
  readonly entries: readonly TomlEntry[];
  /** The headings `[name]`, including those of empty sections. */
  readonly sections: readonly { readonly name: string; readonly line: number }[];
  /** The values that were asked for as trees. They are left out of `entries` and `sections`. */
  readonly trees: ReadonlyMap<string, TomlTree>;
}

export interface TomlFailure {
  readonly kind: "error";
  readonly line: number;
  /** Counted from 1. */
  readonly column: number;
  /** The key on the faulty line; undefined if none can be found. */
  readonly key: string | undefined;
  readonly reason: string;
}

export function parseTomlDocument(
  text: string,
  asTrees: readonly string[] = [],
): TomlDocument | TomlFailure {
  try {
    return documentOf(parseTOML(text, { tomlVersion: "1.0" }), asTrees);
  } catch (thrown) {
    if (!(thrown instanceof ParseError)) throw thrown;
    return failureAt(text, thrown);
  }
}

function failureAt(text: string, { column, index, lineNumber, message }: ParseError): TomlFailure {
  const lines = text.split("\n");
  // The parser notices an incomplete line only at the start of the next one, which may have another
  // key. Report the incomplete line instead.
  const isLack = column === 0 && lineNumber > 1 && /^["'\w\s[]|^$/.test(text.slice(index));
  const before = text.slice(0, index).trimEnd().split("\n");
  const isHere = !isLack || message.startsWith("Defining");
  const line = isHere ? lineNumber : before.length;
  return {
    kind: "error",
    line,
    column: isHere ? column + 1 : (before.at(-1)?.length ?? 0) + 1,
    key: keyAt(lines.slice(0, line)),
    reason:
      message.charAt(0).toLowerCase() + message.slice(1) + hintFor(lines[line - 1] ?? "", message),
  };
}

/** The parser says what it has expected. This says what people usually have got wrong. */
function hintFor(line: string, message: string): string {
  if (message.startsWith("Defining")) return "";
  if (line.includes("\u00a0"))
    return "; the line has a no-break space, as text from a web page may";
  if (/^\s*(\{|---|[\w-]+:(\s|$))/.test(line)) return "; the file must be TOML, not JSON or YAML";
  const value = /^\s*[\w."'-]+\s*=\s*\[?\s*([^#]*)/.exec(line)?.[1]?.trim() ?? "";
  if (/^[\u201c-\u201e\u2018\u2019\u00ab]/.test(value))
    return '; quotes must be straight ones, as in "text"';
  if (/^"[^"]*\\/.test(value))
    return "; text with backslashes needs single quotes, as in 'C:\\data'";
  if (/^(true|false|yes|no|on|off)$/i.test(value))
    return "; a switch is true or false, in lower case";
  const isBare = /^[^"'[\]{]/.test(value) && !/^([+-]?[\d_]+|true|false)([\s,\]]|$)/.test(value);
  return isBare ? '; an address or other text needs quotes, as in "127.0.0.1:10001"' : "";
}

/** The key on the last line or, if that line continues a list, the key of the list. */
function keyAt(lines: readonly string[]): string | undefined {
  const last = lines.at(-1) ?? "";
  const own = /^\s*([\w."'-]+)\s*(?:=|$)/.exec(last)?.[1];
  if (own !== undefined && !/^\s*["']/.test(last)) return own;
  const above = lines.findLast((line) => /^\s*[\w."'-]+\s*=/.test(line));
  return /^\s*["'\d\]]/.test(last) ? above?.split("=")[0]?.trim() : undefined;
}

function documentOf(program: AST.TOMLProgram, asTrees: readonly string[]): TomlDocument {
  const entries: TomlEntry[] = [];
  const sections: { name: string; line: number }[] = [];
  for (const node of program.body[0].body) {
    if (asTrees.includes(namesOf(node.key)[0] ?? "")) continue;
    if (node.type === "TOMLKeyValue") {
      entries.push(...entriesOf(node, []));
      continue;
    }
    const names = namesOf(node.key);
    const what = node.kind === "array" ? `[${names.join(".")}]` : names.join(".");
    sections.push({ name: what, line: node.loc.start.line });
    for (const pair of node.body) entries.push(...entriesOf(pair, names));
  }
  const trees = new Map([...treeOf(program)].filter(([name]) => asTrees.includes(name)));
  return { kind: "document", entries, sections, trees };
}

/** Returns several entries for an inline table, which is another way to write a section. */
function entriesOf(
  { key, loc, value }: AST.TOMLKeyValue,
  parents: readonly string[],
): readonly TomlEntry[] {
  const names = [...parents, ...namesOf(key)];
  if (value.type === "TOMLInlineTable") {
    return value.body.flatMap((pair) => entriesOf(pair, names));
  }
  return [{ key: names.join("."), line: loc.start.line, value: tomlValueOf(value) }];
}

function namesOf(key: AST.TOMLKey): readonly string[] {
  return key.keys.map((part) => (part.type === "TOMLBare" ? part.name : part.value));
}

function tomlValueOf(node: AST.TOMLContentNode): TomlValue {
  switch (node.type) {
    case "TOMLArray":
      return { kind: "array", items: node.elements.map(tomlValueOf) };
    case "TOMLInlineTable":
      return { kind: "other", what: "a table" };
    case "TOMLValue":
      break;
  }
  switch (node.kind) {
    case "string":
      return { kind: "string", text: node.value };
    case "integer":
      return { kind: "integer", value: node.bigint };
    case "float":
      return { kind: "float", value: node.value };
    case "boolean":
      return { kind: "boolean", value: node.value };
    default:
      return { kind: "other", what: "a date or time" };
  }
}

/** A value as TOML would write it, truncated if it is long. */
export function tomlText(value: TomlValue): string {
  switch (value.kind) {
    case "string":
      return printable(JSON.stringify(value.text.slice(0, 200)));
    case "integer":
    case "float":
    case "boolean":
      return String(value.value);
    case "array":
      return `[${value.items.slice(0, 10).map(tomlText).join(", ")}]`;
    case "other":
      return `(${value.what})`;
  }
}
