/** Options for the numbers that other packages declare in tables, such as `HTTP_OPTIONS`. */
import { type NumberDeclaration, numberOption } from "@caucus/base";
import type { IntegerOption, NumberOption } from "./option-schema.ts";

export type DeclaredOption = NumberOption | (IntegerOption & { readonly default: number });

/** Makes an option of one number, for a command that gives it a name or a help of its own. */
export function declared(option: number | NumberDeclaration, doc: string): DeclaredOption {
  const number = numberOption(option);
  return { ...number, type: number.mayBeFraction ? "number" : "integer", doc };
}

type Table = Readonly<Record<string, number | NumberDeclaration>>;

/** The names of the numbers that have a `doc`. */
type FlagNames<Numbers> = {
  [Name in keyof Numbers]-?: Numbers[Name] extends { readonly doc: string } ? Name : never;
}[keyof Numbers] &
  string;

type FieldOf<Prefix extends string, Name extends string> = Prefix extends ""
  ? Name
  : `${Prefix}${Capitalize<Name>}`;

/**
 * Makes an option of each number that has a `doc`. With the prefix `dns`, `ttlSeconds` becomes
 * `--dns-ttl-seconds`.
 */
export function flagsOfTable<Numbers extends Table, Prefix extends string = "">(
  table: Numbers,
  prefix?: Prefix,
): Readonly<Record<FieldOf<NoInfer<Prefix>, FlagNames<Numbers>>, DeclaredOption>> {
  const options = documentedIn(table, prefix).map(({ field, option }) => [field, option]);
  return Object.fromEntries(options);
}

/** The values of the options that {@link flagsOfTable} has made, under their names in the table. */
export function valuesOfTable<Numbers extends Table, Prefix extends string = "">(
  table: Numbers,
  flags: NoInfer<Readonly<Record<FieldOf<Prefix, FlagNames<Numbers>>, number>>>,
  prefix?: Prefix,
): Readonly<Record<FlagNames<Numbers>, number>> {
  const byField: Readonly<Record<string, number>> = flags;
  const values = documentedIn(table, prefix).map(({ field, name }) => [name, byField[field]]);
  return Object.fromEntries(values);
}

function documentedIn(
  table: Table,
  prefix = "",
): { readonly name: string; readonly field: string; readonly option: DeclaredOption }[] {
  return Object.entries(table).flatMap(([name, number]) => {
    const { doc } = numberOption(number);
    if (doc === undefined) return [];
    const field = prefix === "" ? name : prefix + name.charAt(0).toUpperCase() + name.slice(1);
    return [{ name, field, option: declared(number, doc) }];
  });
}
