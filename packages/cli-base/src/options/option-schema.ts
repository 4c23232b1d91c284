/**
 * Describes the options of a command. Flags, environment variables, keys of the configuration file,
 * `--help`, docs/operating/configuration.md and messages about invalid values are all derived from
 * this description. Values are parsed from text by the same rules, whichever source they come from.
 */

import { type NumberRange, rangeText } from "@caucus/base";
import { TIME_EXAMPLES } from "./given-time.ts";

interface OptionBase {
  /** One sentence for `--help`, without the default and the allowed values. */
  readonly doc: string;
  /** Other names, in kebab-case. */
  readonly aliases?: readonly string[];
  /** The placeholder for the value in `--help`. The default depends on the type. */
  readonly placeholder?: string;
  /**
   * Where the option may be set: only by a flag, by a flag or the environment, or (default) also in
   * a configuration file; tables only there. Secrets are only for the environment: every user can see arguments.
   */
  readonly settableBy?: "flag" | "environment" | "flag-or-environment" | "file";
  /** For `caucus node`: the other kind of node refuses this option. */
  readonly appliesTo?: "member" | "agent";
  /** The fields of options that must be set if this one is. An option at its default is not set. */
  readonly requires?: readonly string[];
  /** The fields of options that must not be set if this one is. */
  readonly excludes?: readonly string[];
  /** Follows the message about a broken rule of this option. */
  readonly hint?: string;
}

/** `--bootstrap`, or `--bootstrap=false`. */
export interface FlagOption extends OptionBase {
  readonly type: "flag";
  /** Default false. */
  readonly default?: boolean;
  /**
   * Describes a default that depends on other options, for `--help`. If this text is present and
   * the option is not given, its value is undefined.
   */
  readonly defaultText?: string;
}

export interface IntegerOption extends OptionBase, NumberRange {
  readonly type: "integer";
  readonly default?: number;
  readonly required?: boolean;
  /** Describes what happens if the option is not given, for `--help`. */
  readonly defaultText?: string;
  /** It also takes a time, whose text is then its value. */
  readonly takesTime?: true;
}

export type RevisionOption = IntegerOption & { readonly takesTime: true };

/** A number that may be a fraction. */
export interface NumberOption extends OptionBase, NumberRange {
  readonly type: "number";
  readonly default: number;
}

export interface ChoiceOption extends OptionBase {
  readonly type: "choice";
  readonly choices: readonly string[];
  /** Without it, the command can tell that the option was not given; `defaultText` then says what holds. */
  readonly default?: string;
  readonly defaultText?: string;
}

/** Free text, not empty. */
export interface TextOption extends OptionBase {
  readonly type: "text";
  /** A key or a part of one, which may have control characters, unlike a name. */
  readonly isKey?: boolean;
  /** The maximum length in bytes of UTF-8. */
  readonly bytesMax?: number;
  readonly default?: string;
  readonly required?: boolean;
  /** Describes a default that depends on other options, for `--help`. */
  readonly defaultText?: string;
}

/** A file or directory. Relative paths are relative to the working directory. */
export interface PathOption extends OptionBase {
  readonly type: "path";
  readonly required?: boolean;
  readonly defaultText?: string;
}

/** An address of this machine: `host:port`, where an interface or a network may stand for the host. */
export interface AddressOption extends OptionBase {
  readonly type: "address";
  /** It also takes several, which its value separates by commas. */
  readonly takesSeveral?: true;
  readonly default?: string;
  readonly defaultText?: string;
}

/** Addresses, separated by commas or given by repeating the option. Duplicates are removed. */
export interface AddressListOption extends OptionBase {
  readonly type: "address-list";
  /**
   * If this text is present and the option is not given, its value is undefined, not an empty list.
   */
  readonly defaultText?: string;
}

/** `http://host:port` or `host:port`; repeatable, or separated by commas. */
export interface EndpointListOption extends OptionBase {
  readonly type: "endpoint-list";
  readonly default: readonly string[];
}

