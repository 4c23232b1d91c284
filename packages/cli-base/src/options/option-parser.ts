/** Parses the command line of one command and merges it with the layers below it. */

import { nearestName } from "../command/nearest-name.ts";
import {
  type InvalidValue,
  type Layer,
  mergeLayers,
  type RawValue,
  type Sources,
} from "./layers.ts";
import { type AnySchema, type FlagsOf, namesOf } from "./option-schema.ts";
import { variableName } from "./read-environment.ts";

export type ParseResult<Values> =
  | {
      readonly kind: "values";
      readonly values: Values;
      readonly sources: Sources;
      /** The positional arguments. All required ones are present, and there are no extra ones. */
      readonly positionals: readonly string[];
    }
  | { readonly kind: "help" }
  | { readonly kind: "version" }
  | InvalidValue;

/** An argument identified by its position. */
export interface Positional {
  /** The name in `--help` and in messages, such as `KEY`. */
  readonly name: string;
  /** One sentence for `--help`. */
  readonly doc: string;
  /** Optional arguments come after all required ones. */
  readonly optional?: boolean;
  /** Takes all remaining arguments. */
  readonly isRest?: boolean;
}

export interface ParserOptions {
  /** Default none. */
  readonly positionals?: readonly Positional[];
  /** All layers, highest priority first. Default: only the flags. */
  readonly layers?: (flags: Layer) => readonly Layer[];
}

/**
 * Reads `--name value` and `--name=value`; dashes and underscores in names are the same. Options
 * that no source sets get their default. After `--`, nothing is an option.
 */
export function parseOptions<Schema extends AnySchema>(
  schema: Schema,
  argv: readonly string[],
  options: ParserOptions = {},
): ParseResult<FlagsOf<Schema>> {
  const collected = collect(schema, argv, options.positionals ?? []);
  if (collected.kind !== "collected") return collected;
  const { layer, positionals } = collected;
  const merged = mergeLayers(schema, options.layers?.(layer) ?? [layer]);
  if (merged.kind === "error") return merged;
  const { sources, values } = merged;
  const allowed = options.positionals ?? [];
  const missing = allowed[positionals.length];
  if (missing !== undefined && missing.optional !== true) {
    return { kind: "error", message: `${missing.name} is missing: ${missing.doc}` };
  }
  const restAt = allowed.findIndex(({ isRest }) => isRest === true);
  const { dashesAt } = collected;
  // No command begins with a dash, and such an argument has no other way in.
  const isEscaped = allowed[dashesAt]?.optional === true && positionals[dashesAt]?.startsWith("-");
  if (restAt >= 0 && dashesAt < Math.min(restAt, positionals.length) && isEscaped !== true) {
    return {
      kind: "error",
      message: `${allowed[dashesAt]?.name} is missing before --${allowed[dashesAt]?.optional ? "; it may be ''" : ""}`,
    };
  }
  // A second prefix must not pass for a command.
  if (allowed[restAt - 1]?.optional === true && dashesAt > restAt) {
    const stray = JSON.stringify(positionals[restAt]);
    const message = `unexpected argument ${stray}; if it is meant as ${allowed[restAt]?.name}, put -- before it`;
    return { kind: "error", message };
  }
  // An empty variable in a script must not pass for leaving the command out.
  if (restAt >= 0 && argv.at(-1) === "--" && positionals.length <= restAt) {
    return { kind: "error", message: `${allowed[restAt]?.name} is missing after --` };
  }
  const extra = positionals[allowed.length];
  if (extra !== undefined && restAt < 0) {
    return { kind: "error", message: `unexpected argument ${JSON.stringify(extra)}` };
  }
  return { kind: "values", values, sources, positionals };
}

type Collected =
  | {
      readonly kind: "collected";
      readonly layer: Layer;
      /** How many positional arguments come before `--`; all if there is none. */
      readonly dashesAt: number;
      readonly positionals: readonly string[];
    }
  | { readonly kind: "help" }
  | { readonly kind: "version" }
  | InvalidValue;

/**
 * `-h` or `-V` where a value can stand may be that value, as in `kv put KEY "$text"`. Printing a
 * text and exiting with 0 would then pass for a write.
 */
