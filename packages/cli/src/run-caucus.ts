import { readFileSync } from "node:fs";
import { assertNever, CaucusError, holdsSecret, withoutSecrets } from "@caucus/base";
import type { CliCommand, CommandContext } from "./command/command.ts";
import { commandNamed } from "./command/command-group.ts";
import { EXIT_CODES, type Exit, ExitError, exitNameOf } from "./command/exit-codes.ts";
import { overviewText } from "./command/help-text.ts";
import type { AnySchema } from "./command/option-schema.ts";
import { type CommandSource, loadAll } from "./commands.ts";
import { refuseUnknownVariables } from "./config/read-environment.ts";

/** The whole program: runs one command and returns the exit code of the process. */
export async function runCaucus(
  argv: readonly string[],
  commands: readonly CommandSource[],
  streams: Omit<CommandContext, "version">,
): Promise<number> {
  const context: CommandContext = { ...streams, version: packageVersion() };
  try {
    const exit = await dispatch(argv, commands, context);
    return typeof exit === "number" ? exit : EXIT_CODES[exit].code;
  } catch (thrown) {
    const message = thrown instanceof Error ? thrown.message : String(thrown);
    context.stderr.write(`caucus: ${withoutSecrets(message)}${outcomeText(thrown)}\n`);
    if (context.environment["CAUCUS_LOG"] === "debug" && thrown instanceof Error) {
      context.stderr.write(withoutSecrets(`${thrown.stack}\n`));
    }
    return EXIT_CODES[exitNameOf(thrown)].code;
  }
}

async function dispatch(
  argv: readonly string[],
  sources: readonly CommandSource[],
  context: CommandContext,
): Promise<Exit> {
  if (argv.some(holdsSecret)) {
    throw new ExitError(
      "usage",
      "a secret must not be an argument, which every user of this machine can see: put it into a file for --secret-file, --token-file or --invitation-file",
    );
  }
  const [name, ...rest] = nameFirst(argv, sources);
  switch (name) {
    case undefined:
    case "-h":
    case "--help":
      return await printOverview(sources, context);
    case "help": {
      const [topic, ...more] = nameFirst(rest, sources);
      if (topic === undefined) return await printOverview(sources, context);
      return await (await load(topic, sources)).run([...more, "--help"], context);
    }
    case "-V":
    case "--version":
      context.stdout.write(`${context.version}\n`);
      return "ok";
    default: {
      const command = await load(name, sources);
      if (!rest.some(asksForText)) await refuseUnknown(command, sources, context);
      return await command.run(rest, context);
    }
  }
}

/** Joins the first two words if together they are the name of a command. */
function nameFirst(argv: readonly string[], sources: readonly CommandSource[]): readonly string[] {
  const both = argv.slice(0, 2).join(" ");
  return sources.some(({ name }) => name === both) ? [both, ...argv.slice(2)] : argv;
}

/**
 * Loads a command by name. For an unknown name, throws an error that suggests the nearest of all
 * commands and subcommands.
 */
async function load(name: string, sources: readonly CommandSource[]): Promise<CliCommand> {
  const source = sources.find((one) => one.name === name);
  return source === undefined ? commandNamed(name, await loadAll(sources)) : await source.load();
}

async function printOverview(
  sources: readonly CommandSource[],
  { stdout, version }: CommandContext,
): Promise<Exit> {
  stdout.write(overviewText(version, await loadAll(sources)));
  return "ok";
}

/** Help and version work even if the environment has errors. */
function asksForText(argument: string): boolean {
  return ["-h", "--help", "-V", "--version"].includes(argument);
}

/** Loads all commands before refusing a variable: it may belong to another command. */
async function refuseUnknown(
  command: CliCommand,
  sources: readonly CommandSource[],
  { environment }: CommandContext,
): Promise<void> {
  if (refuseUnknownVariables(schemasOf([command]), environment) === undefined) return;
  const unknown = refuseUnknownVariables(schemasOf(await loadAll(sources)), environment);
  if (unknown !== undefined) throw new ExitError("usage", unknown.message);
}

function schemasOf(commands: readonly CliCommand[]): readonly AnySchema[] {
  return commands
    .flatMap((command) => [command, ...command.subcommands])
    .map(({ schema }) => schema);
}

/** Whether a failed write took effect: the user must know before trying again. */
function outcomeText(thrown: unknown): string {
  if (!(thrown instanceof CaucusError)) return "";
  switch (thrown.outcome) {
    case undefined:
      return "";
    case "not_applied":
      return " (nothing was changed)";
    case "unknown":
      return " (it may have taken effect anyway: check before you try again)";
    default:
      return assertNever(thrown.outcome);
  }
}

/** The version in this package's package.json. */
function packageVersion(): string {
  const text = readFileSync(new URL("../../package.json", import.meta.url), "utf8");
  const parsed: unknown = JSON.parse(text);
  const known = typeof parsed === "object" && parsed !== null && "version" in parsed;
  return known && typeof parsed.version === "string" ? parsed.version : "unknown";
}
