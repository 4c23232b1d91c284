/**
 * Combines the values of flags, environment, configuration file and defaults, in this order of
 * precedence.
 */
import { ExitError } from "../command/exit-codes.ts";
import {
  type AnySchema,
  defaultValue,
  type FlagsOf,
  type OptionValue,
  optionName,
} from "./option-schema.ts";
import { parseValue } from "./parse-value.ts";

/** Where a value comes from. */
export type Source =
  /** The name as the user wrote it. */
  | { readonly kind: "flag"; readonly name: string }
  | { readonly kind: "environment"; readonly name: string }
  | {
      readonly kind: "file";
      readonly path: string;
      /** Counted from 1. */
      readonly line: number;
      /** Includes the section, as in `raft.addr`. */
      readonly key: string;
    }
  | { readonly kind: "default" };

/**
 * The value that one source sets for one option. It is text, so that all sources follow the same
 * rules.
 */
export interface RawValue {
  readonly source: Source;
  readonly texts: readonly string[];
}

/** All values that one source sets, by field. */
export type Layer = ReadonlyMap<string, RawValue>;

/** One sentence that names the option, the value and what is allowed. */
export interface InvalidValue {
  readonly kind: "error";
  readonly message: string;
}

/** Returns the result, or throws ExitError `usage` if it is an error. */
export function unwrap<Result extends { readonly kind: string }>(
  result: Result | InvalidValue,
): Exclude<Result, InvalidValue> {
  if (result.kind === "error") throw new ExitError("usage", (result as InvalidValue).message);
  return result as Exclude<Result, InvalidValue>;
}

export type LayerResult = { readonly kind: "layer"; readonly layer: Layer } | InvalidValue;

/** Where each value comes from, by field. */
export type Sources = Readonly<Record<string, Source>>;

export type SettingsResult<Values> =
  | { readonly kind: "settings"; readonly values: Values; readonly sources: Sources }
  | InvalidValue;

/** For each option, the first layer that sets it wins; if none does, the default applies. */
export function mergeLayers<Schema extends AnySchema>(
  schema: Schema,
  layers: readonly Layer[],
): SettingsResult<FlagsOf<Schema>> {
  const values: Record<string, OptionValue> = {};
  const sources: Record<string, Source> = {};
  for (const [field, spec] of Object.entries(schema)) {
    const given = layers.find((layer) => layer.has(field))?.get(field);
    if (given === undefined) {
      if ("required" in spec && spec.required === true) {
        return { kind: "error", message: `--${optionName(field)} is required: ${spec.doc}` };
      }
      values[field] = defaultValue(spec);
      sources[field] = { kind: "default" };
      continue;
    }
    const parsed = parseValue(nameInMessages(given.source), spec, given.texts);
    if (parsed.kind === "error") return parsed;
    values[field] = parsed.value;
    sources[field] = given.source;
  }
  return { kind: "settings", values: values as FlagsOf<Schema>, sources };
}

/**
 * Where the value is set: the flag, the variable, or the file with line and key. Undefined for a
 * default.
 */
export function describeSource(source: Source): string | undefined {
  switch (source.kind) {
    case "flag":
    case "environment":
      return source.name;
    case "file":
      return `${source.path}:${source.line} (${source.key})`;
    case "default":
      return undefined;
  }
}

function nameInMessages(source: Source): string {
  switch (source.kind) {
    case "flag":
    case "environment":
      return source.name;
    case "file":
      return `${parseFailure(source.path, source.line)}: ${source.key}`;
    case "default":
      return "the default";
  }
}

/** The prefix of every message about the contents of a configuration file. */
export function parseFailure(path: string, line: number): string {
  return `Failed to parse config file '${path}': line ${line}`;
}