function asText(
  argument: string,
  before: number,
  isLast: boolean,
  allowed: readonly Positional[],
): Collected {
  const isHelp = argument === "-h" || argument === "--help";
  const place = allowed[before] ?? allowed.find(({ isRest }) => isRest);
  const isAlone = before === 0 && (isLast || isHelp);
  if (place === undefined || isAlone || argument === "--help") {
    return { kind: isHelp ? "help" : "version" };
  }
  const other = isHelp ? "for help, use --help" : "caucus --version prints the version";
  return {
    kind: "error",
    message: `if ${argument} is meant as ${place.name}, put -- before it; ${other}`,
  };
}

function collect(
  schema: AnySchema,
  argv: readonly string[],
  allowed: readonly Positional[],
): Collected {
  const names = namesOf(schema);
  const layer = new Map<string, RawValue>();
  const positionals: string[] = [];
  const fieldOf = (name: string): string | undefined =>
    name.startsWith("--") ? names.get(name.slice(2).replaceAll("_", "-")) : undefined;
  for (let at = 0; at < argv.length; at++) {
    const argument = argv[at] ?? "";
    if (["-h", "--help", "-V", "--version"].includes(argument)) {
      return asText(argument, positionals.length, at === argv.length - 1, allowed);
    }
    if (argument === "--") {
      const all = [...positionals, ...argv.slice(at + 1)];
      return { kind: "collected", layer, positionals: all, dashesAt: positionals.length };
    }
    const equals = argument.indexOf("=");
    const name = equals < 0 ? argument : argument.slice(0, equals);
    const place = allowed[positionals.length] ?? allowed.find(({ isRest }) => isRest);
    const asValue = `if it is meant as ${place?.name}, put -- before it`;
    if (!argument.startsWith("--")) {
      // Programs in Go take options with one dash. As a key or a file, one would pass unnoticed.
      if (place !== undefined && !place.isRest && fieldOf(`-${name}`) !== undefined)
        return { kind: "error", message: `${name} needs two dashes to be an option; ${asValue}` };
      positionals.push(argument);
      continue;
    }
    const field = fieldOf(name);
    if (field === undefined) {
      const message = unknownOption(name, names);
      return { kind: "error", message: place === undefined ? message : `${message} (${asValue})` };
    }
    if (schema[field]?.settableBy === "environment") {
      const message = `${name} is refused, because every user of this machine can see arguments; use ${name}-file or ${variableName(field)}`;
      return { kind: "error", message };
    }
    let text = equals < 0 ? undefined : argument.slice(equals + 1);
    if (text === undefined && schema[field]?.type === "flag") text = "true";
    if (text === undefined) {
      text = argv[at + 1];
      if (text === undefined || text.startsWith("--")) {
        const isOption = text === undefined || fieldOf(text.split("=")[0] ?? "") !== undefined;
        const hint = isOption ? "" : `; write ${name}=VALUE for one that begins with --`;
        return { kind: "error", message: `${name} needs a value${hint}` };
      }
      at += 1;
    }
    const texts = [...(layer.get(field)?.texts ?? []), text];
    // In `--seed A B`, B can only be another address if the command has no positional arguments.
    if (schema[field]?.type === "address-list" && allowed.length === 0)
      while (/^[^-].*:\d/.test(argv[at + 1] ?? "")) texts.push(argv[++at] ?? "");
    layer.set(field, { source: { kind: "flag", name }, texts });
  }
  return { kind: "collected", layer, positionals, dashesAt: positionals.length };
}

function unknownOption(written: string, names: ReadonlyMap<string, string>): string {
  const plain = written.slice(2).replaceAll("_", "-");
  const known = [...names.keys()];
  // Other programs have `--timeout 5s`, where our names end with their unit.
  const nearest = known.find((name) => name === `${plain}-ms`) ?? nearestName(plain, known);
  const hint = nearest === undefined ? "see --help" : `did you mean --${nearest}?`;
  // What follows a space may be a secret, such as a key in PEM.
  return `unknown option ${written.replace(/\s.*/s, " …")}; ${hint}`;
}
