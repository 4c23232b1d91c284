import type { CliCommand } from "@caucus/cli-base";
import type { CommandSource } from "../src/commands.ts";

/** Wraps a command that a test has defined. */
export function sourceOf(command: CliCommand): CommandSource {
  return { name: command.name, load: async () => command };
}
