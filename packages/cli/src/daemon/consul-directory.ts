/** `--consul-config-dir`: the services and checks in the files of a Consul agent. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { CaucusError, type Logger } from "@caucus/base";
import { type AgentFile, readAgentFiles } from "@caucus/consul/internal";
import type { RegistryOptions, RunningRegistry } from "@caucus/registry";
import { readFailureText, readTextFile } from "../framework/text-file.ts";

const FILES_MAX = 2_000;

/** Starts a registry with what the directory declares, and has it read that again on SIGHUP. */
export function withConsulDirectory(
  directory: string | undefined,
  logger: Logger,
  start: (options: RegistryOptions) => RunningRegistry,
): RunningRegistry {
  if (directory === undefined) return start({});
  const registry = start({
    declarations() {
      const { checks, services, warnings } = inDirectory(directory, () =>
        readAgentFiles(filesIn(directory)),
      );
      for (const warning of warnings) logger.warn(`--consul-config-dir: ${warning}`);
      logger.info(
        `--consul-config-dir has ${services.length} services, and ${checks.length} checks of the node`,
      );
      return { services, checks };
    },
  });
  const reload = (): void =>
    void registry
      .reload?.()
      .catch((thrown: unknown) =>
        logger.error(`the reload has failed: ${CaucusError.from(thrown).message}`),
      );
  process.on("SIGHUP", reload);
  return { ...registry, stop: () => registry.stop().finally(() => process.off("SIGHUP", reload)) };
}

/** As Consul does: those with its two endings, by their names, and none in further folders. */
function filesIn(directory: string): AgentFile[] {
  const names = readdirSync(directory)
    .filter((name) => /\.(json|hcl)$/.test(name))
    .sort();
  if (names.length > FILES_MAX)
    throw new Error(`it must have at most ${FILES_MAX} files, not ${names.length}`);
  return names.flatMap((name) => {
    try {
      const path = join(directory, name);
      return statSync(path).isDirectory() ? [] : { name, text: readTextFile(path) };
    } catch (thrown) {
      throw new Error(`${name}: ${readFailureText(thrown)}`);
    }
  });
}

function inDirectory<Result>(directory: string, read: () => Result): Result {
  try {
    return read();
  } catch (thrown) {
    throw new CaucusError(
      "invalid_argument",
      `--consul-config-dir ${directory}: ${readFailureText(thrown)}`,
    );
  }
}
