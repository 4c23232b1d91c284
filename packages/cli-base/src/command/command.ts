/** Defines commands from a schema of their options and a function, and runs them. */

import { CaucusError, printable } from "@caucus/base";
import { accessLayer } from "../client/access-layers.ts";
import { refuseGuessedVariables } from "../client/guessed-variables.ts";
import { describeSource, type Layer, type Sources, unwrap } from "../options/layers.ts";
import { type Positional, parseOptions } from "../options/option-parser.ts";
import { checkRules } from "../options/option-rules.ts";
import {
  type AnySchema,
  type FlagsOf,
  type OptionGroup,
  optionName,
  type WithoutStrayFields,
} from "../options/option-schema.ts";
import { type Environment, readEnvironment } from "../options/read-environment.ts";
import type { TextSink } from "../output/console-logger.ts";
import { type Exit, ExitError, exitNameOf } from "./exit-codes.ts";
import { type CommandHelp, commandText } from "./help-text.ts";

/**
 * The parts of the process that a command may use. Only `main` passes those of the real process.
 */
export interface CommandContext {
  readonly version: string;
  readonly stdout: ByteSink;
  readonly stderr: TextSink;
  readonly stdin: () => ByteSource;
  readonly environment: Environment;
}

/** Standard output, for text or raw bytes. */
export interface ByteSink extends TextSink {
  /** The descriptor, if the output goes to a regular file. */
  readonly file?: number;
  /** `done` is called when the chunk has been taken, or with an error if the reader has gone. */
  write(chunk: string | Uint8Array, done?: (error?: Error | null) => void): unknown;
}

/** Standard input, opened only by a command that reads it. */
export interface ByteSource extends AsyncIterable<Uint8Array> {
  /** True for a terminal. */
  readonly isTTY?: boolean;
  readonly fd?: number;
}

export interface CliCommand extends CommandHelp {
  /** Throws {@link ExitError} or CaucusError with a one-line message. */
  run(argv: readonly string[], context: CommandContext): Promise<Exit>;
}

export interface CommandOptions<Schema extends AnySchema> {
  readonly name: string;
  readonly summary: string;
  readonly about: readonly string[];
  /** If the schema has an option `conf`, the command also reads a configuration file. */
  readonly schema: Schema & NoInfer<WithoutStrayFields<Schema>>;
  /** All options, grouped under headings. Default: no headings. */
  readonly groups?: readonly OptionGroup[];
  /** Default none. */
  readonly positionals?: readonly Positional[];
  /** Default none. */
  readonly otherWords?: readonly string[];
  /** Throws for options that don't go together. Default: by the rules in the schema. */
  readonly check?: (values: FlagsOf<Schema>) => void;
  run(
    values: FlagsOf<Schema>,
    context: CommandContext,
    positionals: readonly string[],
    sources: Sources,
  ): Promise<Exit>;
}

/** Combines a schema with the function that receives the parsed values. */
export function defineCommand<const Schema extends AnySchema>(
  options: CommandOptions<Schema>,
): CliCommand {
  const help: CommandHelp = {
    name: options.name,
    summary: options.summary,
    about: options.about,
    schema: options.schema,
    groups: options.groups ?? [],
    positionals: options.positionals ?? [],
    subcommands: [],
    otherWords: options.otherWords ?? [],
  };
  return {
    ...help,
    async run(argv, context): Promise<Exit> {
      // Load on demand: the file reader would double the amount of code that a short command loads.
      const files = "conf" in help.schema ? await import("../options/config-file.ts") : undefined;
      const parsed = parseOptions(options.schema, argv, {
        positionals: help.positionals,
        layers(flags) {
          const layers = [flags, ...layersBelow(help, flags, context.environment, files)];
          return "profile" in help.schema
            ? [accessLayer(help.schema, layers, context.environment)]
            : layers;
        },
      });
      switch (parsed.kind) {
        case "help":
          context.stdout.write(commandText(help));
          return "ok";
        case "version":
          context.stdout.write(`${context.version}\n`);
          return "ok";
        case "error":
          throw new ExitError("usage", parsed.message + usageOfConf(help, argv.at(-1)));
        case "values":
          try {
            if (options.check === undefined) checkRules(options.schema, parsed.values);
            else options.check(parsed.values);
            refuseGuessedVariables(parsed.sources, context.environment);
            return await options.run(parsed.values, context, parsed.positionals, parsed.sources);
          } catch (thrown) {
            throw withOrigins(withHint(thrown, parsed.sources), help.schema, parsed.sources);
          }
      }
    },
  };
}

