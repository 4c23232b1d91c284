/** What an option requires or excludes: checks the declared rules, and describes them for the help. */
import { CaucusError } from "@caucus/base";
import {
  type AnySchema,
  defaultValue,
  type OptionSpec,
  type OptionValue,
  optionName,
} from "./option-schema.ts";

type Rules = Pick<OptionSpec, "appliesTo" | "requires" | "excludes">;
type Values = Readonly<Record<string, OptionValue>>;

/** Gives the same rules to each option, besides its own. */
export function withRules<const Schema extends AnySchema>(rules: Rules, schema: Schema): Schema {
  const options = Object.entries(schema).map(([field, spec]) => {
    const requires = [...(rules.requires ?? []), ...(spec.requires ?? [])];
    return [field, { ...rules, ...spec, requires }];
  });
  return Object.fromEntries(options);
}

/** The options whose values are not their defaults. `--flag=false` and an empty list ask for nothing. */
export function setOptions(schema: AnySchema, values: Values): ReadonlyMap<string, OptionSpec> {
  const textOf = (value: OptionValue): string => (value === false ? "" : String(value ?? ""));
  return new Map(
    Object.entries(schema).filter(
      ([field, spec]) => textOf(values[field]) !== textOf(defaultValue(spec)),
    ),
  );
}

/**
 * A rule that names an option outside of `schema` is skipped.
 * @throws CaucusError `invalid_argument` for the first broken rule
 */
export function checkRules(schema: AnySchema, values: Values): void {
  const set = setOptions(schema, values);
  const broken = (field: string, problem: string): CaucusError => {
    const hint = schema[field]?.hint;
    const message = `--${optionName(field)} ${problem}${hint === undefined ? "" : `; ${hint}`}`;
    return new CaucusError("invalid_argument", message);
  };
  // Exclusions come first, so that nobody is told to complete an option that must go.
  for (const [field, { excludes = [] }] of set) {
    const excluded = excludes.find((other) => set.has(other));
    if (excluded !== undefined) throw broken(field, `can't be used with --${optionName(excluded)}`);
  }
  for (const [field, { requires = [] }] of set) {
    const missing = requires.filter((other) => other in schema && !set.has(other));
    if (missing.length > 0) throw broken(field, `needs ${flagsText(missing, "and")}`);
  }
}

/** One sentence for each kind of rule that an option has. */
export function rulesText({ appliesTo, excludes = [], requires = [] }: OptionSpec): string[] {
  return [
    ...(appliesTo === undefined ? [] : [`Only for ${appliesTo}s.`]),
    ...(requires.length === 0 ? [] : [`Needs ${flagsText(requires, "and")}.`]),
    ...(excludes.length === 0 ? [] : [`Not with ${flagsText(excludes, "or")}.`]),
  ];
}

function flagsText(fields: readonly string[], last: "and" | "or"): string {
  const flags = fields.map((field) => `--${optionName(field)}`);
  return flags.join(", ").replace(/, (?=[^,]*$)/, ` ${last} `);
}
