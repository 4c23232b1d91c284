import { variableNames, withSubcommands } from "@caucus/cli-base";
import { type CommandSource, loadAll } from "./commands.ts";

/**
 * The environment variables of all commands. This loads the whole product, so the build replaces this
 * module by its result (tools/src/bundle-cli.ts).
 */
export async function knownVariables(sources: readonly CommandSource[]): Promise<string[]> {
  return variableNames(withSubcommands(await loadAll(sources)));
}