/** Some of the choices, or none of them; repeatable, or separated by commas. */
export interface ChoiceListOption extends OptionBase {
  readonly type: "choice-list";
  readonly choices: readonly string[];
  readonly default: readonly string[];
}

/** Names of machines, without ports; repeatable, or separated by commas. */
export interface HostListOption extends OptionBase {
  readonly type: "host-list";
}

/** `https://host[:port]` as browsers send it, or `*`; repeatable, or separated by commas. */
export interface OriginListOption extends OptionBase {
  readonly type: "origin-list";
}

/** `KEY=VALUE`; repeatable, or separated by commas. */
export interface PairListOption extends OptionBase {
  readonly type: "pair-list";
}

/** Any texts; repeatable. A comma is part of the text. */
export interface TextListOption extends OptionBase {
  readonly type: "text-list";
}

/** The type of each key of a table. `pairs` is a table of strings, and a list stands for tables. */
export interface TableKeys {
  readonly [key: string]:
    | "string"
    | "integer"
    | "boolean"
    | "strings"
    | "pairs"
    | readonly [TableKeys];
}

/** `[[name]]` in a configuration file. Its value has each table as JSON. */
export interface TableListOption extends OptionBase {
  readonly type: "tables";
  readonly settableBy: "file";
  readonly keys: TableKeys;
  /** What is wrong with a table whose keys have the right types. */
  problemOf(table: object, earlier: readonly object[]): string | undefined;
}

export type OptionSpec =
  | TableListOption
  | TextListOption
  | FlagOption
  | IntegerOption
  | NumberOption
  | ChoiceOption
  | TextOption
  | PathOption
  | AddressOption
  | AddressListOption
  | EndpointListOption
  | ChoiceListOption
  | HostListOption
  | OriginListOption
  | PairListOption;

/** The kinds of option that accept several values. */
export type ListOption =
  | TextListOption
  | AddressListOption
  | EndpointListOption
  | ChoiceListOption
  | HostListOption
  | OriginListOption
  | PairListOption;

export type OptionValue = boolean | number | string | readonly string[] | undefined;

type Absent<Spec> = Spec extends { readonly default: unknown } | { readonly required: true }
  ? never
  : undefined;

/** An option that is a flag or a list has a value unless `defaultText` says what its absence means. */
type Undecided<Spec> = Spec extends { readonly defaultText: string } ? undefined : never;

type ValueOf<Spec> = Spec extends FlagOption
  ? boolean | Undecided<Spec>
  : Spec extends RevisionOption
    ? number | string | Absent<Spec>
    : Spec extends IntegerOption | NumberOption
      ? number | Absent<Spec>
      : Spec extends ChoiceOption
        ? Spec["choices"][number] | Absent<Spec>
        : Spec extends ChoiceListOption
          ? readonly Spec["choices"][number][]
          : Spec extends ListOption | TableListOption
            ? readonly string[] | Undecided<Spec>
            : string | Absent<Spec>;

/** The parsed values of a schema. The field `dataDir` belongs to the option `--data-dir`. */
export type FlagsOf<Schema> = { readonly [Field in keyof Schema]: ValueOf<Schema[Field]> };

type FieldsOf<Spec> = Spec extends unknown ? keyof Spec : never;

/** A schema that is inferred from an argument would otherwise take a misspelt field, such as `defualt`. */
export type WithoutStrayFields<Schema> = {
  readonly [Field in keyof Schema]: {
    readonly [Stray in Exclude<keyof Schema[Field], FieldsOf<OptionSpec>>]?: never;
  };
};

/** Options that belong together, for `--help` and the documentation. */
export interface OptionGroup {
  readonly title: string;
  /** A paragraph above the options. */
  readonly about?: string;
  readonly schema: AnySchema;
}

