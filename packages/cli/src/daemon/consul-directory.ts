/** `--consul-config-dir`: the services and checks in the files of a Consul agent. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { CaucusError, type Logger } from "@caucus/base";
import { type AgentFile, readAgentFiles } from "@caucus/consul/internal";
import type { RegistryOptions, RunningRegistry } from "@caucus/registry";
import { readFailureText, readTextFile } from "../framework/text-file.ts";

const FILES_MAX = 2_000;
const TOLD_MISTAKES_MAX = 10;

/** Starts a registry with what the directory declares, and has it read that again on SIGHUP. */
export function withConsulDirectory(
  directory: string | undefined,
  logger: Logger,
  start: (options: RegistryOptions) => RunningRegistry,
): RunningRegistry {
  if (directory === undefined) return start({});
  let hasStarted = false;
  const registry = start({
    declarations() {
      const { checks, critical, mistakes, services, warnings } = inDirectory(directory, () => {
        const read = readAgentFiles(filesIn(directory));
        // V21: a reload can keep what the node has. A start can't, and its clients need the node.
        if (hasStarted && read.mistakes.length > 0)
          throw new Error(read.mistakes.slice(0, TOLD_MISTAKES_MAX).join("; "));
        return read;
      });
      hasStarted = true;
      for (const warning of warnings) logger.warn(`--consul-config-dir: ${warning}`);
      for (const mistake of mistakes) logger.warn(`--consul-config-dir has a mistake: ${mistake}`);
      for (const id of critical) {
        const subject = id === "" ? "this node with all its instances" : `the instance ${id}`;
        logger.warn(`${subject} is critical until the files are corrected and reloaded`);
      }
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
  return names.map((name) => ({ name, read: () => textAt(join(directory, name)) }));
}

function textAt(path: string): string {
  try {
    return statSync(path).isDirectory() ? "" : readTextFile(path);
  } catch (thrown) {
    throw new Error(readFailureText(thrown));
  }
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
