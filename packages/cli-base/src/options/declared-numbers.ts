/** Options for the numbers that other packages declare in tables, such as `HTTP_OPTIONS`. */
import {
  type NumberDeclaration,
  type NumberOptions,
  numberOption,
  type Partially,
} from "@caucus/base";
import type { IntegerOption, NumberOption } from "./option-schema.ts";

export type DeclaredOption = NumberOption | (IntegerOption & { readonly default: number });

/** Makes an option of one number, for a command that gives it a name or a help of its own. */
export function declared(option: number | NumberDeclaration, doc: string): DeclaredOption {
  const number = numberOption(option);
  return { ...number, type: number.mayBeFraction ? "number" : "integer", doc };
}

type FieldOf<Prefix extends string, Name extends string> = Prefix extends ""
  ? Name
  : `${Prefix}${Capitalize<Name>}`;

type DeclaredOptions<Table, Prefix extends string> = {
  readonly [Name in keyof Table & string as Table[Name] extends { readonly doc: string }
    ? FieldOf<Prefix, Name>
    : never]: DeclaredOption;
};

/**
 * Makes an option of each number that has a `doc`. With the prefix `dns`, `ttlSeconds` becomes
 * `--dns-ttl-seconds`.
 */
export function allDeclared<
  Table extends Readonly<Record<string, number | NumberDeclaration>>,
  Prefix extends string = "",
>(table: Table, prefix?: Prefix): DeclaredOptions<Table, Prefix> {
  const options = Object.entries(table).flatMap(([name, option]) => {
    const { doc } = numberOption(option);
    return doc === undefined
      ? []
      : [[prefix ? fieldOf(prefix, name) : name, declared(option, doc)]];
  });
  return Object.fromEntries(options);
}

/** Like `pickDeclared`, for flags that {@link allDeclared} has made with a prefix. */
export function pickPrefixed<Config>(
  table: NumberOptions<Config>,
  prefix: string,
  flags: Readonly<Record<string, unknown>>,
): Partially<Config> {
  const given = Object.keys(table)
    .map((name) => [name, flags[fieldOf(prefix, name)]])
    .filter(([, value]) => value !== undefined);
  return Object.fromEntries(given);
}

function fieldOf(prefix: string, name: string): string {
  return `${prefix}${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}