export function warn({ stderr }: Pick<CommandContext, "stderr">, text: string): void {
  stderr.write(`caucus: warning: ${printable(text)}\n`);
}

/** Marks a command that only runs nodes on this machine, to try Caucus out. */
export function forDemos(command: CliCommand): CliCommand {
  return { ...command, isForDemos: true };
}

/** The layers below the flags: the environment, then the configuration file that `conf` names. */
function layersBelow(
  help: CommandHelp,
  flags: Layer,
  variables: Environment,
  files: typeof import("../options/config-file.ts") | undefined,
): readonly Layer[] {
  const environment = unwrap(readEnvironment(help.schema, variables)).layer;
  const paths = (flags.get("conf") ?? environment.get("conf"))?.texts ?? [];
  const [path = ""] = paths;
  // A `conf` that is given more than once is refused later, when all options are checked.
  if (files === undefined || path === "" || paths.length > 1) return [environment];
  const found = files.readConfigText(path);
  if (found.kind === "error") {
    throw new ExitError("usage", found.message + usageOfConf(help, "--conf"));
  }
  return [environment, unwrap(files.readConfigLayer(help.schema, path, found.text)).layer];
}

/** Names the options that may help, which neither a node nor the client knows. */
function hintFor(thrown: unknown, sources: Sources): string | undefined {
  const { message, reason } = CaucusError.from(thrown);
  if (reason === "no_credential")
    return "; use --token-file, --cert-file, --secret-file or --profile; a node without --id passes on only tokens";
  if (reason === "tls")
    return /\bCA\b/.test(message)
      ? "; the CA comes from --ca-file, --ca-pin or --secret-file"
      : undefined;
  const asksDefaults =
    sources["endpoint"]?.kind === "default" &&
    ![sources["fromEtcd"], sources["fromConsul"]].some((one) => one?.kind === "flag");
  if (!asksDefaults || exitNameOf(thrown) !== "unavailable") return undefined;
  return "; these are the default addresses, and --endpoint HOST:PORT sets others";
}

function withHint(thrown: unknown, sources: Sources): unknown {
  const hint = hintFor(thrown, sources);
  if (hint === undefined) return thrown;
  if (thrown instanceof ExitError) return new ExitError(thrown.exit, thrown.message + hint, thrown);
  const { code, message, outcome } = CaucusError.from(thrown);
  const options = outcome === undefined ? {} : { outcome };
  return new CaucusError(code, message + hint, { cause: thrown, ...options });
}

/**
 * Errors name all options as flags. If an option was set in the environment or in a file, adds
 * where.
 */
function withOrigins(thrown: unknown, schema: AnySchema, sources: Sources): unknown {
  if (!(thrown instanceof CaucusError) || thrown.code !== "invalid_argument") return thrown;
  const named = new Set(thrown.message.match(/--[a-z][a-z-]*/g) ?? []);
  const origins = Object.keys(schema).flatMap((field) => {
    const source = sources[field];
    const flag = `--${optionName(field)}`;
    if (source === undefined || source.kind === "flag" || !named.has(flag)) return [];
    const where = describeSource(source);
    return where === undefined ? [] : [`${flag} comes from ${where}`];
  });
  if (origins.length === 0) return thrown;
  return new ExitError("usage", `${thrown.message} (${origins.join(", ")})`, thrown);
}

/** Usage lines for a `--conf` without a path, or with a file that can't be read. */
function usageOfConf({ name, schema }: CommandHelp, argument: string | undefined): string {
  if (schema["conf"] === undefined || (argument !== "--conf" && argument !== "--config")) return "";
  const command = `caucus ${name} --conf`;
  return `\nUsage: ${command} <config-file>\nExample: ${command} conf/node1.toml`;
}
