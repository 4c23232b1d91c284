/** `--consul-config-dir`: the services and checks in the files of a Consul agent. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { CaucusError, type Logger } from "@caucus/base";
import { readFailureText, readTextFile } from "@caucus/cli-base/internal";
import { type AgentFile, type AgentFiles, readAgentFiles } from "@caucus/consul/internal";
import type { RegistryOptions, RunningRegistry } from "@caucus/registry";

const FILES_MAX = 2_000;
const TOLD_MISTAKES_MAX = 10;

/** Starts a registry with what the directory declares, and has it read that again on SIGHUP. */
export function withConsulDirectory(
  directory: string | undefined,
  logger: Logger,
  start: (options: RegistryOptions) => RunningRegistry,
): RunningRegistry {
  if (directory === undefined) return start({});
  /** Undefined until the start has read the files. */
  let earlier: AgentFiles | undefined;
  const registry: RunningRegistry = start({
    declarations() {
      const files = inDirectory(directory, () => {
        const read = readAgentFiles(filesIn(directory));
        // V21: a reload can keep what the node has. A start can't, and its clients need the node.
        const found = earlier ? [...read.mistakes, ...unknownIds(read, earlier, registry)] : [];
        if (found.length > 0) throw new Error(found.slice(0, TOLD_MISTAKES_MAX).join("; "));
        return read;
      });
      earlier = files;
      const { attachedChecks, checks, critical, mistakes, services, warnings } = files;
      for (const warning of warnings) logger.warn(`--consul-config-dir: ${warning}`);
      for (const mistake of mistakes) logger.warn(`--consul-config-dir has a mistake: ${mistake}`);
      for (const id of critical) {
        const subject = id === "" ? "this node with all its instances" : `the instance ${id}`;
        logger.warn(`${subject} is critical until the files are corrected and reloaded`);
      }
      logger.info(
        `--consul-config-dir has ${services.length} services, and ${checks.length} checks of the node`,
      );
      return { services, checks, attachedChecks };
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

/** Like Consul, a reload takes a new `service_id` without an instance for a typo. A known one may be away. */
function unknownIds(
  read: AgentFiles,
  earlier: AgentFiles,
  { registry }: RunningRegistry,
): string[] {
  const known = new Set(earlier.attachedChecks.map(({ instance }) => instance));
  const ofFiles = new Set(earlier.services.map(({ id }) => id));
  const staysRegistered = (id: string): boolean => {
    if (!registry.isLoaded) return !ofFiles.has(id);
    const found = registry.catalog().instance(registry.nodeName, id);
    // This very reload would remove an instance that only the earlier files had.
    return found !== undefined && !(found.isDeclared && ofFiles.has(id));
  };
  return read.attachedChecks.flatMap(({ check, instance }) =>
    known.has(instance) || staysRegistered(instance)
      ? []
      : `the check ${JSON.stringify(check.id)} has the service_id ${JSON.stringify(instance)}, which no file has, and which nobody else has registered on this node`,
  );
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
