import type { CommandSource } from "../src/commands.ts";
import type { CliCommand } from "../src/framework/command/command.ts";

/** Wraps a command that a test has defined. */
export function sourceOf(command: CliCommand): CommandSource {
  return { name: command.name, load: async () => command };
}