/** The options of one command, in the order of `--help`. Declare it `as const satisfies AnySchema`. */
export type AnySchema = Readonly<Record<string, OptionSpec>>;

type SchemaOfGroups<Groups> = Groups extends readonly [
  { readonly schema: infer First },
  ...infer Rest,
]
  ? First & SchemaOfGroups<Rest>
  : unknown;

/** The options of all groups as one schema. */
export function schemaOfGroups<Groups extends readonly OptionGroup[]>(
  groups: Groups,
): SchemaOfGroups<Groups> {
  return Object.assign({}, ...groups.map(({ schema }) => schema));
}

/** `dataDir` → `data-dir`. */
export function optionName(field: string): string {
  return field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Maps every name and alias, in kebab-case, to its field. Tables have no such name. */
export function namesOf(schema: AnySchema): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const [field, spec] of Object.entries(schema)) {
    if (spec.settableBy === "file") continue;
    names.set(optionName(field), field);
    for (const alias of spec.aliases ?? []) names.set(alias, field);
  }
  return names;
}

export function isList(spec: OptionSpec): spec is ListOption {
  return spec.type.endsWith("-list");
}

/** Describes the allowed values, for `--help` and messages. */
export function allowedText(spec: OptionSpec): string {
  switch (spec.type) {
    case "flag":
      return "true or false";
    case "integer":
      return spec.takesTime ? `a revision, or a time like ${TIME_EXAMPLES}` : rangeText(spec);
    case "number":
      return rangeText(spec);
    case "choice":
      return `one of ${spec.choices.join(", ")}`;
    case "choice-list":
      return `none, or one or more of ${spec.choices.join(", ")}`;
    case "text":
      if (spec.bytesMax !== undefined) return `text of 1 to ${spec.bytesMax} bytes`;
      return "text, and not empty";
    case "path":
      return "an absolute path, or one relative to the working directory (~ is not expanded)";
    case "address":
      return "host:port, like 127.0.0.1:10001, [::1]:10001, eth0:10001 or 10.0.0.0/8:10001, with a port from 1 to 65535";
    case "address-list":
      return "host:port, like 127.0.0.1:10001 or [::1]:10001, with a port from 1 to 65535";
    case "endpoint-list":
      return "http://host:port, https://host:port or host:port";
    case "host-list":
      return "a name like db1.example, without a port";
    case "origin-list":
      return "an origin like https://app.example:8443, or * for all";
    case "pair-list":
      return "KEY=VALUE, with a key of letters, digits, _ and -";
    case "text-list":
      return "text, and not empty";
    case "tables":
      return "tables";
  }
}

/** The default as `--help` prints it; undefined if there is none. */
export function defaultText(spec: OptionSpec): string | undefined {
  switch (spec.type) {
    case "flag":
      return spec.defaultText ?? String(spec.default ?? false);
    case "integer":
      if (spec.default === undefined) return spec.defaultText;
      return spec.unit === undefined ? String(spec.default) : `${spec.default} ${spec.unit}`;
    case "number":
      return String(spec.default);
    case "choice":
    case "text":
    case "address":
      return spec.defaultText ?? spec.default;
    case "path":
    case "address-list":
      return spec.defaultText;
    case "host-list":
    case "origin-list":
    case "pair-list":
    case "text-list":
    case "tables":
      return undefined;
    case "endpoint-list":
    case "choice-list":
      return spec.default.join(",");
  }
}

/** The value of an option that is not given. */
export function defaultValue(spec: OptionSpec): OptionValue {
  switch (spec.type) {
    case "flag":
      return spec.defaultText === undefined ? (spec.default ?? false) : undefined;
    case "address-list":
      return spec.defaultText === undefined ? [] : undefined;
    case "host-list":
    case "origin-list":
    case "pair-list":
    case "text-list":
    case "tables":
      return [];
    case "path":
      return undefined;
    default:
      return spec.default;
  }
}
