/** Writes the help texts, from the same schemas that are used to parse the options. */

import type { Positional } from "../options/option-parser.ts";
import { rulesText } from "../options/option-rules.ts";
import {
  type AnySchema,
  allowedText,
  defaultText,
  isList,
  type OptionGroup,
  type OptionSpec,
  optionName,
} from "../options/option-schema.ts";
import { variableName } from "../options/read-environment.ts";
import { EXIT_CODES } from "./exit-codes.ts";

const WIDTH = 96;
const INDENT = "      ";

/** The description of a command, for its help text. */
export interface CommandHelp {
  readonly name: string;
  /** A phrase for the list of commands, such as "sets a key". */
  readonly summary: string;
  /** Paragraphs above the options. */
  readonly about: readonly string[];
  readonly schema: AnySchema;
  /** All options, grouped under headings. Empty: no headings. */
  readonly groups: readonly OptionGroup[];
  readonly positionals: readonly Positional[];
  /** Empty unless this is a command group. */
  readonly subcommands: readonly CommandHelp[];
  /**
   * Names of this command in other programs. A user who types one gets the right name as a
   * suggestion.
   */
  readonly otherWords: readonly string[];
  /** Commands for local demos are listed apart from those for a real cluster. */
  readonly isForDemos?: boolean;
}

/** `caucus help`. */
export function overviewText(version: string, commands: readonly CommandHelp[]): string {
  return [
    `caucus ${version}: a distributed key-value store`,
    "",
    "Usage: caucus COMMAND [OPTIONS]",
    "",
    ...commandLines(commands),
    "caucus COMMAND --help lists the options of a command with their defaults.",
    "",
    ...exitLines(),
    "",
  ].join("\n");
}

function commandLines(commands: readonly CommandHelp[]): readonly string[] {
  const width = Math.max(...commands.map((command) => command.name.length)) + 2;
  const section = (title: string, listed: readonly CommandHelp[]): readonly string[] =>
    listed.length === 0
      ? []
      : [title, ...listed.map(({ name, summary }) => `  ${name.padEnd(width)}${summary}`), ""];
  return [
    ...section(
      "Commands:",
      commands.filter(({ isForDemos }) => !isForDemos),
    ),
    ...section(
      "Commands for local demos:",
      commands.filter(({ isForDemos }) => isForDemos),
    ),
  ];
}

function exitLines(): readonly string[] {
  const exits = Object.values(EXIT_CODES);
  return ["Exit codes:", ...exits.map(({ code, doc }) => `  ${String(code).padStart(3)}  ${doc}`)];
}

/** `caucus COMMAND --help`: all options with their defaults and allowed values, and exit codes. */
export function commandText(command: CommandHelp): string {
  const { name, positionals, subcommands } = command;
  const about = command.about.flatMap((paragraph) => [...wrap(paragraph, ""), ""]);
  if (subcommands.length > 0) {
    const commands = commandLines(subcommands);
    return [`Usage: caucus ${name} COMMAND`, "", ...about, ...commands, ...exitLines(), ""].join(
      "\n",
    );
  }
  return [
    `Usage: ${usageText(command)}`,
    "",
    ...about,
    ...positionals.flatMap((one) => [`  ${one.name}`, ...wrap(one.doc, INDENT), ""]),
    "Options (dashes and underscores are the same; --name VALUE or --name=VALUE):",
    "",
    ...(command.groups.length === 0
      ? schemaLines(command.schema)
      : command.groups.flatMap(groupLines)),
    "  -h, --help",
    `${INDENT}This text.`,
    "",
    "  -V, --version",
    `${INDENT}The version of caucus.`,
    "",
    ...exitLines(),
    "",
  ].join("\n");
}

export function usageText({ name, positionals }: CommandHelp): string {
  const places = (isRest: boolean): string =>
    positionals
      .filter((one) => (one.isRest === true) === isRest)
      .map((one) => {
        const text = isRest ? `-- ${one.name}…` : one.name;
        return one.optional === true ? ` [${text}]` : ` ${text}`;
      })
      .join("");
  return `caucus ${name}${places(false)} [OPTIONS]${places(true)}`;
}

function groupLines({ about, schema, title }: OptionGroup): readonly string[] {
  return [
    `${title}:`,
    "",
    ...(about === undefined ? [] : [...wrap(about, "  "), ""]),
    ...schemaLines(schema),
  ];
}

function schemaLines(schema: AnySchema): readonly string[] {
  return Object.entries(schema).flatMap(([field, spec]) => optionLines(optionName(field), spec));
}

function optionLines(name: string, spec: OptionSpec): string[] {
  if (spec.settableBy === "environment") {
    return [`  ${variableName(name)} (in the environment)`, ...wrap(spec.doc, INDENT), ""];
  }
  if (spec.settableBy === "file") {
    return [`  [[${name}]] (in the configuration file)`, ...wrap(spec.doc, INDENT), ""];
  }
  const names = [name, ...(spec.aliases ?? [])].map((one) => `--${one}`).join(", ");
  const value = spec.type === "flag" ? "" : ` ${spec.placeholder ?? placeholder(spec)}`;
  const fallback = defaultText(spec);
  const required = "required" in spec && spec.required === true;
  const facts = [
    ...rulesText(spec),
    spec.type === "flag" ? undefined : `Allowed: ${allowedText(spec)}.`,
    isList(spec)
      ? `Repeatable${spec.type === "text-list" ? "" : ", or separated by commas"}.${spec.type === "pair-list" ? " A comma is part of the value if no KEY= follows it, or if the value has a = of its own." : ""}`
      : undefined,
    required ? "Required." : `Default: ${fallback ?? "none"}.`,
  ].filter((fact) => fact !== undefined);
  return [`  ${names}${value}`, ...wrap(`${spec.doc} ${facts.join(" ")}`, INDENT), ""];
}

function placeholder(spec: OptionSpec): string {
  switch (spec.type) {
    case "text-list":
    case "tables":
      return "TEXT";
    case "integer":
      return spec.unit === undefined ? "N" : spec.unit.toUpperCase();
    case "number":
      return "N";
    case "choice":
      return spec.choices.join("|");
    case "choice-list":
      return "NAME";
    case "address":
      return spec.takesSeveral ? "HOST:PORT,…" : "HOST:PORT";
    case "address-list":
      return "HOST:PORT";
    case "host-list":
      return "HOST";
    case "endpoint-list":
    case "origin-list":
      return "URL";
    case "pair-list":
      return "KEY=VALUE";
    case "path":
      return "PATH";
    case "text":
      return "TEXT";
    case "flag":
      return "";
  }
}

function wrap(text: string, indent: string): string[] {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.split(" ")) {
    if (line.length + word.length > WIDTH && line.trim() !== "") {
      lines.push(line.trimEnd());
      line = indent;
    }
    line += `${word} `;
  }
  lines.push(line.trimEnd());
  return lines;
}
