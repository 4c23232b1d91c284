/** The commands of a built checkout: arguments, flags, variables, configuration keys and exit codes. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ABSENT, boundsOf, type Offer, type Place, placeOf, shapeOf } from "./offer.ts";

/** As much of the definitions in packages/cli as programs can notice. */
interface Option {
  readonly type: string;
  readonly aliases?: readonly string[];
  readonly choices?: readonly string[];
  readonly min?: number;
  readonly max?: number;
  readonly bytesMax?: number;
  readonly required?: boolean;
  readonly settableBy?: string;
}

type Schema = Readonly<Record<string, Option>>;

interface Command {
  readonly name: string;
  readonly schema: Schema;
  readonly positionals: readonly { readonly optional?: boolean; readonly isRest?: boolean }[];
  readonly subcommands: readonly Command[];
}

interface Modules {
  readonly COMMANDS: readonly (Command | { load(): Promise<Command> })[];
  readonly EXIT_CODES: Readonly<Record<string, { readonly code: number }>>;
  namesOf(schema: Schema): ReadonlyMap<string, string>;
  keysOf(schema: Schema): ReadonlyMap<string, string>;
  readEnvironment(
    schema: Schema,
    environment: object,
  ): { readonly layer?: ReadonlyMap<string, unknown> };
}

/** By their names alone, because releases keep them in different folders. */
const MODULES = /(^|[/])(commands|exit-codes|option-schema|read-environment|toml-keys)\.ts$/;

export async function commandsOf(root: string): Promise<Offer> {
  const urls = ["packages/cli", "packages/cli-base"]
    .map((folder) => join(root, folder))
    .filter((folder) => existsSync(join(folder, "src")))
    .flatMap((folder) =>
      readdirSync(join(folder, "src"), { recursive: true, encoding: "utf8" })
        .filter((path) => MODULES.test(path))
        .map((path) => pathToFileURL(join(folder, "src", path))),
    );
  const cli: Modules = Object.assign(
    {},
    ...(await Promise.all(urls.map(({ href }) => import(href)))),
  );
  const offer: Offer = new Map();
  const commands = await Promise.all(cli.COMMANDS.map((one) => ("load" in one ? one.load() : one)));
  for (const { name, positionals, schema, subcommands } of commands) {
    commands.push(...subcommands);
    const inputs = optionsOf(cli, schema);
    for (const [position, { isRest, optional }] of positionals.entries()) {
      const words = ["string", ...(optional ? [ABSENT] : []), ...(isRest ? ["more"] : [])];
      inputs.push([`(${position})`, placeOf(words)]);
    }
    offer.set(`caucus ${name}`, placeOf([], shapeOf(inputs)));
  }
  for (const [name, { code }] of Object.entries(cli.EXIT_CODES)) {
    offer.set(`exit ${name}`, placeOf([String(code)]));
  }
  return offer;
}

function optionsOf(cli: Modules, schema: Schema): [string, Place][] {
  const options: [string, Place][] = [];
  for (const [name, field] of cli.namesOf(schema)) {
    const option = schema[field] as Option;
    if (option.settableBy !== "environment") options.push([`(--${name})`, valuesOf(option)]);
    const variable = `CAUCUS_${name.replaceAll("-", "_").toUpperCase()}`;
    const { layer } = cli.readEnvironment(schema, { [variable]: "1" });
    if (layer?.has(field) === true) options.push([`(${variable})`, placeOf([ABSENT])]);
  }
  if (schema["conf"] === undefined) return options;
  for (const key of cli.keysOf(schema).keys()) options.push([`(key ${key})`, placeOf([ABSENT])]);
  return options;
}

function valuesOf({ bytesMax, choices, max, min, required, type }: Option): Place {
  const kind = ["flag", "integer", "number"].includes(type) ? type : "string";
  return placeOf([
    ...(choices?.map((choice) => `"${choice}"`) ?? [kind]),
    ...(type.endsWith("-list") ? ["more"] : []),
    ...boundsOf(min, max ?? bytesMax),
    ...(required === true ? [] : [ABSENT]),
  ]);
}
