import type { CliCommand, CommandContext } from "./command.ts";
import { type Exit, ExitError } from "./exit-codes.ts";
import { type CommandHelp, commandText } from "./help-text.ts";
import { nearestName } from "./nearest-name.ts";

export interface CommandGroupOptions {
  /** The first word of all commands in the group. */
  readonly name: string;
  readonly summary: string;
  readonly about: readonly string[];
  /** Each name begins with the name of the group, as in `kv get`. */
  readonly commands: readonly CliCommand[];
}

/** A command that does nothing itself: its name is the first word of its subcommands. */
export function defineCommandGroup({
  about,
  commands,
  name,
  summary,
}: CommandGroupOptions): CliCommand {
  const nothing = { schema: {}, groups: [], positionals: [], otherWords: [] };
  const help = { name, summary, about, ...nothing, subcommands: commands };
  return {
    ...help,
    async run(argv, context: CommandContext): Promise<Exit> {
      const [word, ...rest] = argv;
      switch (word) {
        case undefined: {
          const names = commands.map((command) => command.name.slice(name.length + 1));
          throw new ExitError("usage", `caucus ${name} needs a command: ${names.join(", ")}`);
        }
        case "-h":
        case "--help":
          context.stdout.write(commandText(help));
          return "ok";
        default:
          return await commandNamed(word, commands, name).run(rest, context);
      }
    },
  };
}

/** Finds a command by name; within a group, by the word after the group's name. */
export function commandNamed(
  word: string,
  commands: readonly CliCommand[],
  group?: string,
): CliCommand {
  const full = group === undefined ? word : `${group} ${word}`;
  const found = commands.find((command) => command.name === full);
  if (found !== undefined) return found;
  const names = commands.map((command) => command.name);
  const nearest =
    commandCalled(word, commands) ??
    nearestName(full, group === undefined ? [...names, "help"] : names);
  const help = group === undefined ? "caucus help" : `caucus ${group} --help`;
  const hint = nearest === undefined ? `${help} lists them` : `did you mean ${nearest}?`;
  throw new ExitError("usage", `unknown command ${JSON.stringify(full)}; ${hint}`);
}

/**
 * Returns the full name of the command that the user probably means. `word` may be its name without
 * the group, or its name in another program.
 */
function commandCalled(word: string, commands: readonly CommandHelp[]): string | undefined {
  const all = commands.flatMap((command) => [command, ...command.subcommands]);
  return all.find(({ name, otherWords }) => name.endsWith(` ${word}`) || otherWords.includes(word))
    ?.name;
}
