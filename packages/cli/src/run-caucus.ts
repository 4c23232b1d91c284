import { readFileSync } from "node:fs";
import { assertNever, CaucusError, holdsSecret, terminalText, withoutSecrets } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import {
  type CliCommand,
  type CommandContext,
  commandFirst,
  commandNamed,
  EXIT_CODES,
  type Exit,
  ExitError,
  exitNameOf,
  guardedErrors,
  guardedOutput,
  hasLostBytes,
  overviewText,
  unknownVariables,
  variableNames,
  warn,
  withSubcommands,
} from "@caucus/cli-base";
import { type CommandSource, loadAll } from "./commands.ts";
import { knownVariables } from "./known-variables.ts";

/** The whole program: runs one command and returns the exit code of the process. */
export async function runCaucus(
  argv: readonly string[],
  commands: readonly CommandSource[],
  streams: Omit<CommandContext, "version">,
): Promise<number> {
  const context: CommandContext = {
    ...streams,
    stdout: guardedOutput(streams.stdout),
    stderr: guardedErrors(streams.stderr),
    version: packageVersion(),
  };
  try {
    const exit = await dispatch(argv, commands, context);
    return typeof exit === "number" ? exit : EXIT_CODES[exit].code;
  } catch (thrown) {
    const message = withDenial(thrown instanceof Error ? thrown.message : String(thrown), thrown);
    context.stderr.write(
      `caucus: ${terminalText(withoutSecrets(message))}${outcomeText(thrown)}\n`,
    );
    if (context.environment["CAUCUS_LOG"] === "debug" && thrown instanceof Error) {
      context.stderr.write(terminalText(withoutSecrets(`${thrown.stack}\n`)));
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
  const damaged = argv.findIndex((text) => hasLostBytes(text, "cmdline", context.environment));
  if (damaged >= 0) {
    throw new ExitError(
      "usage",
      `argument ${damaged + 1} is not UTF-8, so its bytes would be lost; convert it, as with iconv -f latin1, or pass a value with --file or on standard input`,
    );
  }
  const [name, ...rest] = nameFirst(await optionsLast(argv, sources), sources);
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
    case "version":
    case "-V":
    case "--version":
      context.stdout.write(`${context.version}\n`);
      return "ok";
    default: {
      const command = await load(name, sources);
      if (!rest.some(asksForText)) await checkVariables(command, rest, sources, context);
      return await command.run(rest, context);
    }
  }
}

/** Loads only the commands whose names are among the arguments. */
async function optionsLast(
  argv: readonly string[],
  sources: readonly CommandSource[],
): Promise<readonly string[]> {
  const [first = ""] = argv;
  if (asksForText(first)) return argv;
  const isOptionFirst = first.startsWith("--");
  const named = sources.filter(({ name }) => {
    const words = name.split(" ");
    return (isOptionFirst || words[0] === first) && words.every((word) => argv.includes(word));
  });
  // In `node log-level`, the first word is a command too, and the slowest to load.
  const longer = named.filter(({ name }) => name.includes(" "));
  for (const candidates of [longer, named]) {
    const ordered = commandFirst(argv, await loadAll(candidates));
    if (ordered !== argv) return ordered;
  }
  if (!isOptionFirst) return argv;
  throw new ExitError(
    "usage",
    `no known command follows ${first.split("=")[0]}; caucus help lists them`,
  );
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

/** A variable that this command does not know may belong to another one. */
async function checkVariables(
  command: CliCommand,
  rest: readonly string[],
  sources: readonly CommandSource[],
  { environment, stderr }: CommandContext,
): Promise<void> {
  const own = withSubcommands([command]);
  if (unknownVariables(variableNames(own), environment).length === 0) return;
  const line = `${[command.name, ...rest].join(" ")} `;
  const running = own.findLast(({ name }) => line.startsWith(`${name} `));
  const unknown = unknownVariables(await knownVariables(sources), environment, running?.schema);
  const refused = unknown.find(({ kind }) => kind === "error");
  if (refused !== undefined) throw new ExitError("usage", refused.message);
  for (const { message } of unknown) warn({ stderr }, message);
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
  const text = readFileSync(new URL("../package.json", import.meta.url), "utf8");
  const parsed: unknown = JSON.parse(text);
  const known = typeof parsed === "object" && parsed !== null && "version" in parsed;
  return known && typeof parsed.version === "string" ? parsed.version : "unknown";
}
