/** Lets options stand before and between the words of a command, as in `caucus --json kv get k`. */

import { namesOf } from "../options/option-schema.ts";
import type { CommandHelp } from "./help-text.ts";

/** These commands and all below them. */
export function withSubcommands(commands: readonly CommandHelp[]): readonly CommandHelp[] {
  return commands.flatMap((command) => [command, ...withSubcommands(command.subcommands)]);
}

/** Moves the words of the longest command that `argv` names to its front. */
export function commandFirst(
  argv: readonly string[],
  commands: readonly CommandHelp[],
): readonly string[] {
  const longestFirst = withSubcommands(commands).toSorted((a, b) => b.name.length - a.name.length);
  for (const command of longestFirst) {
    const found = split(argv, command);
    if (found === undefined) continue;
    const { options, rest } = found;
    // A group reads the next word itself, and says what is wrong with it.
    const isGroup = command.subcommands.length > 0;
    const help = options.filter((option) => option === "--help");
    return [...command.name.split(" "), ...(isGroup ? help : options), ...rest];
  }
  return argv;
}

/** Undefined unless only options stand before the last word of the command. */
function split(
  argv: readonly string[],
  { name, schema }: CommandHelp,
): { readonly options: readonly string[]; readonly rest: readonly string[] } | undefined {
  const names = namesOf(schema);
  const options: string[] = [];
  const rest = [...argv];
  for (const word of name.split(" ")) {
    for (let next = rest.shift(); next !== word; next = rest.shift()) {
      if (next === undefined || !/^--./.test(next)) return undefined;
      const spec = schema[names.get(next.slice(2).replaceAll("_", "-")) ?? ""];
      // An unknown option is passed on with what may be its value, so that the command can name it.
      const mayBeValue = rest[0] !== word && !rest[0]?.startsWith("--");
      const hasValue =
        spec === undefined ? mayBeValue && !next.includes("=") : spec.type !== "flag";
      options.push(next, ...rest.splice(0, hasValue ? 1 : 0));
    }
  }
  return { options, rest };
}
